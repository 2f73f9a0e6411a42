// Whether a consumer group gets on with its events, and if not, why (docs/api/groups.md#progress-of-a-group).
import {age, count, things} from "./text.js";

/** @typedef {{lease: string, expires: string, deliveries: number, events: number}} Lease */
/**
 * A range of events that wait for redelivery. Only the response for one group describes the first of them.
 * @typedef {{cursor: string, events: number, deliveries: number, reason: string, due: string | null,
 *   lane: number | null, blocked: number, topic?: string, offset?: number, id?: string | null, key?: string | null,
 *   time?: string, partition?: number, first_cursor?: string}} Waiting
 */
/**
 * @typedef {{group: string, patterns: string[], order: "key" | "topic" | null, lanes: number | null,
 *   unfinished: number, waiting: number, blocked: number, dead?: number, oldest: string | null,
 *   last_commit: string | null, leases: Lease[], oldest_waiting: Waiting[], max_deliveries: number | null,
 *   dead_letter: string | null, kind?: undefined}} Group
 */
/** @typedef {{state: string, tone: "good" | "warn" | "bad" | "soft", why: string}} Progress */

/** Twice the default lease: by then, another worker has had its turn at the events of one that died. */
const kPatienceMs = 60_000;

/**
 * @param {Group} group
 * @param {number} now  milliseconds since 1970
 * @returns {Progress}
 */
export function progressOf(group, now) {
  const since = (/** @type {string | null} */ time) => (time ? now - Date.parse(time) : Infinity);
  const commit = group.last_commit ? `last commit ${age(since(group.last_commit))} ago` : "no commit known";
  if (group.unfinished === 0) return {state: "caught up", tone: "soft", why: commit};

  const isCommitting = since(group.last_commit) < kPatienceMs;
  const isLate = !isCommitting && since(group.oldest) >= kPatienceMs;
  const failure = failureOf(group);
  const held = group.leases.reduce((sum, lease) => sum + lease.events, 0);
  const free = group.unfinished - group.waiting - group.blocked - (group.dead ?? 0);
  const others = held === 0 && free > 0 ? `; no worker claims the other ${count(free)}` : "";
  if (failure && isLate) return {state: "stuck", tone: "bad", why: `${failure}${others}; ${commit}`};
  if (failure) return {state: "retrying", tone: "warn", why: `${failure}; ${commit}`};
  if (held > 0 && isLate) return {state: "slow", tone: "warn", why: `workers hold ${things(held, "event")}; ${commit}`};
  if (held > 0 || isCommitting) return {state: "moving", tone: "good", why: commit};
  const why = `no worker claims events; ${commit}`;
  return isLate ? {state: "stuck", tone: "bad", why} : {state: "pending", tone: "soft", why};
}

/**
 * Kafka's own word for the state, unless records wait in vain.
 * @param {import("./cards/kafka.js").KafkaGroup} group
 * @param {number} now  milliseconds since 1970
 * @returns {Progress}
 */
export function kafkaProgressOf({state, member_count, lag, waiting_since}, now) {
  const who = `Kafka group with ${things(member_count, "member")}`;
  const waited = waiting_since ? now - Date.parse(waiting_since) : 0;
  if (waited >= kPatienceMs) {
    return {state: "stuck", tone: "bad", why: `${who}, ${state}; a partition has had no commit for ${age(waited)}`};
  }
  return {state, tone: state === "Stable" ? "good" : state === "Empty" && lag === 0 ? "soft" : "warn", why: who};
}

/**
 * Empty if no event has failed.
 * @param {Group} group
 */
function failureOf({dead, waiting, blocked, leases}) {
  const redelivered = leases.filter((lease) => lease.deliveries > 0).length;
  return [
    waiting > 0 && `${things(waiting, "event")} waiting for redelivery`,
    redelivered > 0 && `${things(redelivered, "event")} being redelivered`,
    dead && `${things(dead, "dead letter")} not yet written`,
    blocked > 0 && `${count(blocked)} blocked`,
  ]
    .filter(Boolean)
    .join(", ");
}

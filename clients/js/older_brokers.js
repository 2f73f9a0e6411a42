// All that the client does only for brokers of earlier releases. Nowhere else does it read the wording of an error.

import {WeirError} from "./error.js";
import {Lines} from "./lines.js";
import {onAbort} from "./span.js";

// The `reason` and `name` of errors, for brokers that say them only in `detail`.
/** @type {[string, RegExp][]} */
const kOlderWording = [
  ["dedup-off", /^topic .*its dedup is off/],
  ["unknown-route", /^(?:there is no route |this route does not know |DELETE takes no lease=, and needs the owner=)/],
  ["unknown-op", /^unknown op;/],
  ["unknown-parameter", /^unknown parameter '([^']*)'/],
  ["unknown-member", /^(?:the body has an )?unknown member '([^']*)'/],
  ["unknown-member", /^the body has a member '?([^']*)'? that has no place/],
  ["unknown-member", /'([^']*)' is not a member of an event/],
  // Of several keys.
  ["unknown-parameter", /^parameter '(key)' occurs twice/],
  ["unknown-member", /^'(key)' must be a string$/],
];
// The parameters and members that came with later releases, and that the client cannot do without.
const kNewerNames = new Set(["order", "lanes", "delay", "deliver_at", "tombstone", "max_deliveries", "dead_letter",
  "offset", "topic", "last", "ttl", "replace", "key", "header"]);
// After a broker has refused the newer form of a request, the client asks again this much later.
const kAskAgainMs = 60_000;
// How long to ask where a gap ends, before the gap is reported without that.
const kGapLookupMs = 2_000;

/**
 * @typedef {import("./requests.js").Exchange} Exchange
 * @typedef {(parameters: Record<string, unknown>, deadline?: number) => Promise<Exchange>} ReadPage
 */

/** @param {any} error */
const isBadRequest = (error) => error?.code === "bad-request";

/**
 * What tells an error from others with its code.
 * @param {unknown} error
 * @returns {{reason?: string, name?: string}}
 */
export function reasonOfError(error) {
  if (!(error instanceof WeirError)) return {};
  if (error.problem.reason) return error.problem;
  const [reason, wording] = kOlderWording.find(([, words]) => words.test(error.detail)) ?? [];
  return {reason, name: wording?.exec(error.detail)?.[1]};
}

/**
 * The error of a request that a broker is too old for; null if it is another one.
 * @param {any} error
 */
export function olderMembers(error) {
  if (!(error instanceof WeirError)) return null;
  const {reason, name = ""} = reasonOfError(error);
  if (reason !== "unknown-route" && !kNewerNames.has(name)) return null;
  const detail = `a broker is too old for this, so finish the upgrade; it said: ${error.detail}`;
  return new WeirError("older-members", detail, {status: error.status, safeToRetry: true, problem: error.problem});
}

/** The newer form of a request, which the client does without for a while after a broker has refused it. */
export class NewerForm {
  #isRefusal;
  /** By performance.now(). */
  #refusedUntil = -Infinity;

  /** @param {(why: {reason?: string, name?: string}, error: any) => boolean} isRefusal */
  constructor(isRefusal) {
    this.#isRefusal = isRefusal;
  }

  get isKnown() {
    return performance.now() >= this.#refusedUntil;
  }

  /**
   * Returns whether the error is a refusal of this form.
   * @param {unknown} error
   */
  note(error) {
    const isRefusal = this.#isRefusal(reasonOfError(error), error);
    if (isRefusal) this.#refusedUntil = performance.now() + kAskAgainMs;
    return isRefusal;
  }

  /** @template T @param {() => Promise<T>} newer @param {() => Promise<T>} older */
  async send(newer, older) {
    if (!this.isKnown) return older();
    try {
      return await newer();
    } catch (error) {
      if (!this.note(error)) throw error;
      return older();
    }
  }
}

/** Batches with `atomic=false`. */
export const looseBatches = () => new NewerForm(({name}) => name === "atomic");

/** Claims with an id, with a commit, or on a WebSocket. */
export const newerClaims = () =>
  new NewerForm(({reason, name}) => reason === "unknown-op" || name === "claim_id" || name === "next");

/** Publishes with `hold`. */
export const newerHolds = () => new NewerForm(({name}, error) => name === "hold" || error?.code === "older-members");

/**
 * Whether a nack was refused because the cluster cannot release events without counting the delivery.
 * @param {any} error
 */
export const lacksUncountedNack = (error) => isBadRequest(error) || error?.code === "older-members";

/**
 * Whether a stream was refused because the broker closes no topics.
 * @param {any} error
 */
export const lacksUntilLast = (error) => isBadRequest(error) && error.detail.includes("until");

/**
 * Reads a page of a topic that may not exist. Brokers without `missing` wait for it to be created.
 * @param {ReadPage} readPage
 * @param {Record<string, unknown>} query
 */
export function pageOfAnyTopic(readPage, query) {
  return readPage({...query, missing: "empty"}).catch((error) => {
    if (!isBadRequest(error)) throw error;
    return readPage({...query, wait: "1ms"});
  });
}

/**
 * The cursor behind a gap, from a broker that names it only to the reader of a page.
 * @param {ReadPage} readPage
 * @param {unknown} from
 * @returns {Promise<string | undefined>}
 */
export async function cursorBehindGap(readPage, from) {
  const error = await readPage({from}, kGapLookupMs).then(() => undefined, (refusal) => refusal);
  return error?.code === "gap" ? error.problem.cursor : undefined;
}

/**
 * Whether nothing is left up to `until` after this stream has ended without `finished`. Brokers that do not say it in
 * ndjson do in server-sent events.
 * @param {Exchange} ended
 * @param {(form: import("./requests.js").Wishes) => Promise<Exchange>} askAgain for what was not handed out yet
 * @param {number} silenceTimeout
 * @param {AbortSignal} signal
 */
export async function isFinishedUnsaid(ended, askAgain, silenceTimeout, signal) {
  if (ended.response.headers.get("Preference-Applied")?.includes("finished")) return false;
  const exchange = await askAgain({headers: {Accept: "text/event-stream"}, isRaw: true, isStream: true});
  const stream = new Lines(exchange, silenceTimeout);
  const unwatch = onAbort(signal, () => stream.close());
  try {
    return await isEmptyAndFinished(stream);
  } finally {
    unwatch();
    stream.close();
  }
}

/**
 * Whether a stream of server-sent events is `finished` before it has an event or a gap.
 * @param {Lines} stream
 */
async function isEmptyAndFinished(stream) {
  let isOpen = false;
  let name = "";
  for (let lines; (lines = await stream.nextLines()) !== null;) {
    for (const line of lines) {
      isOpen ||= line.startsWith("retry:");
      if (line === "" || line.startsWith("event: ")) name = line.slice("event: ".length);
      if (name === "finished") return true;
      // A node that cannot serve the stream sends nothing but comments.
      if (line.startsWith("data:") ? name !== "caught-up" : line.startsWith(":") && !isOpen) return false;
    }
  }
  return false;
}

/**
 * Node's fetch() takes a cut for the end of a body that has `Connection: close`, as older brokers send with a transfer
 * of all events. node:http notices it.
 * @param {import("./transports.js").Transport} raw
 * @param {import("./transports.js").Transport} http
 * @returns {import("./transports.js").Transport}
 */
export function withWholeReads(raw, http) {
  return async (member, message, span) => {
    if (!message.isWhole || !/^\/v1\/events\b/.test(message.path)) return raw(member, message, span);
    const {pathname, search} = new URL(member.origin + message.path);
    const reply = await http(member, {...message, path: pathname + search}, span);
    return {...reply, headers: new Headers(reply.fields)};
  };
}

// The two requests that store events, to one topic and as an atomic batch, and the one that cancels a delayed event.

import {checkPart} from "./arguments.js";
import {EncodedEvents, kBatchBytesMax, makeId, textOf, utf8Size} from "./encoding.js";
import {WeirError, badArgument, unknownAnswer} from "./error.js";
import {encodeJson, entriesOf} from "./json.js";
import {requestOf} from "./request.js";

/**
 * @typedef {object} Write
 * @property {import("./requests.js").Request} request
 * @property {EncodedEvents} events
 * @property {string} [topic] that the response must name
 * @property {string} [key] its idempotency key
 * @property {(response: {text: string, body: any}, tries?: import("./tries.js").Tries) => unknown} [read] returns the
 *     result of a request that stores no events
 */

/**
 * Whether the results of a response are those of these events. A topic that ignores ids may return none.
 * @param {any} results
 * @param {EncodedEvents} events
 */
function areResultsOf(results, {names}) {
  if (!Array.isArray(results) || results.length !== names.length) return false;
  return names.every(({topic, id}, n) => (results[n]?.id ?? id) === id && (results[n]?.topic ?? topic) === topic);
}

/**
 * Adds what the caller needs to go on after a failed write.
 * @param {unknown} thrown
 * @param {EncodedEvents} events
 * @param {unknown} [body] of the request
 */
export function explain(thrown, {names}, body) {
  if (!(thrown instanceof WeirError)) return thrown;
  let error = thrown;
  const {code, status, problem} = error;
  if (code === "too-large" && typeof body === "string" && utf8Size(body) > kBatchBytesMax) {
    const size = `with ids, headers and base64 for bytes, the request has ${utf8Size(body)} bytes`;
    error = new WeirError(code, `${error.detail}; ${size}`, {status, problem});
  }
  error.ids = names.map(({id}) => id);
  // The same call would generate other ids, and so could store the events twice.
  if (code === "outcome-unknown") error.safeToRetry &&= names.every(({isOwnId}) => isOwnId);
  return error;
}

/**
 * Returns the body of the response to a write, if it is about the write's events.
 * @param {Write} write
 * @param {{text: string, body: any}} response
 */
export function resultOf({request, events, topic}, {text, body}) {
  const isOurs = areResultsOf(body?.results, events) && (body.topic ?? topic) === topic;
  if (!isOurs) throw unknownAnswer(request.context, text);
  for (const result of body.results) renameDueTime(result);
  return body;
}

/**
 * The response that a write to one topic would have got alone, from its results in a batch.
 * @param {string} topic
 * @param {Record<string, any>[]} results
 */
export function shareOf(topic, results) {
  const body = {topic, results, stored: 0, duplicates: 0, scheduled: 0, cursor: undefined};
  let last = 0;
  for (const result of results) {
    body[result.duplicate ? "duplicates" : result.state === "scheduled" ? "scheduled" : "stored"]++;
    if (result.position > last || last === 0) [last, body.cursor] = [result.position ?? 0, result.cursor];
  }
  const {scheduled, ...rest} = {...body, results: results.map(({topic, cursor, time, ...result}) => result)};
  return scheduled > 0 ? {...rest, scheduled} : rest;
}

/**
 * Gives the time of a scheduled event the name of the option.
 * @param {Record<string, any>} result
 */
export function renameDueTime(result) {
  if (result?.state !== "scheduled") return;
  result.deliverAt = result.deliver_at;
  delete result.deliver_at;
}

/** @param {string} topic */
export const escaped = (topic) => topic.split("/").map(encodeURIComponent).join("/");

/** @param {string} topic */
export const pathOf = (topic) => `/v1/events/${escaped(topic)}`;

/**
 * What `expect` says about one topic, as the API has it.
 * @param {any} given an offset, or an object with `next` and `partition`
 * @returns {{next: unknown, partition?: unknown}}
 */
function expectationOf(given) {
  if (typeof given !== "object" || given === null) return {next: given};
  const expectation = checkPart("expectation", given, "expect.");
  if (expectation.next === undefined) throw badArgument("expect must be an offset, or {next, partition}");
  return expectation;
}

/**
 * Stores all events in one topic, or none.
 * @param {string} topic
 * @param {EncodedEvents} events
 * @param {import("./weir.js").Expectation | undefined} expect
 * @returns {Write}
 */
export function topicWrite(topic, events, expect) {
  // Overrides the topic's settings for senders that can only set a URL: these lines are events.
  const headers = {"Content-Type": "application/x-ndjson; lines=events"};
  const {next, partition} = expectationOf(expect);
  const query = expect === undefined ? undefined : {expect: next, partition};
  const wishes = {body: `${events.lines.join("\n")}\n`, headers, query};
  return {request: requestOf("POST", pathOf(topic), {...wishes, repeat: true}), events, topic};
}

/**
 * The idempotency key that a program has given a batch, as text.
 * @param {unknown} given
 */
export function batchKey(given) {
  const key = textOf(given, "idempotencyKey");
  // Runtimes differ in how they encode other characters in a header.
  if (key === undefined || /^[ -~]+$/.test(key)) return key;
  throw badArgument("idempotencyKey must be printable ASCII, and not empty; encodeURIComponent() makes it so");
}

/**
 * Stores the events and the commit in one log entry, or nothing.
 * @param {EncodedEvents} events
 * @param {Omit<import("./weir.js").Batch, "publish">} conditions
 * @param {string} [ownKey]
 * @returns {Write}
 */
export function batchWrite(events, {commit, expect}, ownKey) {
  /** @type {Map<string, {next: unknown, partition?: unknown}>} */
  const next = new Map();
  for (const [topic, given] of entriesOf(expect, "expect")) {
    const now = expectationOf(given);
    const before = next.get(topic) ?? now;
    const isSame = before.next === now.next && before.partition === now.partition;
    if (!isSame) throw badArgument(`expect has two offsets for '${topic}'`);
    next.set(topic, now);
  }
  const members = [`"publish":[${events.lines.join()}]`];
  if (commit) members.push(`"commit":${encodeJson(commit, "commit")}`);
  if (next.size > 0) members.push(`"expect":${encodeJson(Object.fromEntries(next), "expect")}`);
  // The key makes a retry known even to topics that ignore ids. A commit alone is known by its lease.
  const key = events.lines.length > 0 ? ownKey ?? makeId() : undefined;
  /** @type {Record<string, string>} */
  const headers = {"Content-Type": "application/json"};
  if (key) headers["Idempotency-Key"] = JSON.stringify(key);
  return {request: requestOf("POST", "/v1/batch", {body: `{${members.join()}}`, headers, repeat: true}), events, key};
}

/**
 * The same batch as a WebSocket message.
 * @param {Write} write
 * @param {object} query its parameters, of which there is at least one
 */
export function batchFrame({request, key}, query) {
  const head = key ? `{"op":"batch","idempotency_key":${JSON.stringify(key)}` : '{"op":"batch"';
  return `${head},${JSON.stringify(query).slice(1, -1)},${String(request.wishes.body).slice(1)}`;
}

/**
 * Cancels a delayed event. The result is whether there was one.
 * @param {string} topic
 * @param {unknown} id
 * @param {unknown} source
 * @returns {Write}
 */
export function cancelWrite(topic, id, source) {
  const query = {id: textOf(id, "id"), source: textOf(source, "source")};
  if (!query.id) throw badArgument("cancel() needs the id of the event");
  const request = requestOf("DELETE", `/v1/ids/${escaped(topic)}`, {query, repeat: true});
  /** @type {Write["read"]} */
  const read = ({text, body}, tries) => {
    if (body?.state !== "cancelled" && body?.state !== "released") throw unknownAnswer(request.context, text);
    // Another member finds nothing, whether or not the try whose response was lost has cancelled an event.
    if (body.state === "released" && tries?.isMaybeDone) throw tries.summary();
    return body.state === "cancelled";
  };
  return {request, events: new EncodedEvents(), read};
}

/**
 * Sends a write that need not wait for the client's publishes.
 * @param {import("./requests.js").Requests} requests
 * @param {Write} write
 * @param {import("./requests.js").Wishes} options
 */
export async function store(requests, write, {query, frame, identity, hasOwnTraces, deadline, signal}) {
  const {method, path, wishes} = write.request;
  const {headers, body} = wishes;
  try {
    const all = {headers, body, query, frame, identity, hasOwnTraces, repeat: true, deadline, signal};
    return resultOf(write, await requests.send(method, path, all));
  } catch (error) {
    throw explain(error, write.events, body);
  }
}

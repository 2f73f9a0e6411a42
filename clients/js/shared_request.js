// The batch that queued publishes share: which calls fit into one, its body, and what its response means.

import {WeirError} from "./error.js";

/** @typedef {import("./publish_queue.js").Call} Call */

/** @param {Call} call */
function membersOf({topic, events: {lines}}) {
  const head = `{"topic":${JSON.stringify(topic)},`;
  return lines.length === 1 ? head + lines[0].slice(1) : lines.map((line) => head + line.slice(1)).join();
}

/**
 * Calls with `expect` share atomic requests. The broker says what is wrong with one that is no offset.
 * @param {Call} call
 */
export const canShare = ({write, expect = NaN}) => !write || (Number.isSafeInteger(expect) && Number(expect) >= 0);

/**
 * A request is atomic if one of its calls must be. When it is refused, the queue splits it.
 * @param {Call[]} calls
 */
export const isAtomic = (calls) => calls.some(({write, events}) => write || events.lines.length > 1);

/** @param {Call[]} calls */
export const eventCountOf = (calls) => calls.reduce((count, {events}) => count + events.lines.length, 0);

/** @param {Call[]} calls */
export function bodyOf(calls) {
  const expected = calls.filter(({write}) => write).map(({topic, expect}) => [topic, {next: expect}]);
  const expect = expected.length > 0 ? `,"expect":${JSON.stringify(Object.fromEntries(expected))}` : "";
  return `{"publish":[${calls.map(membersOf).join()}]${expect}}`;
}

/**
 * Whether the results are about the events of these calls. A topic that ignores ids may return none.
 * @param {any} results
 * @param {Call[]} calls
 */
export function areResultsOf(results, calls) {
  let at = 0;
  return Array.isArray(results) && calls.every(({topic, events}) => events.names.every(({id}) => {
    const result = results[at++];
    return typeof result?.problem?.type === "string" || (result?.topic === topic && (result.id ?? id) === id);
  })) && at === results.length;
}

/**
 * Whether a request was refused for what it holds, so that a part of it may be accepted.
 * @param {unknown} error
 * @returns {error is WeirError}
 */
export function isRefusal(error) {
  if (!(error instanceof WeirError) || error.safeToRetry || error.code === "outcome-unknown") return false;
  return error.status !== null && error.status >= 400 && error.status < 500 && error.status !== 401;
}

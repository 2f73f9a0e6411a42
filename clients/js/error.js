// What went wrong, in one class. Nothing here may name a token.

const kNamespace = "urn:weir:problem:";
// Answers of something before the broker, such as a proxy, that say: not carried out, try again.
const kComeAgain = new Set([408, 429, 503]);
const kOutcomeUnknown = new Set([502, 504]);
// The `reason` and `name` of errors, for older brokers, which say them only in `detail`.
/** @type {[string, RegExp][]} */
const kOlderWording = [
  ["dedup-off", /^topic .*its dedup is off/],
  ["unknown-route", /^(?:there is no route |this route does not know |DELETE takes no lease=, and needs the owner=)/],
  ["unknown-op", /^unknown op;/],
  ["unknown-parameter", /^unknown parameter '([^']*)'/],
  ["unknown-member", /^(?:the body has an )?unknown member '([^']*)'/],
  ["unknown-member", /^the body has a member '?([^']*)'? that has no place/],
  ["unknown-member", /'([^']*)' is not a member of an event/],
];
// The parameters and members that came with later releases, and that the client cannot do without.
const kNewerNames = new Set(["order", "lanes", "delay", "deliver_at", "tombstone", "max_deliveries", "dead_letter",
  "offset", "topic", "last", "ttl", "replace"]);
// After a broker has refused the newer form of a request, the client asks again this much later.
export const kAskAgainMs = 60_000;
export const kUnknownTitle = "It is not known whether this was carried out";

/** @typedef {import("./weir.js").WeirError} Promised */

/** @implements {Promised} */
export class WeirError extends Error {
  #detail;
  #problem;
  /** @type {string[]} */
  #ids = [];

  /**
   * @param {string} code
   * @param {string} detail
   * @param {{context?: string, title?: string, status?: number | null, safeToRetry?: boolean,
   *          problem?: Record<string, any>, cause?: unknown}} about
   */
  constructor(code, detail, {context, title, status = null, safeToRetry = false, problem = {}, cause} = {}) {
    const text = [context, title, detail].filter(Boolean).join(": ");
    super(`${text} (${code})`, cause === undefined ? undefined : {cause});
    this.code = code;
    this.status = status;
    this.safeToRetry = safeToRetry;
    this.#detail = detail;
    this.#problem = problem;
  }

  // Getters, so that a console prints the text once.
  get name() {
    return "WeirError";
  }
  get detail() {
    return this.#detail;
  }
  get problem() {
    return this.#problem;
  }
  get ids() {
    return this.#ids;
  }
  set ids(ids) {
    this.#ids = ids;
  }

  toJSON() {
    const {name, message, code, status, detail, safeToRetry} = this;
    return {name, message, code, status, detail, safeToRetry};
  }
}

/**
 * The same error once more, for another call that it concerns.
 * @param {WeirError} error
 * @param {string} context
 */
export function copyOf({code, detail, status, safeToRetry, problem, cause}, context) {
  const title = code === "outcome-unknown" ? kUnknownTitle : problem.title;
  return new WeirError(code, detail, {context, title, status, safeToRetry, problem, cause});
}

/** @param {string} detail */
export function badArgument(detail) {
  return new WeirError("bad-argument", detail);
}

/**
 * What a broker said about an error; null if the text is none of a broker's.
 * @param {string} text
 */
export function problemOf(text) {
  try {
    const problem = JSON.parse(text);
    return typeof problem?.type === "string" && problem.type.startsWith(kNamespace) ? problem : null;
  } catch {
    return null;
  }
}

/**
 * The error of an answer that is no success.
 * @param {string} context
 * @param {number} status
 * @param {string} text
 */
export function refusal(context, status, text) {
  const problem = problemOf(text);
  if (problem) return fromProblem(context, problem);
  const code = kOutcomeUnknown.has(status) ? "outcome-unknown" : "refused";
  return new WeirError(code, `status ${status}, not from a broker`,
      {context, status, safeToRetry: kComeAgain.has(status)});
}

/**
 * @param {string} context
 * @param {Record<string, any>} problem RFC 9457, as brokers write it
 */
export function fromProblem(context, problem) {
  const {type, title, status, detail = "", safe_to_retry: safeToRetry = false} = problem;
  return new WeirError(type.slice(kNamespace.length), detail, {context, title, status, safeToRetry, problem});
}

/**
 * Events that were removed before they were read.
 * @param {string} context
 * @param {{missing: any, cursor?: string, detail?: string}} gap `cursor` resumes behind it.
 */
export function gapError(context, gap) {
  const {topic, from, to, from_position: first, to_position: last} = gap.missing;
  const range = topic === undefined ? `positions ${first} to ${last}` : `${topic} ${from} to ${to}`;
  const detail = gap.detail ?? gap.missing.detail ?? `${range} were removed by retention or with their topic`;
  return new WeirError("gap", detail, {context, status: 410, problem: gap});
}

/**
 * A success that does not say what a broker says, so nobody knows what became of the request.
 * @param {string} context
 * @param {string} text
 */
export function unknownAnswer(context, text) {
  const detail = `this is no broker's response to the request: ${text.slice(0, 200)}`;
  return new WeirError("outcome-unknown", detail, {context, safeToRetry: true});
}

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

// What went wrong, in one class. Nothing here may name a token.

const kNamespace = "urn:weir:problem:";
// Answers of something before the broker, such as a proxy, that say: not carried out, try again.
const kComeAgain = new Set([408, 429, 503]);
const kOutcomeUnknown = new Set([502, 504]);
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
 * Whether a broker has said that the key or the id does not exist. A wrong path in its address is `not-found` too.
 * @param {unknown} error
 */
export const isAbsence = (error) =>
  error instanceof WeirError && error.code === "not-found" && error.problem.reason !== "unknown-route";

export function closedError() {
  return new WeirError("closed", "the client was closed; connect() makes a new one");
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

// What the tries of one request show: whether to try again, when, with whom, and which error is the last word.

import {WeirError, kUnknownTitle, refusal} from "./error.js";
import {pauseAfter} from "./members.js";

// A subscription may look for a broker for days; the last errors tell enough.
const kErrorsMax = 16;

/**
 * @typedef {import("./members.js").Member} Member
 * @typedef {import("./requests.js").Request} Request
 */

/** One try that failed, but not for good. */
export class Failure {
  /**
   * @param {WeirError} error
   * @param {{isMaybeDone: boolean, mayRepeat: boolean, pause?: number}} about
   */
  constructor(error, {isMaybeDone, mayRepeat, pause = 0}) {
    this.error = error;
    this.isMaybeDone = isMaybeDone;
    this.mayRepeat = mayRepeat;
    this.pause = pause;
  }
}

/**
 * How long an answer asks to wait, in milliseconds.
 * @param {Pick<Headers, "get">} headers
 * @param {Record<string, any>} problem
 */
function askedPause(headers, problem) {
  if (problem.retry_after_ms) return Number(problem.retry_after_ms);
  const after = headers.get("Retry-After") ?? "";
  return /^\d+$/.test(after) ? Number(after) * 1_000 : Math.max(0, Date.parse(after) - Date.now()) || 0;
}

/**
 * What an answer means that is no success. Throws its error if it is the last word.
 * @param {Request} request
 * @param {import("./transports.js").Reply} response
 * @param {string} text
 */
export function judge({context, repeat, wishes}, {status, headers}, text) {
  const error = refusal(context, status, text);
  const isMaybeDone = status === 502 || status === 504;
  if ((!isMaybeDone && !error.safeToRetry) || error.code === wishes.giveUpOn) throw error;
  const mayRepeat = repeat || error.safeToRetry;
  return new Failure(error, {isMaybeDone, mayRepeat, pause: askedPause(headers, error.problem)});
}

export class Tries {
  #request;
  #isMaybeDone;
  /**
   * The newest first.
   * @type {WeirError[]}
   */
  #errors = [];
  /**
   * Until when a member is spared, by performance.now().
   * @type {Map<Member, number>}
   */
  #spared = new Map();
  count = 0;
  /** Whether a try was sent and has no response yet. */
  isInFlight = false;

  /**
   * @param {Pick<Request, "method" | "context" | "repeat">} request
   * @param {{isMaybeDone?: boolean}} before whether another request may have done its work
   */
  constructor(request, {isMaybeDone = false} = {}) {
    this.#request = request;
    this.#isMaybeDone = isMaybeDone;
  }

  /**
   * @param {Member} member
   * @param {Failure} failure
   */
  add(member, {error, isMaybeDone, pause}) {
    this.#spared.set(member, performance.now() + Math.max(pause, pauseAfter(this.count++)));
    this.#isMaybeDone ||= isMaybeDone;
    this.#errors = [error, ...this.#errors.slice(0, kErrorsMax - 1)];
  }

  /** @param {Member} member */
  pauseOf(member) {
    return Math.max(0, (this.#spared.get(member) ?? 0) - performance.now());
  }

  /** Whether a try may have been carried out. */
  get isMaybeDone() {
    const {method} = this.#request;
    return (this.#isMaybeDone || this.isInFlight) && method !== "GET" && method !== "HEAD";
  }

  /** Whether a broker has refused the request, and none may have carried it out. */
  get isRefused() {
    return !this.#isMaybeDone && this.#errors.some(({status}) => status);
  }

  /** The error of a request that is not tried again. */
  summary() {
    const {context, repeat} = this.#request;
    const details = [...new Set(this.#errors.map(({detail}) => detail))].join("; ") || "no response in time";
    if (this.isMaybeDone) {
      const status = this.#errors[0]?.status;
      return new WeirError("outcome-unknown", details, {context, title: kUnknownTitle, status, safeToRetry: repeat});
    }
    // What a broker reported explains more than a connection that failed.
    const reported = this.#errors.find(({status}) => status);
    return reported ?? new WeirError("unreachable", details, {context, safeToRetry: true});
  }
}

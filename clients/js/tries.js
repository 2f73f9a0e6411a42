// What the tries of one request show: whether to try again, when, with whom, and which error is the last word.

import {Backoff} from "./backoff.js";
import {WeirError, kUnknownTitle, refusal} from "./error.js";
import {Silence} from "./span.js";

// A subscription may look for a broker for days; the last errors tell enough.
const kErrorsMax = 16;
// With the default `answerTimeout`, a try this many times as long carries an event of 1 MiB at 60 kbit/s.
const kPatienceMax = 32;
// A read waits only behind other traffic, and should soon notice that a long outage has ended.
const kReadPatienceMax = 4;
// Longer than a broker takes to restart, and shorter than a call's default deadline.
const kRestartMs = 5_000;

/**
 * @typedef {import("./members.js").Member} Member
 * @typedef {import("./requests.js").Request} Request
 */

/** A server belongs to another cluster than the one that the client keeps to. */
export class OtherCluster extends Error {
  constructor() {
    super("it belongs to another cluster");
  }
}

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
  if (!isMaybeDone && !error.safeToRetry) throw error;
  // These last longer than a call, and their callers wait in their own way.
  const isLasting = error.code === "more-topics" || (wishes.isPaced && error.code === "rate-limited");
  const mayRepeat = (repeat || error.safeToRetry) && !isLasting;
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
  #backoff = new Backoff();
  #shared;
  /** How many tries have ended in silence. */
  #silences = 0;
  /**
   * The members that were silent when they were asked who is in the cluster, once for each time.
   * @type {Member[]}
   */
  #unheard = [];
  /**
   * Whether each server has responded as another cluster, for those tried since one did and the client's own did not.
   * @type {Map<Member, boolean>}
   */
  #detour = new Map();
  count = 0;
  /** Of a DELETE, until a response comes: a broker would repeat a 504 too. */
  callId = "";
  /** The token of the latest try. */
  token = "";
  /**
   * The latest try that failed.
   * @type {Failure | undefined}
   */
  last;
  /** Whether a try was sent and has no response yet. */
  isInFlight = false;

  /**
   * @param {Pick<Request, "method" | "context" | "repeat">} request
   * @param {{isMaybeDone?: boolean, shared?: Backoff}} before whether another request may have done its work; the
   *     backoff that it shares with others while no broker responds
   */
  constructor(request, {isMaybeDone = false, shared} = {}) {
    this.#request = request;
    this.#isMaybeDone = isMaybeDone;
    this.#shared = shared ?? this.#backoff;
  }

  /**
   * @param {Member} member
   * @param {Failure} failure
   */
  add(member, failure) {
    const {error, isMaybeDone, pause} = this.last = failure;
    this.count++;
    if (error.status !== null) this.callId = "";
    this.#isMaybeDone ||= isMaybeDone;
    this.#errors = [error, ...this.#errors.slice(0, kErrorsMax - 1)];
    if (!error.problem.type) return this.#shared.add(member, pause);
    this.#backoff.add(member, pause);
    if (this.#shared !== this.#backoff) this.#shared.noteResponse();
  }

  /**
   * Whether the client should move to the cluster that has responded to the last try. That takes a whole round without
   * a response of its own, as after a restore; if some servers were silent, they first get time to restart.
   * @param {Member} member of the last try
   * @param {import("./members.js").Members} members
   */
  hasLostCluster(member, members) {
    const [detour, error] = [this.#detour, this.last?.error];
    if (error?.problem.type) members.onlyOthersSince = undefined;
    if (members.onlyOthersSince === undefined) detour.clear();
    if (!(error?.cause instanceof OtherCluster)) {
      if (detour.size > 0) detour.set(member, false);
      return false;
    }
    const isRoundOver = detour.size >= members.count;
    const isLong = performance.now() >= (members.onlyOthersSince ??= performance.now()) + kRestartMs;
    detour.set(member, true);
    if (!isRoundOver) return false;
    const isLost = isLong || [...detour.values()].every(Boolean);
    // What has failed long ago may be back.
    detour.clear();
    if (!isLost) detour.set(member, true);
    return isLost;
  }

  /** @param {Member} member */
  pauseOf(member) {
    return Math.max(this.#backoff.pauseOf(member), this.#shared.pauseOf(member));
  }

  /** @param {number} ms @param {import("./span.js").Span} span */
  pause(ms, span) {
    return this.#shared.pause(Math.ceil(ms), span);
  }

  /** @param {Member} member @param {unknown} cause why the try in progress has got no response */
  noteLoss(member, cause) {
    if (!(cause instanceof Silence)) return;
    if (this.isInFlight) this.#silences++;
    else if (this.hearingPatience(member) < kReadPatienceMax) this.#unheard.push(member);
  }

  /** Socket buffers hide the progress of an upload, so after each silence a try may be silent for twice as long. */
  get patience() {
    return Math.min(2 ** this.#silences, this.#request.method === "GET" ? kReadPatienceMax : kPatienceMax);
  }

  /**
   * The same for the question who is in the cluster, but for each member: one that is dead must not slow the search.
   * @param {Member} member
   */
  hearingPatience(member) {
    return 2 ** this.#unheard.filter((one) => one === member).length;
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

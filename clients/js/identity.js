// In whose name requests are sent. A token callback may return the token of whichever user a server is serving, so each
// call, subscription, hold and worker has an Identity of its own. It asks in the asynchronous context in which it was
// made, and never sees the token of another.

import {Countdown} from "./countdown.js";
import {WeirError, badArgument} from "./error.js";
import {pauseAfter} from "./members.js";
import {captureContext, isOffline, kServesOneUser} from "./runtime.js";
import {Span} from "./span.js";
import {TokenSource, checkedToken, readToken} from "./token.js";

// Enough for the restart of a login service.
const kRetryMs = 60_000;
// A JWT is renewed this long before it expires, or after half of what is left of it.
const kRenewAheadMs = 60_000;
// With less left, the broker's 401 comes as soon.
const kRenewLeftMinMs = 500;

/**
 * When a JWT expires, by Date.now(); NaN for other tokens.
 * @param {string} token
 */
function expiryOf(token) {
  try {
    return JSON.parse(atob(token.split(".")[1].replaceAll("-", "+").replaceAll("_", "/"))).exp * 1_000;
  } catch {
    return NaN;
  }
}

/** @param {unknown} cause */
function notLoaded(cause) {
  const reason = cause instanceof Error ? cause.message : "the callback failed";
  return new WeirError("unauthenticated", `no token could be loaded: ${reason}`, {cause});
}

export const tooLate = () => new WeirError("unauthenticated", "no token was loaded in time");

/**
 * @typedef {{error: WeirError, isFinal: boolean}} Failure
 * @typedef {Pick<Identity, "last" | "update" | "replace">} Signer What a request needs of an identity.
 */

/**
 * Returns what makes the identities of a client. A string or a file has only one.
 * @param {Pick<import("./weir.js").ConnectOptions, "token" | "tokenFile" | "tokenRetry">} options
 * @returns {() => Identity}
 */
export function identitiesOf({token, tokenFile, tokenRetry: retryFor = kRetryMs}) {
  if (token && tokenFile) throw badArgument("pass either token or tokenFile");
  if (typeof token === "function") {
    const source = new TokenSource(token);
    return () => new Identity(source, {retryFor, isFile: false});
  }
  const file = tokenFile ? new TokenSource(() => readToken(tokenFile)) : undefined;
  const only = new Identity(file, {retryFor, isFile: true});
  only.last = checkedToken(token);
  return () => only;
}

/**
 * Returns what makes the identities of calls that may share a request or a socket. In a page, they all have one.
 * @param {() => Identity} newIdentity
 */
export function sharersOf(newIdentity) {
  const only = kServesOneUser && newIdentity();
  return only ? () => only : newIdentity;
}

export class Identity {
  #source;
  #inContext;
  #isFile;
  #retryFor;
  /**
   * The token that a broker has rejected, until the source has responded to that.
   * @type {string | undefined}
   */
  #rejected;
  /** The source's latest renewal when the last load ended. */
  #knownRenewal;
  /** How many requests wait for a load. */
  #waiting = 0;
  /** How many loads have begun. The result of one counts only until the next begins. */
  #loads = 0;
  /**
   * How the last load has ended.
   * @type {{failure?: Failure}}
   */
  #outcome = {};
  #failures = 0;
  #retryAt = 0;
  /** The token for the next request; empty if there is none. */
  last = "";

  /** @param {TokenSource | undefined} source @param {{retryFor: number, isFile: boolean}} options */
  constructor(source, {retryFor, isFile}) {
    this.#source = source;
    this.#knownRenewal = source?.renewal;
    this.#retryFor = retryFor;
    this.#isFile = isFile;
    /** Whether it serves one caller, whose token may differ from that of others. */
    this.isPersonal = source !== undefined && !isFile && !kServesOneUser;
    this.#inContext = this.isPersonal ? captureContext() : (/** @type {() => unknown} */ job) => job();
  }

  /** The error of whoever gives up now while waiting for a token. */
  get trouble() {
    return this.#isNeeded ? this.#outcome.failure?.error ?? (this.#waiting > 0 ? tooLate() : undefined) : undefined;
  }

  /**
   * Brings `last` up to date before a request. While the source fails, for instance because its file is being replaced,
   * the last token of this identity stays in use.
   * @param {number} ms how long the request may take
   * @param {AbortSignal | undefined} signal
   * @param {() => Promise<boolean>} [mayRetry] is awaited after each failure of the source
   */
  async update(ms, signal, mayRetry) {
    if (!this.#source) return;
    const end = performance.now() + ms;
    if (!this.#isNeeded) await this.#join({expiring: false}, ms / 2, signal);
    if (this.#isNeeded) await this.#insist(end, signal, mayRetry);
  }

  /**
   * Returns whether `last` is another token than the one that a broker has rejected.
   * @param {string} rejected
   * @param {number} ms
   * @param {AbortSignal | undefined} signal
   */
  async replace(rejected, ms, signal) {
    if (this.#source && this.last === rejected) {
      this.#rejected = rejected;
      await this.#insist(performance.now() + ms, signal);
    }
    return this.last !== rejected && this.last !== "";
  }

  /**
   * In how many milliseconds to call renew(); Infinity for never. If the device's clock is wrong, a 401 renews it.
   * @param {string} token
   */
  renewalIn(token) {
    const left = expiryOf(token) - Date.now();
    return this.#source && left >= kRenewLeftMinMs ? Math.max(left - kRenewAheadMs, left / 2) : Infinity;
  }

  /**
   * Asks once for a successor of a token that is still valid.
   * @param {string} token
   * @param {{expiring: boolean}} why
   */
  async renew(token, why) {
    if (this.last === token && !this.#isNeeded) await this.#join(why, Infinity, undefined);
  }

  get #isNeeded() {
    return this.last === "" || this.last === this.#rejected;
  }

  /**
   * Loads until the source has responded to what is known. All who wait share the loads and the pauses between them.
   * @param {number} end by performance.now()
   * @param {AbortSignal | undefined} signal
   * @param {() => Promise<boolean>} [mayRetry]
   */
  async #insist(end, signal, mayRetry) {
    let isOver = this.#retryFor === 0;
    const countdown = new Countdown(this.#retryFor, isOffline, () => isOver = true);
    const span = new Span(end - performance.now(), signal);
    try {
      while (this.#isNeeded) {
        if (signal?.aborted) throw signal.reason;
        if (span.isOver || span.left <= 0) throw this.#outcome.failure?.error ?? tooLate();
        const pause = this.#retryAt - performance.now();
        if (pause > 0) {
          await span.pause(Math.ceil(pause));
          continue;
        }
        const failure = await this.#join({expiring: false}, span.left, signal);
        if (!failure && this.last !== this.#rejected) return;
        if (failure && (failure.isFinal || isOver || (await mayRetry?.()) === false)) throw failure.error;
      }
    } finally {
      countdown.stop();
      span.close();
    }
  }

  /**
   * Waits for a load of this identity: one that ends meanwhile, or a new one. Returns why it has brought no token.
   * @param {{expiring: boolean}} why
   * @param {number} ms
   * @param {AbortSignal | undefined} signal
   * @returns {Promise<Failure | undefined>}
   */
  async #join(why, ms, signal) {
    const source = /** @type {TokenSource} */ (this.#source);
    const before = this.#outcome;
    const span = new Span(Math.ceil(ms), signal);
    this.#waiting++;
    try {
      const turn = await source.takeTurn(span);
      if (turn && this.#outcome !== before) source.end(turn);
      else if (turn) await span.pause(turn.endsAt - performance.now(), this.#load(source, turn, why));
    } finally {
      this.#waiting--;
      span.close();
    }
    if (signal?.aborted) throw signal.reason;
    return this.#outcome === before ? {error: tooLate(), isFinal: false} : this.#outcome.failure;
  }

  /**
   * Outlives a caller that gives up: until the callback has ended, no other may run.
   * @param {TokenSource} source
   * @param {import("./token.js").Turn} turn
   * @param {{expiring: boolean}} why
   */
  async #load(source, turn, why) {
    const load = ++this.#loads;
    const isRejected = this.last === this.#rejected;
    try {
      const ask = () => (isRejected ? source.replace(this.last, this.#knownRenewal) : source.load(why));
      const token = await this.#inContext(ask);
      if (load === this.#loads) this.#accept(token, isRejected);
    } catch (cause) {
      // A file that is missing at the start is a mistake, and no outage.
      if (load === this.#loads) this.#fail(cause, this.#isFile && this.last === "");
    } finally {
      this.#knownRenewal = source.renewal;
      source.end(turn);
    }
  }

  /** @param {unknown} token @param {boolean} isSuccessor of a rejected one */
  #accept(token, isSuccessor) {
    try {
      this.last = checkedToken(token);
    } catch (cause) {
      return this.#fail(cause, true);
    }
    if (isSuccessor || this.last !== this.#rejected) this.#rejected = undefined;
    this.#outcome = {};
    this.#failures = this.#retryAt = 0;
  }

  /** @param {unknown} cause @param {boolean} isFinal */
  #fail(cause, isFinal) {
    this.#outcome = {failure: {error: notLoaded(cause), isFinal}};
    if (!isFinal) this.#retryAt = performance.now() + pauseAfter(this.#failures++);
  }
}

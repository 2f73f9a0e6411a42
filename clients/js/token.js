// Where a client's token comes from: a string, a callback or a file. One load runs at a time, because a refresh token
// may work only once. No error quotes the token.

import {Countdown} from "./countdown.js";
import {WeirError, badArgument} from "./error.js";
import {pauseAfter} from "./members.js";
import {isOffline} from "./runtime.js";
import {Span} from "./span.js";

// Enough for the restart of a login service.
const kRetryMs = 60_000;
// A load that has not ended after this time has failed, and the next may begin.
const kLoadMs = 30_000;
// A JWT is renewed this long before it expires, or after half of what is left of it.
const kRenewAheadMs = 60_000;
// With less left, the broker's 401 comes as soon.
const kRenewLeftMinMs = 500;

/** @param {unknown} token */
function checked(token) {
  if (token === undefined || token === null) return "";
  if (typeof token !== "string") throw badArgument("the token must be a string, or a function that returns one");
  // fetch() would quote it in an error.
  if (!/^[\x21-\x7e]*$/.test(token.trim())) throw badArgument("the token has characters that none has");
  return token.trim();
}

/** @param {string | URL} path @returns {Promise<string>} */
async function readToken(path) {
  // Not a literal, so that bundlers for browsers leave it alone.
  const module = "node:fs/promises";
  const {readFile} = await import(/* webpackIgnore: true */ /* @vite-ignore */ module);
  const token = await readFile(path, "utf8");
  if (token.trim() === "") throw new Error(`${path} is empty`);
  return token;
}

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

const tooLate = () => new WeirError("unauthenticated", "no token was loaded in time");

/** @typedef {{error: WeirError, isFinal: boolean}} Failure */

export class TokenSource {
  /** @type {import("./weir.js").TokenCallback | undefined} */
  #source;
  #isFile;
  #retryFor;
  /**
   * The token that a broker has rejected, until the source has responded to that.
   * @type {string | undefined}
   */
  #rejected;
  /**
   * The load in progress. Times are by performance.now().
   * @type {{ended: Promise<Failure | undefined>, endsAt: number} | undefined}
   */
  #load;
  /** @type {WeirError | undefined} */
  #failure;
  #failures = 0;
  #retryAt = 0;
  /** The token for the next request; empty if there is none. */
  last = "";

  /** @param {Pick<import("./weir.js").ConnectOptions, "token" | "tokenFile" | "tokenRetry">} options */
  constructor({token, tokenFile, tokenRetry = kRetryMs}) {
    if (token && tokenFile) throw badArgument("pass either token or tokenFile");
    if (typeof tokenRetry !== "number" || !(tokenRetry >= 0)) throw badArgument("tokenRetry must be a number from 0");
    this.#isFile = Boolean(tokenFile);
    this.#retryFor = tokenRetry;
    if (tokenFile) this.#source = () => readToken(tokenFile);
    else if (typeof token === "function") this.#source = token;
    else this.last = checked(token);
  }

  /** The error of whoever gives up now while waiting for a token. */
  get trouble() {
    return this.#isNeeded ? this.#failure ?? (this.#load && tooLate()) : undefined;
  }

  /**
   * Brings `last` up to date before a request. While the source fails, for instance because its file is being replaced,
   * the last token stays in use.
   * @param {number} ms how long the request may take
   * @param {AbortSignal | undefined} signal
   */
  async update(ms, signal) {
    if (!this.#source) return;
    const end = performance.now() + ms;
    if (!this.#isNeeded) await this.#join({expiring: false}, ms / 2, signal);
    if (this.#isNeeded) await this.#insist(end, signal);
  }

  /**
   * Returns whether `last` is another token than the one that a broker has rejected. Those who report the same token
   * share one load.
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
   */
  async renew(token) {
    if (this.last === token && !this.#isNeeded) await this.#join({expiring: true}, Infinity, undefined);
  }

  get #isNeeded() {
    return this.last === "" || this.last === this.#rejected;
  }

  /**
   * Loads until the source has responded to what is known. All who wait share the loads and the pauses between them.
   * @param {number} end by performance.now()
   * @param {AbortSignal | undefined} signal
   */
  async #insist(end, signal) {
    let isOver = this.#retryFor === 0;
    const countdown = new Countdown(this.#retryFor, isOffline, () => isOver = true);
    const span = new Span(end - performance.now(), signal);
    try {
      while (this.#isNeeded) {
        if (span.isOver || span.left <= 0) throw signal?.aborted ? signal.reason : this.#failure ?? tooLate();
        const pause = this.#load ? 0 : this.#retryAt - performance.now();
        if (pause > 0) {
          await span.pause(Math.ceil(pause));
          continue;
        }
        const failure = await this.#join({expiring: false}, span.left, signal);
        if (!failure && this.last !== this.#rejected) return;
        if (failure && (failure.isFinal || isOver)) throw failure.error;
      }
    } finally {
      countdown.stop();
      span.close();
    }
  }

  /**
   * Waits for the load in progress, or for a new one. Returns why it has brought no token.
   * @param {{expiring: boolean}} why
   * @param {number} ms
   * @param {AbortSignal | undefined} signal
   * @returns {Promise<Failure | undefined>}
   */
  async #join({expiring}, ms, signal) {
    const now = performance.now();
    if (!this.#load || now >= this.#load.endsAt) {
      const why = {rejected: this.last === this.#rejected, expiring};
      const ended = new Promise((resolve) => resolve(this.#source?.(why)));
      /** @type {{ended: Promise<Failure | undefined>, endsAt: number}} */
      const load = {endsAt: now + kLoadMs, ended: ended.then(
          (token) => (this.#load === load ? this.#accept(token, why) : undefined),
          // A file that is missing at the start is a mistake, and no outage.
          (cause) => (this.#load === load ? this.#fail(cause, this.#isFile && this.last === "") : undefined))};
      this.#load = load;
    }
    const span = new Span(Math.ceil(Math.min(ms, this.#load.endsAt - now)), signal);
    try {
      return await span.race(this.#load.ended);
    } catch {
      if (signal?.aborted) throw signal.reason;
      return {error: tooLate(), isFinal: false};
    } finally {
      span.close();
    }
  }

  /** @param {unknown} token @param {{rejected: boolean}} why */
  #accept(token, {rejected}) {
    try {
      this.last = checked(token);
    } catch (cause) {
      return this.#fail(cause, true);
    }
    if (rejected || this.last !== this.#rejected) this.#rejected = undefined;
    this.#load = this.#failure = undefined;
    this.#failures = this.#retryAt = 0;
    return undefined;
  }

  /** @param {unknown} cause @param {boolean} isFinal @returns {Failure} */
  #fail(cause, isFinal) {
    this.#load = undefined;
    this.#failure = notLoaded(cause);
    if (!isFinal) this.#retryAt = performance.now() + pauseAfter(this.#failures++);
    return {error: this.#failure, isFinal};
  }
}

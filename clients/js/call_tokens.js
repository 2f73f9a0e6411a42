// The tokens of queued publishes. Where a callback may serve several users, each call loads its own token when it is
// made, and a request carries only calls whose tokens are equal.

import {tooLate} from "./identity.js";
import {kEndsWithRequest} from "./runtime.js";

// A timer may ring this early.
const kTimerSlackMs = 2;

/**
 * @typedef {import("./identity.js").Identity} Identity
 * @typedef {import("./publish_queue.js").Call} Call
 *
 * @typedef {object} Queue
 * @property {(call: Call) => boolean} has
 * @property {(call: Call) => number} timeLeft in milliseconds
 * @property {(call: Call, error: unknown) => void} fail
 */

export class CallTokens {
  #queue;
  /** How many calls have begun to load. */
  #count = 0;
  /** The number of the latest call that has got a token. */
  #latestLoaded = 0;
  /** The load of the latest call. */
  #latest = Promise.resolve();
  /** Its first try. */
  #latestTry = Promise.resolve();

  /** @param {Queue} queue */
  constructor(queue) {
    this.#queue = queue;
  }

  /**
   * Resolves when the call has its token, or has failed.
   * @param {Call} call
   */
  load(call) {
    const [number, earlier] = [++this.#count, this.#latest];
    // A load takes kilobytes while it waits for the callback, so calls wait here. In workerd, the one before may vanish.
    const turn = kEndsWithRequest ? Promise.resolve() : this.#latestTry;
    /** @type {() => void} */
    let onTried;
    this.#latestTry = new Promise((resolve) => onTried = resolve);
    return this.#latest = turn.then(() => this.#load(call, number, earlier, onTried).then(onTried));
  }

  /**
   * The identity of a request. After a 401, each call asks for its own next token, and `onSplit` gets the index of the
   * first that no longer fits the request.
   * @param {Call[]} calls whose tokens are equal
   * @param {(end: number) => void} onSplit
   * @returns {import("./identity.js").Signer}
   */
  signerOf(calls, onSplit) {
    const [{identity}] = calls;
    if (!identity.isPersonal) return identity;
    const {has, fail} = this.#queue;
    /** @type {import("./identity.js").Signer} */
    const signer = {
      last: identity.last,
      async update() {},
      replace: async (rejected, ms, signal) => {
        await Promise.all(calls.filter(has).map((call) => call.identity.replace(rejected, ms, signal).catch(
            (error) => fail(call, call.tries?.isMaybeDone ? call.tries.summary() : error))));
        signer.last = calls.find(has)?.identity.last ?? rejected;
        const end = calls.findIndex((call) => has(call) && call.identity.last !== signer.last);
        if (end > 0) onSplit(end);
        return signer.last !== rejected && signer.last !== "";
      },
    };
    return signer;
  }

  /**
   * While the callback fails for all calls, only the oldest retries it. One that fails again after a later call has got
   * a token has no user behind it, and must not hold up the others.
   * @param {Call} call
   * @param {number} number
   * @param {Promise<void>} earlier the load of the call before
   * @param {() => void} onFailure
   */
  async #load(call, number, earlier, onFailure) {
    const {has, timeLeft, fail} = this.#queue;
    const mayRetry = async () => {
      onFailure();
      if (this.#latestLoaded > number) return false;
      await earlier;
      return has(call);
    };
    for (let ms; has(call) && (ms = timeLeft(call)) > 0;) {
      const end = performance.now() + ms;
      try {
        await call.identity.update(ms, call.signal, mayRetry);
        this.#latestLoaded = Math.max(this.#latestLoaded, number);
        return;
      } catch (error) {
        // A call's time grows while earlier calls succeed, or the program blocks the event loop.
        if (performance.now() < end - kTimerSlackMs || timeLeft(call) <= kTimerSlackMs) return fail(call, error);
      }
    }
    fail(call, call.identity.trouble ?? tooLate());
  }
}

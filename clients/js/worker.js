// The loops of Group.run(): claim, handle, commit and take the next claim. What cannot be finished is given back.

import {checkCall} from "./arguments.js";
import {ClaimId, kClaimEvents, kLeaseMs} from "./claims.js";
import {EncodedEvents, eventOf} from "./encoding.js";
import {badArgument} from "./error.js";
import {pauseAfter} from "./members.js";
import {Renewals} from "./renewals.js";
import {Span} from "./span.js";

const kRenewForMs = 600_000;
const kDelayMs = 1_000;
// An event that fails stays away for twice as long each time, up to this.
const kDelayMaxMs = 60_000;
// How long to try to give events back. If that fails, they come again when the lease expires.
const kGiveBackMs = 4_000;
// A claim that is cut off may have been granted, and then nobody gives its events back. So a worker that stops lets its
// claim end, and this is how long that takes.
const kClaimWaitMs = 1_000;
// It cuts the claim off all the same if no broker responds.
const kStopGraceMs = 3 * kClaimWaitMs;

/**
 * @typedef {import("./claims.js").Claim} Claim
 * @typedef {import("./claims.js").Terms} Terms
 * @typedef {import("./weir.js").WeirEvent} WeirEvent
 * @typedef {import("./weir.js").Transaction} PromisedTransaction
 * @typedef {(terms: Terms, options: import("./weir.js").CallOptions & {wait?: number}) => Promise<Claim | null>} Take
 *
 * @typedef {object} Slot One of the `concurrency` loops.
 * @property {Terms} terms
 * @property {Claim | null} next what the last commit has claimed
 * @property {boolean} mayHoldLease whether a commit that failed may have claimed events all the same
 */

/**
 * Collects what a handler publishes.
 * @implements {PromisedTransaction}
 */
class Transaction {
  #events = new EncodedEvents();
  /** @type {[string, import("./weir.js").Expectation][]} */
  #expect = [];
  #isOver = false;
  #renewals;

  /** @param {Renewals} renewals */
  constructor(renewals) {
    this.#renewals = renewals;
  }

  get signal() {
    return this.#renewals.signal;
  }

  /** @param {string} topic @param {unknown} data @param {import("./weir.js").EventOptions} about */
  publish(topic, data, about = {}) {
    this.#checkOpen();
    this.#events.add(eventOf(checkCall("tx.publish", arguments), data, about), topic);
  }

  /** @param {string} topic @param {import("./weir.js").Expectation} next */
  expect(topic, next) {
    this.#checkOpen();
    checkCall("tx.expect", arguments);
    this.#expect.push([topic, typeof next === "object" ? {...next} : next]);
  }

  end() {
    this.#isOver = true;
    return {events: this.#events, expect: this.#expect};
  }

  #checkOpen() {
    if (this.#isOver) throw badArgument("the handler is done and its batch sent: await everything before it returns");
  }
}

/** Whether a worker claims again after this error. 429: too many leases or waiting events, which passes. */
const isTransient = (/** @type {any} */ {safeToRetry, status}) => safeToRetry || status === 429;

export class Worker {
  #take;
  #identity;
  #topics;
  #handler;
  #options;
  /** It has reported that the group has more topics, and waits to be replaced. */
  #isOutdated = false;
  /** Ends with the caller's signal, or when a loop has failed. */
  #running;
  /** Cuts off the claims of a worker that stops. */
  #grace = new Span(Infinity, undefined);

  /**
   * @param {Take} take
   * @param {import("./identity.js").Identity} identity
   * @param {import("./weir.js").Handler} handler
   * @param {import("./weir.js").RunOptions} options
   * @param {string[] | undefined} topics
   */
  constructor(take, identity, handler, options, topics) {
    const {max = kClaimEvents, concurrency = 1, renewFor = kRenewForMs, delay = kDelayMs, signal, onError} = options;
    this.#take = take;
    this.#topics = topics;
    this.#identity = identity;
    this.#handler = handler;
    const {maxBytes, lease} = options;
    this.#options = {max, maxBytes, concurrency, lease: lease || kLeaseMs, renewFor, delay, signal, onError};
    this.#running = new Span(Infinity, signal);
  }

  /** Settles when every loop has ended, with the first error that one could not go on after. */
  async run() {
    /** @type {unknown[]} */
    const errors = [];
    const fail = (/** @type {unknown} */ error) => {
      errors.push(error);
      this.#running.abort();
    };
    this.#running.onEnd(() => this.#grace.restart(kStopGraceMs));
    await Promise.all(Array.from({length: this.#options.concurrency}, () => this.#loop().catch(fail)));
    this.#running.close();
    this.#grace.close();
    if (errors.length > 0) throw errors[0];
  }

  /** As the caller's signal does. */
  stop() {
    this.#running.abort();
  }

  async #loop() {
    const {max, maxBytes, lease} = this.#options;
    const running = this.#running;
    const onGap = (/** @type {unknown} */ error) => this.#report(error, []);
    const [topics, identity] = [this.#topics, this.#identity];
    const terms = {topics, max, maxBytes, lease, onGap, id: new ClaimId(), identity, prefersSocket: true};
    /** @type {Slot} */
    const slot = {terms, next: null, mayHoldLease: false};
    let failures = 0;
    while (!running.isOver) {
      try {
        if (slot.next === null) {
          slot.next = await this.#take(slot.terms, {wait: kClaimWaitMs, signal: this.#grace.signal});
          slot.mayHoldLease = this.#isOutdated = false;
          if (slot.next === null) failures = 0;
          continue;
        }
        if (await this.#work(slot, slot.next)) {
          failures = 0;
          continue;
        }
      } catch (error) {
        if (running.isOver) break;
        if (!isTransient(error)) throw error;
        const isOutdated = /** @type {any} */ (error).code === "more-topics";
        if (!isOutdated || !this.#isOutdated) this.#report(error, []);
        this.#isOutdated ||= isOutdated;
      }
      await running.pause(pauseAfter(failures++));
    }
    // If this fails, the lease expires.
    if (slot.mayHoldLease) slot.next = await this.#take(slot.terms, {deadline: kGiveBackMs}).catch(() => null);
    if (slot.next) await this.#giveBack(slot.next, {count: false});
  }

  /**
   * Returns whether the events of the claim are finished.
   * @param {Slot} slot
   * @param {Claim} claim
   */
  async #work(slot, claim) {
    slot.next = null;
    const renewals = new Renewals(claim, slot.terms.id.leasedAt, this.#options);
    try {
      if (renewals.isLate && !(await this.#confirm(claim, renewals))) return false;
      renewals.start();
      const results = await this.#handle(claim, renewals);
      return results !== null && await this.#commit(slot, claim, results);
    } finally {
      renewals.stop();
    }
  }

  /**
   * Returns whether a claim that was long on its way still has its lease. If not, another worker may be past its
   * events, and to handle them now would break their order.
   * @param {Claim} claim
   * @param {Renewals} renewals
   */
  async #confirm(claim, renewals) {
    try {
      await renewals.renew({signal: this.#grace.signal});
    } catch (error) {
      if (!this.#running.isOver) this.#report(error, claim.events);
      await this.#giveBack(claim, {count: false});
      return false;
    }
    return true;
  }

  /**
   * Returns what the handler has published, or null if it has failed.
   * @param {Claim} claim
   * @param {Renewals} renewals
   */
  async #handle(claim, renewals) {
    const handler = this.#handler;
    const tx = new Transaction(renewals);
    try {
      if (claim.events.length > 0) await handler(claim.events, tx);
      // A handler that saw the signal may have returned half-way, while the broker would still accept the commit.
      renewals.throwIfSignalled();
      return tx.end();
    } catch (error) {
      tx.end();
      await (this.#options.signal?.aborted ? this.#interrupted(claim, error) : this.#failed(claim, error));
      return null;
    }
  }

  /** @param {Slot} slot @param {Claim} claim @param {ReturnType<Transaction["end"]>} results */
  async #commit(slot, claim, {events, expect}) {
    const terms = this.#running.isOver ? undefined : slot.terms;
    try {
      slot.next = (await claim.commitEncoded(events, terms, {expect, hasOwnTraces: true})).next ?? null;
      return true;
    } catch (error) {
      slot.mayHoldLease = !!terms && ["lease-lost", "outcome-unknown"].includes(/** @type {any} */ (error)?.code);
      await this.#failed(claim, error);
      return false;
    }
  }

  /**
   * A handler that throws during a shutdown says nothing about its events: libraries turn an abort into any error.
   * @param {Claim} claim
   * @param {any} error
   */
  async #interrupted(claim, error) {
    const isAbort = error?.name === "AbortError" || [error, error?.cause].includes(this.#options.signal?.reason);
    if (!isAbort) this.#report(error, claim.events);
    await this.#giveBack(claim, {count: false});
  }

  /** @param {Claim} claim @param {any} error of the handler or of the commit */
  async #failed(claim, error) {
    const {delay} = this.#options;
    const {events, deliveries} = claim;
    this.#report(error, events);
    // Of several events only one may be at fault. They come again at once, each alone.
    const wait = events.length > 1 ? 0 : Math.min(delay * 2 ** deliveries, Math.max(delay, kDelayMaxMs));
    // If the outcome of the commit is unknown: either it was stored, or it is refused after this.
    await this.#giveBack(claim, {delay: wait, reason: error ?? String(error)});
  }

  /** @param {Claim} claim @param {import("./weir.js").NackOptions} options */
  async #giveBack(claim, options) {
    try {
      await claim.nack({...options, deadline: kGiveBackMs});
    } catch (error) {
      if (/** @type {any} */ (error)?.code !== "lease-lost") this.#report(error, claim.events);
    }
  }

  /**
   * Never rejects: a broken logger must not stop the worker, or hide the error.
   * @param {unknown} error
   * @param {WeirEvent[]} events
   */
  async #report(error, events) {
    const {onError = () => console.error(error)} = this.#options;
    try {
      await onError(error, events);
    } catch (failure) {
      console.error("onError threw", failure, "when it was called with", error);
    }
  }
}

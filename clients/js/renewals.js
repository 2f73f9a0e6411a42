// Keeps the lease of a claim while its handler works, and tells the handler when the lease can no longer be counted on.

import {WeirError} from "./error.js";

// A lease is renewed when a third of it has passed, so that one renewal may fail.
const kRenewals = 3;

/** Most handlers end before the first renewal and never ask for the signal. They cost one timer. */
export class Renewals {
  #claim;
  #lease;
  #every;
  /** The lease, or its last renewal, began no earlier than this. All times are by performance.now(). */
  #leasedAt;
  /** No renewal begins after this. */
  #end;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #renewalTimer;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #expiryTimer;
  /** @type {AbortController | undefined} */
  #inFlight;
  /** @type {AbortController | undefined} */
  #forHandler;
  /** @type {unknown} */
  #loss;
  #isStopped = false;

  /**
   * @param {import("./claims.js").Claim} claim
   * @param {number} leasedAt
   * @param {{lease: number, renewFor: number}} options
   */
  constructor(claim, leasedAt, {lease, renewFor}) {
    this.#claim = claim;
    this.#lease = lease;
    this.#every = lease / kRenewals;
    this.#leasedAt = leasedAt;
    this.#end = performance.now() + renewFor;
  }

  /** Whether the first renewal is due already. */
  get isLate() {
    return performance.now() > this.#leasedAt + this.#every;
  }

  /** Aborts when a broker says that the lease has ended, or when it may have ended because no renewal succeeded. */
  get signal() {
    if (!this.#forHandler) {
      this.#forHandler = new AbortController();
      if (this.#loss) this.#forHandler.abort(this.#loss);
      else this.#watchExpiry();
    }
    return this.#forHandler.signal;
  }

  throwIfSignalled() {
    this.#forHandler?.signal.throwIfAborted();
  }

  start() {
    this.#renewAfter(this.#leasedAt);
  }

  stop() {
    this.#isStopped = true;
    clearTimeout(this.#renewalTimer);
    clearTimeout(this.#expiryTimer);
    this.#inFlight?.abort();
  }

  /** @param {import("./weir.js").CallOptions} options */
  async renew(options) {
    const began = performance.now();
    await this.#claim.renew(this.#lease, options);
    this.#leasedAt = began;
  }

  /** @param {number} last when the last renewal began; one that failed may have taken all the time until the next */
  #renewAfter(last) {
    const at = last + this.#every;
    if (this.#isStopped || at >= this.#end) return;
    this.#renewalTimer = setTimeout(() => this.#renewNow(), Math.max(0, Math.ceil(at - performance.now())));
  }

  async #renewNow() {
    const began = performance.now();
    this.#inFlight ??= new AbortController();
    try {
      await this.renew({signal: this.#inFlight.signal, deadline: this.#every});
    } catch (error) {
      if (/** @type {any} */ (error)?.code === "lease-lost") return this.#lose(error);
    }
    this.#renewAfter(began);
  }

  #watchExpiry() {
    if (this.#isStopped) return;
    const left = this.#leasedAt + this.#lease - performance.now();
    if (left > 0) this.#expiryTimer = setTimeout(() => this.#watchExpiry(), Math.ceil(left));
    else this.#lose(new WeirError("lease-lost", `lease ${this.#claim.lease} was not renewed in time`));
  }

  /** @param {unknown} error */
  #lose(error) {
    this.#loss = error;
    this.#forHandler?.abort(error);
    this.stop();
  }
}

// How much a shared request of publishes may carry. A request of any size may pass a rate limit whole, and a slow
// link shows nothing of an upload. So requests begin small, and grow while they succeed quickly.

const kEventsFirst = 32;
const kEventsMax = 4_096;
// In characters. A link of 100 kbit/s carries the first in little over a second.
const kSizeFirst = 16 * 1_024;
const kSizeMax = 256 * 1_024;
const kGrowth = 4;
// After this long without a request, what was learned about link and rate is out of date.
const kIdleMs = 1_000;

export class Pace {
  #targetMs;
  #burst = kEventsMax;
  /** The request that succeeded last, and when, by performance.now(). */
  #last = {calls: 0, events: 0, at: -Infinity};
  #isLimited = false;
  events = kEventsFirst;
  size = kSizeFirst;

  /** @param {number} answerTimeout of which a request should take at most half */
  constructor(answerTimeout) {
    this.#targetMs = answerTimeout / 2;
  }

  /** The queue has been empty. */
  resume() {
    if (performance.now() - this.#last.at < kIdleMs) return;
    this.events = Math.min(this.events, kEventsFirst);
    this.size = kSizeFirst;
  }

  /** @param {{calls: number, events: number, size: number}} request @param {number} ms how long it took */
  succeeded({calls, events, size}, ms) {
    const factor = Math.min(kGrowth, this.#targetMs / Math.max(ms, 1));
    const fitting = Math.min(Math.max(size * factor, kSizeFirst), kSizeMax);
    this.size = factor < 1 ? fitting : Math.max(this.size, fitting);
    if (!this.#isLimited) this.events = Math.min(Math.max(this.events, events * kGrowth), this.#burst);
    this.#isLimited = false;
    this.#last = {calls, events, at: performance.now()};
  }

  /**
   * Limits requests to a second's worth: the wait shows how long the last one took to pay for. Returns whether that
   * debt is of the client's own making, because it merged calls.
   * @param {number} wait that the broker asks for
   */
  rateLimited(wait) {
    if (this.#isLimited) return false;
    this.#isLimited = true;
    const perSecond = this.#last.events * 1_000 / (performance.now() + wait - this.#last.at);
    this.events = Math.min(Math.max(Math.floor(perSecond), 1), this.events);
    // No rate is lower than one event a second.
    return this.#last.calls > 1 && wait <= this.#last.events * 1_000;
  }

  /** A request has run out of time, maybe because the link has become slow. */
  failed() {
    this.size = kSizeFirst;
  }

  /** @param {number} burst the most events that the token may send in one request */
  cap(burst) {
    this.#burst = Math.max(burst, 1);
    this.events = Math.min(this.events, this.#burst);
  }
}

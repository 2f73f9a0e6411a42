// Lets a bounded number of calls through at a time, in the order in which they came.

import {Span} from "./span.js";

export class Gate {
  #free;
  /** @type {Set<() => void>} */
  #waiting = new Set();

  /** @param {number} permits */
  constructor(permits) {
    this.#free = permits;
  }

  /** Whether somebody waits for a permit. */
  get isWanted() {
    return this.#waiting.size > 0;
  }

  /**
   * Waits for a permit. Returns false if the time is up or the signal aborts first. Whoever got one must leave().
   * @param {() => number} timeLeft milliseconds; asked again when they have passed
   * @param {AbortSignal | undefined} signal
   */
  async enter(timeLeft, signal) {
    if (this.#free > 0) {
      this.#free--;
      return true;
    }
    /** @type {() => void} */
    let admit = () => {};
    const admitted = new Promise((resolve) => admit = () => resolve(undefined));
    this.#waiting.add(admit);
    while (this.#waiting.has(admit) && timeLeft() > 0 && !signal?.aborted) {
      const span = new Span(timeLeft(), signal);
      await span.race(admitted).catch(() => {});
      span.close();
    }
    return !this.#waiting.delete(admit);
  }

  /** Lets everybody through from now on. */
  open() {
    while (this.isWanted) this.leave();
    this.#free = Infinity;
  }

  leave() {
    const [next] = this.#waiting;
    if (!next) {
      this.#free++;
      return;
    }
    this.#waiting.delete(next);
    next();
  }
}

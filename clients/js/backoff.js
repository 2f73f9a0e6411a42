// When each member may be tried again. A call has a backoff of its own, and a client's subscriptions share one.

import {pauseAfter} from "./members.js";

/** @typedef {import("./members.js").Member} Member */

export class Backoff {
  /**
   * Until when a member is spared, by performance.now().
   * @type {Map<Member, number>}
   */
  #spared = new Map();
  /** @type {Set<() => void>} */
  #waiting = new Set();
  #onFailure;
  /** How many tries in a row have failed. */
  failures = 0;

  constructor(onFailure = () => {}) {
    this.#onFailure = onFailure;
  }

  /**
   * Tries that fail together count once.
   * @param {Member} member
   * @param {number} least the pause that a server has asked for
   */
  add(member, least) {
    const pause = this.pauseOf(member) || pauseAfter(this.failures++);
    this.#spared.set(member, performance.now() + Math.max(least, pause));
    this.#onFailure();
  }

  /** A broker has responded, if only with a refusal. */
  noteResponse() {
    this.failures = 0;
    this.#onFailure();
  }

  /** @param {Member} member */
  pauseOf(member) {
    return Math.max(0, (this.#spared.get(member) ?? 0) - performance.now());
  }

  /**
   * Returns early, without an error, after reset() or when the span ends.
   * @param {number} ms
   * @param {import("./span.js").Span} span
   */
  async pause(ms, span) {
    let wake = () => {};
    const woken = new Promise((resolve) => this.#waiting.add(wake = () => resolve(undefined)));
    await span.pause(ms, woken);
    this.#waiting.delete(wake);
  }

  reset() {
    this.failures = 0;
    this.#spared.clear();
    for (const wake of this.#waiting) wake();
  }
}

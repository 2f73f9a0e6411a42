// Calls for one key take effect in their order. The publish queue keeps that of its own calls; this adds the calls that
// go around it: those of holds, and removals.

import {Span} from "./span.js";

/**
 * @typedef {object} Turn
 * @property {Promise<unknown>} over settles with its call and all earlier ones of its keys, and never rejects
 * @property {boolean} isLast No later call has one of its keys.
 */

export class KeyOrder {
  /**
   * The latest call of each key that has one in progress, by nameOfKey().
   * @type {Map<string, Turn>}
   */
  #turns = new Map();

  get isEmpty() {
    return this.#turns.size === 0;
  }

  /**
   * What a call for these keys that is made now must wait for.
   * @param {string[]} names
   */
  earlier(names) {
    return names.flatMap((name) => {
      const turn = this.#turns.get(name);
      if (turn) turn.isLast = false;
      return turn ? [turn.over] : [];
    });
  }

  /**
   * Makes a call after the earlier ones of its keys, and before later ones.
   * @template T
   * @param {string[]} names
   * @param {Promise<unknown>[]} queued the publishes that it follows
   * @param {AbortSignal | undefined} signal ends the wait
   * @param {() => Promise<T>} call
   */
  run(names, queued, signal, call) {
    const earlier = Promise.all([...this.earlier(names), ...queued]);
    const span = new Span(Infinity, signal);
    const result = span.race(earlier).finally(() => span.close()).then(call);
    /** @type {Turn} */
    const turn = {isLast: true, over: Promise.allSettled([earlier, result]).then(() => {
      for (const name of names) if (this.#turns.get(name) === turn) this.#turns.delete(name);
    })};
    for (const name of names) this.#turns.set(name, turn);
    return {turn, result};
  }
}

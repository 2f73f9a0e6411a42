// A stretch of time that ends by itself, or with the caller's signal.

// Timers cannot be longer; 24 days are as good as forever.
export const kTimerMax = 2 ** 31 - 1;

/**
 * For each signal, its only listener and the callbacks behind it. Node warns of a leak at the eleventh listener.
 * @type {WeakMap<AbortSignal, {listener: () => void, callbacks: Set<() => void>}>}
 */
const kWatched = new WeakMap();

/**
 * Calls back when the signal aborts, or at once if it has. Returns the function that cancels this.
 * @param {AbortSignal | undefined} signal
 * @param {() => void} callback
 */
export function onAbort(signal, callback) {
  if (signal?.aborted) callback();
  if (!signal || signal.aborted) return () => {};
  const callbacks = kWatched.get(signal)?.callbacks ?? new Set();
  const listener = kWatched.get(signal)?.listener ?? (() => callbacks.forEach((each) => each()));
  if (callbacks.size === 0) {
    kWatched.set(signal, {listener, callbacks});
    signal.addEventListener("abort", listener);
  }
  callbacks.add(callback);
  return () => {
    if (callbacks.delete(callback) && callbacks.size === 0) signal.removeEventListener("abort", listener);
  };
}

/** Why a span has ended that was not touched for too long. */
export class Silence extends Error {}

export class Span {
  /**
   * Made only for those who ask for a signal, which is expensive.
   * @type {AbortController | undefined}
   */
  #controller;
  /** @type {Set<() => void>} */
  #callbacks = new Set();
  #unwatch;
  #end;
  #silence;
  #touchedAt;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer;
  isOver = false;
  /**
   * Why it is over.
   * @type {unknown}
   */
  reason;

  /**
   * @param {number} ms
   * @param {AbortSignal | undefined} outer
   * @param {number} silence It ends earlier after this long without touch().
   */
  constructor(ms, outer, silence = Infinity) {
    this.#touchedAt = performance.now();
    this.#end = this.#touchedAt + ms;
    this.#silence = silence;
    this.#unwatch = onAbort(outer, () => this.#finish(outer?.reason));
    if (silence < ms) this.#watchSilence(silence);
    else this.restart(ms);
  }

  get signal() {
    this.#controller ??= new AbortController();
    if (this.isOver) this.#controller.abort(this.reason);
    return this.#controller.signal;
  }
  /** Milliseconds until the end that the constructor was given. */
  get left() {
    return this.#end - performance.now();
  }

  /**
   * Lets the span end after `ms` from here.
   * @param {number} ms
   */
  restart(ms) {
    this.hold();
    const expire = () => this.#finish(new Error(`not done within ${Math.ceil(ms)} ms`));
    if (ms <= kTimerMax) this.#timer = setTimeout(expire, ms);
  }

  /** Notes progress. */
  touch() {
    this.#touchedAt = performance.now();
  }

  /** Stops the clock; only the caller's signal can end the span. */
  hold() {
    clearTimeout(this.#timer);
  }

  /** Must be called: a signal that many calls share would keep them all otherwise. */
  close() {
    this.hold();
    this.#unwatch();
  }

  /** Ends what was started with the signal. */
  abort() {
    this.close();
    this.#finish(undefined);
  }

  /**
   * Calls back when the span ends, or at once if it has. Returns the function that cancels this.
   * @param {() => void} callback
   */
  onEnd(callback) {
    if (this.isOver) callback();
    else this.#callbacks.add(callback);
    return () => void this.#callbacks.delete(callback);
  }

  /**
   * Settles like `promise`, or rejects when the span ends.
   * @template T
   * @param {Promise<T>} promise
   * @returns {Promise<T>}
   */
  race(promise) {
    return new Promise((resolve, reject) => {
      const unwatch = this.onEnd(() => reject(this.reason));
      promise.then(resolve, reject).then(unwatch);
    });
  }

  /**
   * Returns early, without an error, when the span ends.
   * @param {number} ms
   * @param {Promise<unknown>} [woken] ends it early, too
   */
  async pause(ms, woken) {
    /** @type {ReturnType<typeof setTimeout> | undefined} */
    let timer;
    const pause = new Promise((resolve) => {
      timer = setTimeout(resolve, Math.min(ms, kTimerMax));
      woken?.then(resolve);
    });
    await this.race(pause).catch(() => {});
    clearTimeout(timer);
  }

  /** @param {number} ms */
  #watchSilence(ms) {
    const seen = this.#touchedAt;
    if (ms > kTimerMax) return;
    this.#timer = setTimeout(() => {
      if (this.#touchedAt === seen) return this.#finish(new Silence(`nothing came within ${this.#silence} ms`));
      const next = Math.max(0, Math.ceil(this.#touchedAt + this.#silence - performance.now()));
      if (next < this.left) this.#watchSilence(next);
      else this.restart(Math.max(0, this.left));
    }, ms);
  }

  /** @param {unknown} reason */
  #finish(reason) {
    if (this.isOver) return;
    this.isOver = true;
    this.reason = reason;
    this.#controller?.abort(reason);
    for (const callback of this.#callbacks) callback();
  }
}

/**
 * Returns early, without an error, when the signal ends it.
 * @param {number} ms
 * @param {AbortSignal | undefined} signal
 */
export async function pause(ms, signal) {
  const span = new Span(Infinity, signal);
  await span.pause(ms);
  span.close();
}

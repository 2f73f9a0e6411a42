// One subscription over HTTP: the lines of a response, read only when the caller wants more.

import {kTimerMax} from "./span.js";

/** @typedef {import("./connection.js").Stream} Stream */

/** @implements {Stream} */
export class Lines {
  #span;
  #reader;
  #silence;
  #decoder = new TextDecoder();
  #rest = "";
  /**
   * Since when a read waits for bytes, by performance.now(). The reader's own pauses are no silence.
   * @type {number | undefined}
   */
  #waitingSince;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer;
  #isSilent = false;
  #hasDelivered = false;
  #mustHandOver = false;
  isHandedOver = false;
  /** @type {unknown} */
  error;
  /** @type {Stream["onHealth"]} */
  onHealth = () => {};

  /** @param {import("./requests.js").Exchange} exchange @param {number} silenceTimeout */
  constructor({response, span, token}, silenceTimeout) {
    this.token = token;
    this.#span = span;
    this.#silence = silenceTimeout;
    this.#reader = /** @type {ReadableStream<Uint8Array>} */ (response.body).getReader();
    span.hold();
    span.onEnd(() => clearTimeout(this.#timer));
  }

  async next() {
    const lines = await this.nextLines();
    if (lines === null) return null;
    const messages = [];
    try {
      for (const line of lines) if (line !== "") messages.push(JSON.parse(line));
    } catch (error) {
      // A proxy may end a stream with a page of its own.
      this.#fail(error);
    }
    return messages;
  }

  /** The next complete lines, or null at the end. What was cut is left out: it comes again. */
  async nextLines() {
    if (this.#span.isOver) return null;
    this.#waitingSince = performance.now();
    this.#timer ??= this.#checkIn(this.#silence / 2);
    try {
      const {done, value} = await this.#reader.read();
      if (done) return null;
      if (this.#isSilent) this.#setSilent(false);
      const lines = this.#decoder.decode(value, {stream: true}).split("\n");
      lines[0] = this.#rest + lines[0];
      this.#rest = lines.pop() ?? "";
      this.#hasDelivered ||= lines.length > 0;
      if (this.#mustHandOver && lines.length > 0) this.#handOverNow();
      return lines;
    } catch (error) {
      this.#fail(error);
      return null;
    } finally {
      this.#waitingSince = undefined;
    }
  }

  /** Ends the stream between two messages, so that even on a slow link each stream makes progress. */
  handOver() {
    this.#mustHandOver = true;
    if (this.#waitingSince === undefined || (this.#hasDelivered && this.#rest === "")) this.#handOverNow();
  }

  close() {
    this.#span.abort();
  }

  #handOverNow() {
    this.isHandedOver ||= !this.#span.isOver;
    this.close();
  }

  /** @param {unknown} error */
  #fail(error) {
    this.error ??= error;
    this.close();
  }

  /** @param {number} ms */
  #checkIn(ms) {
    return setTimeout(() => this.#checkSilence(), Math.min(Math.ceil(ms), kTimerMax));
  }

  #checkSilence() {
    this.#timer = undefined;
    if (this.#waitingSince === undefined) return;
    const left = this.#waitingSince + this.#silence - performance.now();
    if (left <= 0) return this.#fail(new Error(`nothing came within ${this.#silence} ms`));
    const untilStale = left - this.#silence / 2;
    if (untilStale <= 0) this.#setSilent(true);
    this.#timer = this.#checkIn(untilStale > 0 ? untilStale : left);
  }

  /** @param {boolean} isSilent */
  #setSilent(isSilent) {
    this.#isSilent = isSilent;
    this.onHealth(isSilent ? "stale" : "live");
  }
}

// A browser opens six HTTP/1.1 connections to a host. If it has more subscriptions without a WebSocket, they take turns
// on four, and two are left for publishes and reads.

import {Gate} from "./gate.js";
import {kIsBrowser} from "./runtime.js";

const kBrowserStreams = 4;
// How long a stream stays open while other subscriptions wait. Each turn costs a connection and a request.
const kTurnMs = 1_000;

/** @typedef {import("./lines.js").Lines} Lines */

/**
 * Whether the page has reached this origin by HTTP/2 or later. For another origin than its own, the browser tells only
 * with `Timing-Allow-Origin`.
 * @param {string} origin
 */
function isMultiplexed(origin) {
  const entries = /** @type {PerformanceResourceTiming[]} */ (performance.getEntriesByType("resource"));
  return entries.some(({name, nextHopProtocol}) => name.startsWith(`${origin}/`) && /^h[23]/.test(nextHopProtocol));
}

export class Turns {
  #isLimited;
  /** The limit is the default, which holds only for HTTP/1.1. */
  #isGuess;
  #members;
  #gate;
  /** @type {Set<Lines>} */
  #streams = new Set();

  /** @param {{httpStreams?: number}} options @param {import("./members.js").Members} members */
  constructor({httpStreams}, members) {
    const permits = Math.floor(httpStreams ?? (kIsBrowser ? kBrowserStreams : Infinity));
    this.#gate = new Gate(permits);
    this.#isLimited = permits < Infinity;
    this.#isGuess = httpStreams === undefined;
    this.#members = members;
  }

  /**
   * Waits until a stream may be opened. The caller passes that to `begin`, and in any case calls `end` once.
   * @param {AbortSignal | undefined} signal
   */
  async take(signal) {
    if (!(await this.#gate.enter(() => Infinity, signal))) throw signal?.reason;
    /** @type {Lines} */
    let own;
    /** @type {ReturnType<typeof setTimeout> | undefined} */
    let timer;
    const endLater = () => {
      if (this.#isLimited) timer = setTimeout(() => (this.#isWanted() ? own.handOver() : endLater()), kTurnMs);
    };
    return {
      begin: (/** @type {Lines} */ stream) => {
        this.#streams.add(own = stream);
        endLater();
      },
      end: () => {
        clearTimeout(timer);
        this.#streams.delete(own);
        this.#gate.leave();
      },
    };
  }

  /** Lets every subscription over HTTP ask for a new stream. */
  endAll() {
    for (const stream of [...this.#streams]) stream.handOver();
  }

  /** Whether another subscription needs a turn. The protocol is known only after the first responses. */
  #isWanted() {
    if (this.#gate.isWanted && this.#isGuess && isMultiplexed(this.#members.current.origin)) {
      this.#gate.open();
      this.#isLimited = false;
    }
    return this.#gate.isWanted;
  }
}

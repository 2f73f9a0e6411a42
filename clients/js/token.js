// Where a client's tokens come from: a string, a callback or a file. One load runs at a time, because a refresh token
// may work only once. Each runs in the asynchronous context of whoever needs the token. No error quotes a token.

import {badArgument} from "./error.js";

// A load that has not ended after this time has failed, and the next may begin.
const kLoadMs = 30_000;

/**
 * @typedef {{endsAt: number, admit: () => void}} Turn The right to load, which ends by performance.now().
 * @typedef {{rejected: string, successor?: unknown, failure?: {cause: unknown}}} Renewal a load after a 401
 */

/** @param {unknown} token */
export function checkedToken(token) {
  if (token === undefined || token === null) return "";
  if (typeof token !== "string") throw badArgument("the token must be a string, or a function that returns one");
  // fetch() would quote it in an error.
  if (!/^[\x21-\x7e]*$/.test(token.trim())) throw badArgument("the token has characters that none has");
  return token.trim();
}

/** @param {string | URL} path @returns {Promise<string>} */
export async function readToken(path) {
  // Not a literal, so that bundlers for browsers leave it alone.
  const module = "node:fs/promises";
  const {readFile} = await import(/* webpackIgnore: true */ /* @vite-ignore */ module);
  const token = await readFile(path, "utf8").catch((/** @type {{code?: string}} */ error) => {
    const isToken = /^\s*(Bearer )?(weir_|eyJ)\S{32}/.test(String(path));
    throw isToken ? new Error(`${error.code}: tokenFile must name a file, not be the token`) : error;
  });
  if (token.trim() === "") throw new Error(`${path} is empty`);
  return token;
}

/** @param {unknown} loaded @param {string} token */
const isSame = (loaded, token) => (typeof loaded === "string" ? loaded.trim() : loaded ?? "") === token;

export class TokenSource {
  #callback;
  /**
   * The first may load, and the others wait. Each belongs to a caller that still has time.
   * @type {Set<Turn>}
   */
  #turns = new Set();
  /**
   * The latest that has ended.
   * @type {Renewal | undefined}
   */
  renewal;

  /** @param {import("./weir.js").TokenCallback} callback */
  constructor(callback) {
    this.#callback = callback;
  }

  /**
   * Waits for the loads of earlier callers. Returns nothing if the span ends first. Whoever got a turn must end() it.
   * @param {import("./span.js").Span} span
   */
  async takeTurn(span) {
    /** @type {Turn} */
    const turn = {endsAt: performance.now() + kLoadMs, admit: () => {}};
    const admitted = new Promise((resolve) => turn.admit = () => resolve(undefined));
    this.#turns.add(turn);
    while (!span.isOver && this.#turns.has(turn)) {
      const [first] = this.#turns;
      if (first === turn) return turn;
      // Those who wait watch the time: in workerd, a timer of the first would vanish with its request.
      const left = first.endsAt - performance.now();
      if (left > 0) await span.pause(Math.ceil(left), admitted);
      else this.end(first);
    }
    this.end(turn);
    return undefined;
  }

  /** @param {Turn} turn */
  end(turn) {
    const [first] = this.#turns;
    this.#turns.delete(turn);
    const [next] = this.#turns;
    if (first !== turn || !next) return;
    next.endsAt = performance.now() + kLoadMs;
    next.admit();
  }

  /** @param {{expiring: boolean}} why */
  async load({expiring}) {
    return this.#callback({rejected: false, expiring});
  }

  /**
   * Loads the successor of a rejected token. Callers with the same token share a renewal, but never its new token: the
   * callback may have signed in somebody else. They ask for their own, which a callback that caches now has.
   * @param {string} rejected
   * @param {Renewal | undefined} known the latest renewal when the caller last loaded
   */
  async replace(rejected, known) {
    if (this.renewal !== known) {
      const shared = this.renewal?.rejected === rejected ? this.renewal : undefined;
      if (shared?.failure) throw shared.failure.cause;
      const token = await this.load({expiring: false});
      if (!isSame(token, rejected) || (shared && isSame(shared.successor, rejected))) return token;
    }
    try {
      const successor = await this.#callback({rejected: true, expiring: false});
      this.renewal = {rejected, successor};
      return successor;
    } catch (cause) {
      this.renewal = {rejected, failure: {cause}};
      throw cause;
    }
  }
}

// The brokers that a client may talk to, and which of them to ask next. No sockets.

import {badArgument} from "./error.js";

// More members than a cluster can have. What an answer lists beyond this is ignored.
const kMembersMax = 64;
const kPauseMin = 50;

/**
 * The pause after the given number of failures in a row. Spread, so that clients which failed together do not come back
 * together.
 * @param {number} failures
 * @param {number} longest
 */
export function pauseAfter(failures, longest = 2_000) {
  return Math.min(kPauseMin * 2 ** failures, longest) * (0.5 + Math.random() / 2);
}

/**
 * Returns the origin of `HOST:PORT`, `http://HOST` or `https://HOST`, and nothing for other text.
 * @param {unknown} server
 */
function originOf(server) {
  const text = String(server).trim();
  const isAddress = !text.includes("://");
  if (isAddress && !/:\d+$/.test(text)) return undefined;
  try {
    const url = new URL(isAddress ? `http://${text}` : text);
    const isBare = url.pathname === "/" && !url.search && !url.hash && !url.username && !url.password;
    return isBare && /^https?:$/.test(url.protocol) ? url.origin : undefined;
  } catch {
    return undefined;
  }
}

/** @param {string} server */
function givenOrigin(server) {
  const origin = originOf(server);
  if (origin) return origin;
  // What stands before an @ may be a password.
  const shown = String(server).replace(/^.*@/s, "…@");
  throw badArgument(`'${shown}' is no server: write HOST:PORT, http://HOST or https://HOST, without a path`);
}

/** One broker. */
export class Member {
  /**
   * Settled when it has answered since it last failed.
   * @type {Promise<void> | undefined}
   */
  heard;
  /** When to ask it again who is in the cluster, by performance.now(). */
  staleAt = 0;

  /** @param {string} origin */
  constructor(origin) {
    this.origin = origin;
    const {protocol, host, hostname, port} = new URL(origin);
    this.scheme = protocol.slice(0, -1);
    this.host = host;
    /** Without the brackets of an IPv6 address. */
    this.hostname = hostname.replace(/[[\]]/g, "");
    this.port = port;
  }
}

export class Members {
  #given;
  #all;
  #current = 0;

  /** @param {string | string[]} servers */
  constructor(servers) {
    const names = (Array.isArray(servers) ? servers : String(servers ?? "").split(/[\s,]+/)).filter(Boolean);
    if (names.length === 0) throw badArgument("no server named: connect({servers: [\"localhost:7400\"]})");
    this.#given = [...new Set(names.map(givenOrigin))].map((origin) => new Member(origin));
    this.#all = this.#given;
  }

  /**
   * Replaces the members learned before. Whoever names a server by https wants neither tokens nor events to travel in
   * plain text, so members without it are left out then.
   * @param {unknown[]} addresses
   */
  learn(addresses) {
    const here = this.#all[this.#current];
    const isPrivate = this.#given.some(({origin}) => origin.startsWith("https:"));
    const origins = new Set(this.#given.map(({origin}) => origin));
    for (const origin of addresses.map(originOf)) {
      const isFit = origin !== undefined && (!isPrivate || origin.startsWith("https:"));
      if (isFit && origins.size < kMembersMax) origins.add(origin);
    }
    this.#all = [...origins].map((origin) => this.find(origin) ?? new Member(origin));
    this.#current = Math.max(0, this.#all.indexOf(here));
  }

  /**
   * The member at this address. Nobody else is ever asked, whatever an answer says.
   * @param {unknown} address
   */
  find(address) {
    const origin = originOf(address);
    return this.#all.find((member) => member.origin === origin);
  }

  /**
   * Makes it the one that is asked first.
   * @param {Member} member
   */
  prefer(member) {
    this.#current = Math.max(0, this.#all.indexOf(member));
  }

  /** Lets the next request ask again who is in the cluster: a broker does not say it to a rejected token. */
  hearAgain() {
    for (const member of this.#all) member.staleAt = 0;
  }

  /**
   * Lets others be asked before it.
   * @param {Member} member
   */
  leave(member) {
    member.heard = undefined;
    if (this.#all[this.#current] === member) this.#current = (this.#current + 1) % this.#all.length;
  }

  /**
   * The member to ask next: the first that need not be spared, or the one that must be spared least.
   * @param {(member: Member) => number} pauseOf
   */
  pick(pauseOf) {
    const inOrder = [...this.#all.slice(this.#current), ...this.#all.slice(0, this.#current)];
    return inOrder.reduce((best, member) => (pauseOf(member) < pauseOf(best) ? member : best));
  }
}

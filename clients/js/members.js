// The brokers that a client may talk to, and which of them to ask next. No sockets.

import {badArgument} from "./error.js";

// More members than a cluster can have. What an answer lists beyond this is ignored.
const kMembersMax = 64;
const kPauseMin = 50;
// As URL writes them. The addresses that mean "any" also lead to this machine.
const kLoopback = /^(localhost|127(\.\d+){3}|0\.0\.0\.0|\[::1?\])$/;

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
 * Returns `HOST:PORT`, `http://HOST/PATH` or `https://HOST/PATH` as a URL without a final slash, and nothing for other
 * text.
 * @param {unknown} server
 * @param {string} scheme of `HOST:PORT`
 */
function urlOf(server, scheme = "http") {
  const text = String(server).trim();
  const isAddress = !text.includes("://");
  if (isAddress && !/^[^/]+:\d+$/.test(text)) return undefined;
  try {
    const url = new URL(isAddress ? `${scheme}://${text}` : text);
    const isPlain = !url.search && !url.hash && !url.username && !url.password;
    return isPlain && /^https?:$/.test(url.protocol) ? url.origin + url.pathname.replace(/\/+$/, "") : undefined;
  } catch {
    return undefined;
  }
}

/**
 * With a token, `HOST:PORT` beyond loopback means https.
 * @param {string} server
 * @param {boolean} hasToken
 */
function givenMember(server, hasToken) {
  const url = urlOf(server);
  if (url) {
    const reached = (hasToken && !kLoopback.test(new URL(url).hostname) && urlOf(server, "https")) || url;
    return new Member(reached, reached === url ? undefined : `http://${String(server).trim()}`);
  }
  // What stands before an @ may be a password, and a query may hold a token.
  const shown = String(server).replace(/^.*@/s, "…@").replace(/\?.*/s, "?…");
  throw badArgument(`'${shown}' is no server: write HOST:PORT, or http://HOST or https://HOST with an optional path`);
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

  /** @param {string} url @param {string} [plainUrl] what to write instead, if only a token has made it https */
  constructor(url, plainUrl) {
    const {origin, protocol, host, hostname, port} = new URL(url);
    this.url = url;
    this.plainUrl = plainUrl;
    this.origin = origin;
    /** What a proxy wants before each route; mostly empty. */
    this.prefix = url.slice(origin.length);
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
  /** The cluster that the client keeps to; empty until a member has named it. */
  clusterId = "";
  /**
   * Since when only other clusters have responded, by performance.now().
   * @type {number | undefined}
   */
  onlyOthersSince;

  /** @param {string | string[]} servers @param {boolean} hasToken */
  constructor(servers, hasToken) {
    const names = (Array.isArray(servers) ? servers : String(servers ?? "").split(/[\s,]+/)).filter(Boolean);
    if (names.length === 0) throw badArgument("no server named: connect({servers: [\"localhost:7400\"]})");
    const given = names.map((name) => givenMember(name, hasToken));
    this.#given = [...new Map(given.map((member) => [member.url, member])).values()];
    this.#all = this.#given;
  }

  /** The one that is asked first. */
  get current() {
    return this.#all[this.#current];
  }

  get count() {
    return this.#all.length;
  }

  /**
   * Takes the id that a server reports, which is empty while it has no cluster. Returns false for another cluster's.
   * @param {string} clusterId
   */
  recognize(clusterId) {
    if (!clusterId) return true;
    if (clusterId !== (this.clusterId ||= clusterId)) return false;
    this.onlyOthersSince = undefined;
    return true;
  }

  /** The next cluster that responds becomes the client's. */
  forgetCluster() {
    this.clusterId = "";
    for (const member of this.#all) member.heard = undefined;
  }

  /**
   * Replaces the members learned before. Whoever names a server by https wants neither tokens nor events to travel in
   * plain text, so members without it are left out then.
   * @param {unknown[]} addresses
   */
  learn(addresses) {
    const here = this.#all[this.#current];
    const isPrivate = this.#given.some(({origin}) => origin.startsWith("https:"));
    const urls = new Set(this.#given.map(({url}) => url));
    for (const url of addresses.map((address) => urlOf(address))) {
      // The root of a host that was named with a path belongs to another application.
      const isFit = url !== undefined && !this.#givenAt(url) && (!isPrivate || url.startsWith("https:"));
      if (isFit && urls.size < kMembersMax) urls.add(url);
    }
    this.#all = [...urls].map((url) => this.find(url) ?? new Member(url));
    this.#current = Math.max(0, this.#all.indexOf(here));
  }

  /**
   * The member at this address. Nobody else is ever asked, whatever an answer says.
   * @param {unknown} address
   */
  find(address) {
    const url = urlOf(address);
    return this.#all.find((member) => member.url === url) ?? this.#givenAt(url);
  }

  /**
   * The address of the member to which a redirect leads, or else the redirect's origin.
   * @param {URL} location
   */
  addressOf({href, origin}) {
    return this.#all.find(({url}) => href.startsWith(`${url}/v1/`))?.url ?? origin;
  }

  /** @param {string | undefined} origin */
  #givenAt(origin) {
    return this.#given.find((member) => member.origin === origin);
  }

  /**
   * Makes it the one that is asked first.
   * @param {Member} member
   */
  prefer(member) {
    this.onlyOthersSince = undefined;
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

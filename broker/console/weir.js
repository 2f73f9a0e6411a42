// The broker that serves this page, for all views: requests, the login, streams, the watch of the consensus.
//
//   const cluster = await weir.get("/v1/cluster");          // throws a Refusal with the broker's own words
//   const stop = weir.listen(() => draw(weir.cluster));      // called when `cluster` or `access` has changed
//   const stop = weir.raft.listen((event) => …);             // each event of /v1/raft/watch; weir.raft has the state
//   const stop = weir.watchClosely();                        // also heartbeats, appends, flushes, commits, traces
import {Raft} from "./raft.js";
import {Rights} from "./rights.js";
import {Stream, kAgentHeader, kBroker, reason} from "./stream.js";
import {TokenStore, bearer} from "./token.js";

const kClusterEveryMs = 1000;
/** So many of these looks in a row may be spared while the watch tells how many events there are. */
const kSparedMax = 4;
const kAnswerMsMax = 10_000;
/** A node answers this one without asking others. */
const kClusterMsMax = 5000;
/** A reconnect asks for a little more than it missed: what comes twice is known by its number. */
const kOverlapMs = 1000;
const kHistoryMsMax = 5000;
/** The routes that read replicated state. Without a majority, a node serves them only with `consistency=stale`. */
const kReadsState = /^\/v1\/(events|keys|ids|topics|defaults|usage|delayed|groups|transactions?|tokens|revocations)\b/;
/** How long a read waits for a majority before it falls back. An election is shorter. */
const kReadTimeout = "1s";

/** An answer other than the wished one. */
export class Refusal extends Error {
  /** The token was right, but has expired. */
  isExpired = false;
  /** @param {string} message @param {number} status  0: there was no answer */
  constructor(message, status) {
    super(message);
    this.status = status;
  }
  /** There was no response, or a proxy's, or the broker has given up waiting: a change may have been made. */
  get isOutcomeUnknown() {
    return [0, 500, 502, 504].includes(this.status);
  }
}

/**
 * What to say of a change that has thrown.
 * @param {string} what  such as "Seek"
 * @param {unknown} error
 */
export function failure(what, error) {
  const outcome = error instanceof Refusal && error.isOutcomeUnknown ? "may or may not have happened" : "failed";
  return `${what} ${outcome}: ${/** @type {Error} */ (error).message}.`;
}

/** @typedef {{at: number, position: number}} Reached  how many events there were at a time of performance.now() */

export class Weir {
  /**
   * The latest answer of /v1/cluster; null before the first, and while there is none. Its `position` may be newer.
   * @type {any}
   */
  cluster = null;
  /** Whether a view shows more of `cluster` than its `position`. Then it is asked for each second. */
  showsCluster = false;
  /**
   * "login": the broker asks for a token.
   * @type {"unknown" | "open" | "login" | "unreachable"}
   */
  access = "unknown";
  /**
   * What the login allows; null until that is known. It is another object after each login, and so is `raft`.
   * @type {Rights | null}
   */
  rights = null;
  /** Why the broker is "unreachable", or why it has ended the login. */
  why = "";
  /** Why the consensus cannot be watched. */
  unwatched = "";
  /** Whether the latest read of replicated state had to fall back to this node's own data. */
  isStale = false;
  raft = new Raft();
  /** Events a second, over the last seconds. */
  rate = 0;
  /** @type {Reached[]} */
  #positions = [];
  /**
   * What the watch has told since the last look.
   * @type {Reached | null}
   */
  #told = null;
  #spared = 0;
  #store = new TokenStore(() => this.#startOver());
  /** @type {Set<() => void>} */
  #listeners = new Set();
  /** @type {Stream | null} */
  #watch = null;
  #watchers = 0;
  /** Since when the watch has told nothing, in ms since 1970; 0 while it does. */
  watchEnded = 0;

  /**
   * Calls back when `cluster`, `access` or `unwatched` has changed.
   * @param {() => void} listener
   * @returns {() => void} ends it
   */
  listen(listener) {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }
  #changed() {
    for (const listener of this.#listeners) listener();
  }

  /** The header with the token of the login, if there is one. */
  get credentials() {
    return bearer(this.#store.token);
  }

  /** The node knows of no leader, so a default read would only wait. */
  get lacksLeader() {
    return this.cluster?.leader === null;
  }

  /**
   * A read that names no consistency falls back to `stale` if the node cannot confirm it.
   * @param {string} method
   * @param {string} path
   * @param {{body?: string, headers?: {[name: string]: string}}} what
   */
  async request(method, path, what = {}) {
    const mayFallBack = method === "GET" && kReadsState.test(path) && !path.includes("consistency=");
    if (!mayFallBack) return this.#exchange(method, path, what);
    const prefix = path + (path.includes("?") ? "&" : "?");
    if (!this.lacksLeader) {
      try {
        return await this.#exchange(method, `${prefix}timeout=${kReadTimeout}`, what, false);
      } catch (error) {
        if (/** @type {Refusal} */ (error).status !== 503) throw error;
      }
    }
    return this.#exchange(method, `${prefix}consistency=stale`, what, true);
  }

  /**
   * @param {string} method
   * @param {string} path
   * @param {{body?: string, headers?: {[name: string]: string}}} what
   * @param {boolean} [isStale]  what a response to this request makes of `this.isStale`
   */
  async #exchange(method, path, {body, headers = {}}, isStale) {
    const {token} = this.#store;
    const control = new AbortController();
    const isLook = path.split("?")[0] === "/v1/cluster";
    const tooLate = setTimeout(() => control.abort(), isLook ? kClusterMsMax : kAnswerMsMax);
    // A browser may resend a DELETE by itself.
    if (method === "DELETE") headers = {...headers, "Weir-Call-Id": crypto.getRandomValues(new Uint32Array(4)).join()};
    try {
      const response = await fetch(kBroker + path, {
        method,
        body,
        headers: {...bearer(token), ...kAgentHeader, ...headers},
        signal: control.signal,
      });
      if (isStale !== undefined && response.status < 500 && this.isStale !== isStale) {
        this.isStale = isStale;
        this.#changed();
      }
      if (response.ok) return {status: response.status, headers: response.headers, text: await response.text()};
      const isExpired = await response.clone().json().then((problem) => "expired" in problem).catch(() => false);
      const why = await reason(response);
      // A refusal of another token than the login's says nothing about the login.
      const isOfLogin = token === this.#store.token && !headers.Authorization;
      if (response.status === 401 && isOfLogin) this.#askForToken(token === "" ? this.why : why.split(";")[0]);
      throw Object.assign(new Refusal(why, response.status), {isExpired});
    } catch (error) {
      throw error instanceof Refusal ? error : new Refusal("the broker does not answer", 0);
    } finally {
      clearTimeout(tooLate);
    }
  }
  /** @param {string} path @returns {Promise<any>} */
  async get(path) {
    return JSON.parse((await this.request("GET", path)).text);
  }
  /** @param {string} method @param {string} path @param {object} [value] @returns {Promise<any>} */
  async send(method, path, value) {
    const json = {body: value && JSON.stringify(value), headers: {"Content-Type": "application/json"}};
    const {text} = await this.request(method, path, value ? json : {});
    return text === "" ? null : JSON.parse(text);
  }
  /**
   * Reads /metrics, and returns the value for a name. That is NaN if the token may not see them, or the request failed.
   * @returns {Promise<(name: string) => number>}
   */
  async metrics() {
    const page = this.rights?.hasMetrics ? await this.request("GET", "/metrics").catch(() => null) : null;
    return (name) => Number(new RegExp(`^${name} (.*)$`, "m").exec(page?.text ?? "")?.[1] ?? NaN);
  }

  // --- login

  /** @param {string} token */
  async logIn(token) {
    // No header can hold anything else, and no token has it.
    if (!/^[!-~]+$/.test(token)) throw new Refusal("this is no token", 401);
    await this.request("GET", "/v1/session", {headers: bearer(token)});
    this.#store.share(token);
    await this.#startOver();
  }
  async logOut() {
    // A cookie of POST /v1/session would keep the page logged in.
    await this.request("DELETE", "/v1/session").catch(() => {});
    this.#store.share("");
    await this.#startOver();
  }
  get isLoggedIn() {
    return Boolean(this.rights?.name);
  }

  /** With another token, or without one. */
  async #startOver() {
    this.#forget();
    this.why = "";
    this.access = "unknown";
    this.#changed();
    await this.#look();
  }
  /** @param {string} why */
  #askForToken(why) {
    this.#store.keep("");
    this.#forget();
    this.why = this.access === "unreachable" ? "" : why;
    this.access = "login";
    this.#changed();
  }
  /** Drops what only the last token was allowed to know. */
  #forget() {
    this.#watch?.stop();
    [this.#watch, this.cluster, this.rights] = [null, null, null];
    [this.raft, this.unwatched, this.watchEnded] = [new Raft(), "", 0];
  }

  // --- the cluster

  /** Looks at the cluster for ever. Returns after the first look. */
  async begin() {
    await this.#look();
    const again = async () => {
      if (!document.hidden && this.access !== "login" && !this.#isSpared()) await this.#look();
      setTimeout(again, kClusterEveryMs);
    };
    setTimeout(again, kClusterEveryMs);
  }

  /** Takes what the watch has told in place of a look. False: a look is needed. */
  #isSpared() {
    const told = this.#told;
    this.#told = null;
    const isEnough = this.access === "open" && !this.showsCluster && this.#spared < kSparedMax;
    if (!isEnough || !told || told.position <= this.cluster.position) return false;
    this.#spared++;
    this.cluster.position = told.position;
    this.#count(told);
    this.#changed();
    return true;
  }

  async #look() {
    this.#spared = 0;
    const {raft} = this;
    try {
      const rights = this.rights ?? new Rights(await this.get("/v1/session"));
      // What no watch tells of a member, the node has to ask it.
      const all = this.showsCluster || [...raft.nodes.values()].some((node) => !node.isLive);
      const cluster = await this.get(all ? "/v1/cluster?all=true" : "/v1/cluster");
      // The login has changed meanwhile.
      if (raft !== this.raft) return;
      this.rights ??= rights;
      [this.cluster, this.access, this.why] = [cluster, "open", ""];
      raft.takeCluster(cluster);
      this.#count({at: performance.now(), position: cluster.position});
      if (rights.isAdmin && this.#watch === null) {
        this.#openWatch();
        this.#readHistory();
      }
    } catch (error) {
      if (raft !== this.raft || (error instanceof Refusal && error.status === 401)) return;
      this.why = error instanceof Error ? error.message : String(error);
      this.access = "unreachable";
    }
    this.#changed();
  }

  /** @param {Reached} reached */
  #count(reached) {
    this.#positions = [...this.#positions.slice(-4), reached];
    const [first, {at, position}] = [this.#positions[0], reached];
    this.rate = at > first.at ? Math.max(0, ((position - first.position) * 1000) / (at - first.at)) : 0;
  }

  // --- the consensus

  /**
   * Everything is shown while somebody wants it: it costs the nodes a little.
   * @returns {() => void} ends it
   */
  watchClosely() {
    if (this.#watchers++ === 0 && this.#watch) this.#openWatch();
    let isOver = false;
    return () => {
      if (isOver) return;
      isOver = true;
      if (--this.#watchers === 0 && this.#watch) this.#openWatch();
    };
  }

  #openWatch() {
    if (this.#watch) this.watchEnded ||= Date.now();
    this.#watch?.stop();
    this.#watch = new Stream({
      path: () => `/v1/raft/watch?cluster=true&fine=${this.#watchers > 0}` + this.#since(),
      headers: this.credentials,
      take: (line) => this.#take(JSON.parse(line)),
      tell: (state, why) => {
        if (state !== "open") this.watchEnded ||= Date.now();
        if (state !== "open") this.raft.stale();
        this.unwatched = state === "open" ? "" : why;
        this.#changed();
      },
    });
  }
  /** @param {any} line */
  #take(line) {
    // Only now: a retry that fails must ask for the same time again.
    this.watchEnded = 0;
    this.raft.take(line);
    const {event, node, position} = line;
    if (event === "apply" && node === this.cluster?.node) this.#told = {at: performance.now(), position};
    // There may be other members.
    if (event === "configuration") this.#spared = kSparedMax;
  }
  #since() {
    if (this.watchEnded === 0) return "";
    const late = Math.max(0, ...[...this.raft.nodes.values()].map((node) => node.lag_ms));
    const since = Math.round((this.watchEnded - late - kOverlapMs) * 1000);
    return "&since=" + since;
  }

  /** What the nodes have kept of earlier elections. It goes to `raft.history`. */
  #readHistory() {
    /** @type {Stream} */
    const stream = new Stream({
      path: () => "/v1/raft/watch?cluster=true&fine=false&since=365d",
      headers: this.credentials,
      take: (line) => {
        const event = JSON.parse(line);
        if (event.event) this.raft.history.add(event);
      },
      tell: (state) => state !== "open" && stream.stop(),
    });
    // Members answer one after the other, and the stream itself has no end.
    setTimeout(() => {
      stream.stop();
      this.#changed();
    }, kHistoryMsMax);
  }
}

/**
 * @param {{node: string, phase?: string}} member
 * @param {{node: string, phase: string}} cluster
 */
export const isDrained = (member, cluster) => (member.node === cluster.node ? cluster : member).phase === "draining";

/**
 * The URL of a member's own console. Null if it has none, as one proxy serves it and others.
 * @param {{http: string | null}} member
 * @param {{members: {http: string | null}[]}} cluster
 */
export function consoleOf({http}, {members}) {
  if (!http || members.filter((member) => member.http === http).length > 1) return null;
  return (http.includes("://") ? http : "http://" + http) + "/ui/";
}

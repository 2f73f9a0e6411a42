// Requests to the cluster: each finds a member that answers, and is repeated if it may be.

import {WeirError, badArgument, problemOf} from "./error.js";
import {encodeJson} from "./events.js";
import {Gate} from "./gate.js";
import {Members} from "./members.js";
import {Span} from "./span.js";
import {Failure, Tries, judge} from "./tries.js";

// How long a member may take to say who is in the cluster.
const kHearingMs = 3_000;
// Members are learned again after this time, so that a client outlives the replacement of all of them.
const kHearAgainMs = 60_000;
// Left for the answer of a broker that waited for a leader as long as it was told to.
const kWayBackMs = 250;
// While there is no leader, brokers hold writes to these for `timeout=`.
const kWaitsForLeader = /^\/v1\/(events|topics|groups|ids|batch)\b/;
// fetch() in Node would open a connection for each of 10,000 requests.
const kAtOnce = 32;
const kJson = /[/+]json\b/i;

/**
 * @typedef {import("./members.js").Member} Member
 * @typedef {import("./weir.js").RequestOptions & {wait?: number, isStream?: boolean}} Wishes `wait`: for how many
 *     milliseconds the broker was told to hold the request
 * @typedef {Omit<Wishes, "headers"> & {headers?: Headers}} Encoded
 * @typedef {{method: string, path: string, context: string, repeat: boolean, wishes: Encoded}} Request
 * @typedef {{member: Member, response: Response, text: string, body: any, span: Span}} Exchange
 */

/**
 * Adds names and values to the query. Brokers take `+` for a wildcard in topics, so blanks are `%20`.
 * @param {string} path
 * @param {Record<string, unknown>} values
 */
function withQuery(path, values) {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(values)) {
    for (const one of Array.isArray(value) ? value : [value]) {
      if (one !== undefined && one !== null) query.append(name, String(one));
    }
  }
  const text = query.toString().replaceAll("+", "%20");
  return text ? path + (path.includes("?") ? "&" : "?") + text : path;
}

/**
 * Refuses what a URL would turn into another route, such as a topic `../tokens`.
 * @param {string} path
 */
function checkPath(path) {
  const route = path.split("?")[0];
  if (path.startsWith("/") && new URL(`http://weir${path}`).pathname === route) return;
  throw badArgument(`'${route}' is no path of a broker: begin with /, escape characters, and have no . or .. level`);
}

/**
 * Headers and body as fetch() takes them. What it would refuse is refused here, before anything may have been sent.
 * @param {Wishes} wishes
 */
function encodeWishes({headers: named, body}) {
  let headers;
  try {
    headers = new Headers(named);
  } catch (error) {
    throw badArgument(`HTTP has no such headers: ${/** @type {Error} */ (error).message}`);
  }
  const isReady = body === undefined || typeof body === "string" || ArrayBuffer.isView(body);
  if (isReady || body instanceof ArrayBuffer) return {headers, body};
  if (!headers.has("Content-Type")) headers.set("Content-Type", "application/json");
  return {headers, body: encodeJson(body)};
}

/** @param {Response} response */
async function contentOf(response) {
  const text = await response.text();
  const isJson = response.ok && text !== "" && kJson.test(response.headers.get("Content-Type") ?? "");
  return {text, body: isJson ? JSON.parse(text) : text || null};
}

/**
 * @param {Member} member
 * @param {any} cause What fetch() throws has the reason as its own cause.
 */
function unreachable(member, cause) {
  const reason = cause?.cause?.message || cause?.cause?.code || cause?.message || String(cause);
  return new WeirError("unreachable", `${member.host}: ${reason}`, {safeToRetry: true, cause});
}

export class Requests {
  #members;
  #token;
  #fetch;
  #deadline;
  #answerTimeout;
  #learns;
  #gate = new Gate(kAtOnce);
  /** @type {unknown} */
  #leader;

  /** @param {import("./weir.js").ConnectOptions} options */
  constructor({servers, token, learnMembers = true, fetch, ...times}) {
    const {deadline = 10_000, answerTimeout = 6_000, silenceTimeout = 40_000} = times;
    this.#members = new Members(servers);
    this.#token = token?.trim();
    // fetch() would quote it in an error.
    if (this.#token && !/^[\x21-\x7e]+$/.test(this.#token)) throw badArgument("the token has characters that none has");
    this.#fetch = fetch ?? globalThis.fetch;
    this.#deadline = deadline;
    this.#answerTimeout = answerTimeout;
    this.silenceTimeout = silenceTimeout;
    this.#learns = learnMembers;
  }

  /**
   * Returns a success. Every other answer is an error.
   * @param {string} method
   * @param {string} path
   * @param {Wishes} wishes With `isStream`, the body is still to come, and the caller ends `span`.
   */
  async send(method, path, wishes = {}) {
    checkPath(path);
    const {repeat = method === "GET" || method === "HEAD", wait = 0, deadline = this.#deadline, signal} = wishes;
    const context = `${method} ${path.split("?")[0]}`;
    const encoded = {...wishes, ...encodeWishes(wishes)};
    const request = {method, path: withQuery(path, wishes.query ?? {}), context, repeat, wishes: encoded};
    const span = new Span(deadline + wait, signal);
    // Whoever waits for events may do so for long.
    const isShort = !wishes.isStream && wait === 0;
    try {
      if (isShort) await this.#gate.enter(span);
    } catch {
      span.close();
      const detail = `not sent, because ${kAtOnce} earlier requests of this client were under way all the time`;
      throw signal?.aborted ? signal.reason : new WeirError("unreachable", detail, {context, safeToRetry: true});
    }
    try {
      return await this.#repeat(request, span);
    } finally {
      span.close();
      if (isShort) this.#gate.leave();
    }
  }

  /**
   * Goes on with another member, if there is one.
   * @param {Member} member
   */
  leave(member) {
    this.#members.leave(member);
  }

  /**
   * Goes on with the member that a broker named. Returns whether it is one.
   * @param {unknown} address
   */
  goTo(address) {
    const member = this.#members.find(address);
    if (member) this.#members.prefer(member);
    return member !== undefined;
  }

  /**
   * @param {Request} request
   * @param {Span} span
   */
  async #repeat(request, span) {
    const {signal} = request.wishes;
    const tries = new Tries(request);
    const wayBack = Math.min(kWayBackMs, span.left / 4);
    while (true) {
      const member = this.#members.pick((one) => tries.pauseOf(one));
      const pause = tries.pauseOf(member);
      // An answer that comes too late would turn a refusal into an unknown outcome.
      const needed = pause > 0 && tries.isRefused ? wayBack : 0;
      if (tries.count > 0 && pause + needed >= span.left) throw tries.summary();
      await span.pause(pause);
      const tried = await this.#attempt(member, request, span);
      if (!(tried instanceof Failure)) return tried;
      if (signal?.aborted) throw signal.reason;
      tries.add(member, tried);
      if (!tried.mayRepeat) throw tries.summary();
    }
  }

  /**
   * @param {Member} member
   * @param {Request} request
   * @param {Span} span
   */
  async #attempt(member, request, span) {
    let isSent = false;
    let exchange;
    try {
      // Only a member that has answered gets the request: a browser does not tell a refused connection from a lost
      // answer.
      await span.race(this.#heard(member));
      // The span's own timer is late while a page computes.
      if (span.left <= 0) throw new Error("the time was up before the request was sent");
      isSent = true;
      exchange = await this.#exchange(member, this.#inTime(request, span.left), span.left);
    } catch (cause) {
      this.#members.leave(member);
      const isMaybeDone = isSent && /** @type {any} */ (cause)?.cause?.code !== "ECONNREFUSED";
      return new Failure(unreachable(member, cause), {isMaybeDone, mayRepeat: request.repeat || !isMaybeDone});
    }
    const {response, text} = exchange;
    if (response.type === "opaqueredirect" || response.status === 307) return this.#follow(exchange, span);
    if (!response.ok) return judge(request, response, text);
    this.#members.prefer(member);
    return exchange;
  }

  /**
   * Lets the broker give up first, as it knows whether something was stored.
   * @param {Request} request
   * @param {number} left
   */
  #inTime(request, left) {
    const {method, path} = request;
    const isShort = left < this.#answerTimeout && method !== "GET" && kWaitsForLeader.test(path);
    if (!isShort || /[?&]timeout=/.test(path)) return request;
    return {...request, path: withQuery(path, {timeout: `${Math.ceil(Math.max(left - kWayBackMs, left / 2, 1))}ms`})};
  }

  /**
   * Sends a request to one member and returns its whole answer; of a stream, the head.
   * @param {Member} member
   * @param {Pick<Request, "method" | "path" | "wishes">} request
   * @param {number} left
   * @returns {Promise<Exchange>}
   */
  async #exchange(member, {method, path, wishes}, left) {
    const headers = new Headers(wishes.headers);
    if (this.#token) headers.set("Authorization", `Bearer ${this.#token}`);
    const span = new Span(Math.min(this.#answerTimeout + (wishes.wait ?? 0), left), wishes.signal);
    try {
      const fetch = this.#fetch;
      const init = {method, headers, body: /** @type {BodyInit} */ (wishes.body), signal: span.signal};
      const response = await fetch(member.origin + path, {...init, redirect: "manual"});
      if (response.ok && wishes.isStream) return {member, response, text: "", body: null, span};
      const content = await contentOf(response);
      span.close();
      return {member, response, ...content, span};
    } catch (error) {
      span.close();
      throw error;
    }
  }

  /**
   * Settles when the member has said who is in the cluster, now or lately.
   * @param {Member} member
   */
  #heard(member) {
    const now = performance.now();
    if (!member.heard || now >= member.staleAt) {
      member.staleAt = now + kHearAgainMs;
      member.heard = this.#hear(member);
    }
    return member.heard;
  }

  /**
   * Asks a member who is in the cluster.
   * @param {Member} member
   */
  async #hear(member) {
    const request = {method: "GET", path: "/v1/cluster", wishes: {}};
    const {response, text, body} = await this.#exchange(member, request, kHearingMs);
    // A broker that refuses this will refuse the request itself, and say why.
    if (!this.#learns || problemOf(text)) return;
    if (!Array.isArray(body?.members)) throw new Error(`status ${response.status} for /v1/cluster, not from a broker`);
    /** @type {{node: string, http: string}[]} */
    const members = body.members;
    this.#members.learn(members.map(({http}) => http));
    this.#leader = members.find(({node}) => node === body.leader)?.http;
  }

  /**
   * Goes on with the leader. Browsers hide where a redirect leads.
   * @param {Exchange} exchange
   * @param {Span} span
   */
  async #follow({member, response}, span) {
    // The leader may have joined since the members were learned.
    await span.race(this.#hear(member)).catch(() => {});
    const location = response.headers.get("Location");
    const to = location ? new URL(location, member.origin).origin : this.#leader;
    const text = `${member.host}: redirected to ${to}`;
    const detail = this.goTo(to) ? text : `${text}, which is no known member`;
    const error = new WeirError("no-leader", detail, {safeToRetry: true});
    return new Failure(error, {isMaybeDone: false, mayRepeat: true});
  }
}

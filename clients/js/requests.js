// Requests to the cluster: each finds a member that answers, and is repeated if it may be.

import {makeId} from "./encoding.js";
import {WeirError, closedError, problemOf} from "./error.js";
import {Gate} from "./gate.js";
import {identitiesOf} from "./identity.js";
import {Members, pauseAfter} from "./members.js";
import {NewestCursor} from "./newest_cursor.js";
import {requestOf, withQuery} from "./request.js";
import {kEndsWithRequest, kIsBrowser} from "./runtime.js";
import {Span} from "./span.js";
import {kOwnTraces, untraced} from "./trace.js";
import {chooseTransports, textOfReply} from "./transports.js";
import {Failure, OtherCluster, Tries, judge} from "./tries.js";

// How long a member may at first take to say who is in the cluster.
const kHearingMs = 3_000;
// Members are learned again after this time, so that a client outlives the replacement of all of them.
const kHearAgainMs = 60_000;
// Left for the answer of a broker that waited for a leader as long as it was told to.
const kWayBackMs = 250;
// While there is no leader, brokers hold writes to these for `timeout=`.
const kWaitsForLeader = /^\/v1\/(events|topics|groups|ids|batch)\b/;
const kAcceptsStale = /[?&]consistency=stale\b/;
// Node would open a connection for each of 10,000 requests.
// In workerd, a request that vanishes would keep its permit.
const kAtOnce = kEndsWithRequest ? Infinity : 32;
const kJson = /[/+]json\b/i;
// A browser pairs requests and responses itself, and would ask in a preflight whether it may send the header.
const kSendsRequestId = "process" in globalThis && !kIsBrowser;

/**
 * @typedef {import("./identity.js").Signer} Identity
 * @typedef {import("./members.js").Member} Member
 * @typedef {import("./transports.js").Reply} Reply
 * @typedef {object} OwnWishes
 * @property {Identity} [identity] Default: a new one, which serves only this request.
 * @property {number} [wait] for how many milliseconds the broker was told to hold the request
 * @property {boolean} [isStream]
 * @property {boolean} [needsStart] A stream from `latest` has begun only if its head has a cursor.
 * @property {boolean} [isRaw] The user has written the request, and gets the headers of the response.
 * @property {boolean} [hasOwnTraces] The request is not sent by the caller of its events, and so is in no trace.
 * @property {boolean} [isPaced] The caller itself slows down after `rate-limited`, which is not retried.
 * @property {import("./transports.js").Transport} [transport] in place of the usual one
 * @property {string} [frame] the same request as a WebSocket message without `rid`, which is sent if a socket is open
 * @property {() => string} [compose] returns the body of each try
 * @typedef {import("./weir.js").RequestOptions & OwnWishes} Wishes
 * @typedef {Omit<Wishes, "headers" | "body"> & {headers?: Record<string, string>, body?: string | Uint8Array}} Encoded
 * @typedef {{method: string, path: string, context: string, repeat: boolean, wishes: Encoded}} Request
 * @typedef {Request & {identity: Identity}} Signed
 * @typedef {{member: Member, response: Reply, text: string, body: any, span: Span, token: string}} Exchange
 */

/** @param {Reply} response @param {Span} span */
async function contentOf(response, span) {
  const text = await textOfReply(response, span);
  if (response.ack) return {text, body: response.ack};
  const isJson = response.ok && text !== "" && kJson.test(response.headers.get("Content-Type") ?? "");
  return {text, body: isJson ? JSON.parse(text) : text || null};
}

/**
 * @param {Member} member
 * @param {any} cause What fetch() throws has the reason as its own cause.
 */
function unreachable(member, cause) {
  const reason = cause?.cause?.message || cause?.cause?.code || cause?.message || String(cause);
  // Only Node says whether it was the handshake that failed.
  const mayBePlain = member.plainUrl && /^(EPROTO|ERR_SSL_.*|)$/.test(cause?.cause?.code ?? "");
  const advice = mayBePlain ? `; if this port has no TLS, write ${member.plainUrl}` : "";
  return new WeirError("unreachable", `${member.host}: ${reason}${advice}`, {safeToRetry: true, cause});
}

/**
 * A broker that gets the call again repeats its first response. A browser may send it again by itself.
 * @param {Signed} request
 * @param {Tries} tries
 * @returns {Signed}
 */
function withCallId(request, tries) {
  const headers = {"weir-call-id": tries.callId ||= makeId(), ...request.wishes.headers};
  return {...request, wishes: {...request.wishes, headers}};
}

/**
 * Whether a broker has sent the head of a stream only to end it with `goaway`.
 * @param {Reply} response
 */
const lacksStart = ({ok, headers}) => ok && Boolean(headers.get("Weir-Node")) && !headers.get("Weir-Cursor");

/** @param {unknown} error @returns {error is WeirError} */
const isUnauthenticated = (error) => error instanceof WeirError && error.code === "unauthenticated";

export class Requests {
  #transports;
  #learns;
  #gate = new Gate(kAtOnce);
  /** When a request that had passed the gate last succeeded, by performance.now(). */
  #progressAt = -Infinity;
  /** @type {unknown} */
  #leader;
  #isClosed = false;
  newest = new NewestCursor();

  /** @param {import("./weir.js").ConnectOptions} options */
  constructor(options) {
    const {servers, learnMembers = true, deadline = 10_000, answerTimeout = 6_000, silenceTimeout = 40_000} = options;
    this.members = new Members(servers, Boolean(options.token || options.tokenFile));
    this.newIdentity = identitiesOf(options);
    this.#transports = chooseTransports(options);
    this.deadline = deadline;
    this.answerTimeout = answerTimeout;
    this.silenceTimeout = silenceTimeout;
    this.#learns = learnMembers;
  }

  /** Ends the connections. No request is sent or retried after this. */
  close() {
    this.#isClosed = true;
    this.#transports.close();
  }

  /**
   * Returns a success. Every other answer is an error.
   * @param {string} method
   * @param {string} path
   * @param {Wishes} wishes With `isStream`, the body is still to come, and the caller ends `span`.
   */
  async send(method, path, wishes = {}) {
    const request = requestOf(method, path, wishes);
    return this.sendRequest(request, new Tries(request));
  }

  /**
   * Like send(), for a caller that looks at the tries afterwards.
   * @param {Request} request
   * @param {Tries} tries
   */
  async sendRequest(request, tries) {
    const {context, wishes} = request;
    const {wait = 0, deadline = this.deadline, signal} = wishes;
    // Whoever waits for events may do so for long.
    const isShort = !wishes.isStream && wait === 0;
    const began = performance.now();
    // Waiting behind calls that succeed is no failure, so only a deadline of the call itself includes that time.
    const start = () => (wishes.deadline === undefined && isShort ? Math.max(began, this.#progressAt) : began);
    const timeLeft = () => start() + deadline + wait - performance.now();
    if (isShort && !(await this.#gate.enter(timeLeft, signal))) {
      const detail = `not sent, because ${kAtOnce} earlier requests of this client were in flight all the time`;
      throw signal?.aborted ? signal.reason : new WeirError("unreachable", detail, {context, safeToRetry: true});
    }
    try {
      const exchange = await this.sendNow(request, tries, timeLeft());
      if (isShort) this.#progressAt = performance.now();
      return exchange;
    } finally {
      if (isShort) this.#gate.leave();
    }
  }

  /**
   * Like send(), for a caller that watches the tries, and ends them by the request's signal.
   * @param {Request} request
   * @param {Tries} tries
   */
  async sendInTurn(request, tries) {
    const {signal} = request.wishes;
    if (!(await this.#gate.enter(() => Infinity, signal))) throw signal?.reason;
    try {
      return await this.sendNow(request, tries, Infinity);
    } finally {
      this.#gate.leave();
    }
  }

  /**
   * Like send(), for a caller that has its own queue and watches the tries.
   * @param {Request} request
   * @param {Tries} tries
   * @param {number} ms how long they may take
   */
  async sendNow(request, tries, ms) {
    const span = new Span(Math.ceil(ms), request.wishes.signal);
    const {method, path, context, repeat, wishes} = request;
    const identity = wishes.identity ?? this.newIdentity();
    try {
      return await this.#authenticated({method, path, context, repeat, wishes, identity}, tries, span);
    } finally {
      span.close();
    }
  }

  /**
   * Returns a member's reply to a linearizable read. After a success, its replica has all that was acknowledged before.
   * @param {Member} member
   * @param {Identity} identity
   * @returns {Promise<Reply>}
   */
  async passBarrier(member, identity) {
    const request = {method: "GET", path: "/v1/topics?limit=1&consistency=linear", wishes: {}, identity};
    const end = performance.now() + this.answerTimeout;
    const timeLeft = () => end - performance.now();
    if (!(await this.#gate.enter(timeLeft, undefined))) throw new Error("too many requests are in flight");
    try {
      if (this.#isClosed) throw closedError();
      const {response, text} = await this.#exchange(member, request, timeLeft(), Infinity);
      return {status: response.status, ok: response.ok, headers: response.headers, text: async () => text};
    } finally {
      this.#gate.leave();
    }
  }

  /**
   * Goes on with another member, if there is one.
   * @param {Member} member
   */
  leave(member) {
    this.members.leave(member);
  }

  /**
   * Goes on with the member that a broker named. Returns whether it is one.
   * @param {unknown} address
   */
  goTo(address) {
    const member = this.members.find(address);
    if (member) this.members.prefer(member);
    return member !== undefined;
  }

  /**
   * Sends the request with the current token and, after a 401, once more if there is a new one. That one is replaced
   * in turn only if it has expired on its way, or after other failures, during which it may have.
   * @param {Signed} request
   * @param {Tries} tries
   * @param {Span} span
   */
  async #authenticated(request, tries, span) {
    const {identity, wishes: {signal}} = request;
    if (this.#isClosed) throw closedError();
    try {
      await identity.update(span.left, signal);
      for (let replacedAt = -1, expiries = 0; ; replacedAt = tries.count) {
        try {
          return await this.#repeat(request, tries, span);
        } catch (error) {
          if (!isUnauthenticated(error)) throw error;
          if (tries.count === replacedAt) {
            const pause = pauseAfter(expiries++);
            if (!error.problem.expired || pause + kWayBackMs >= span.left) throw error;
            await span.pause(pause);
          }
          if (!(await identity.replace(tries.token, span.left, signal))) throw error;
          this.members.hearAgain();
        }
      }
    } catch (error) {
      // That this try was rejected says nothing about one whose response was lost, which may have freed an id.
      const isConflict = request.method === "DELETE" && error instanceof WeirError && error.status === 409;
      throw (isConflict || isUnauthenticated(error)) && tries.isMaybeDone ? tries.summary() : error;
    }
  }

  /**
   * @param {Signed} request
   * @param {Tries} tries
   * @param {Span} span
   */
  async #repeat(request, tries, span) {
    const {signal} = request.wishes;
    const wayBack = Math.min(kWayBackMs, span.left / 4);
    while (true) {
      const member = this.members.pick((one) => tries.pauseOf(one));
      const pause = tries.pauseOf(member);
      // An answer that comes too late would turn a refusal into an unknown outcome.
      const needed = pause > 0 && tries.isRefused ? wayBack : 0;
      if (tries.count > 0 && pause + needed >= span.left) throw tries.summary();
      if (pause > 0) await tries.pause(pause, span);
      if (signal?.aborted) throw signal.reason;
      if (this.#isClosed) throw tries.isMaybeDone ? tries.summary() : closedError();
      const tried = await this.#attempt(member, request, tries, span);
      if (!(tried instanceof Failure)) return tried;
      if (signal?.aborted) throw signal.reason;
      tries.add(member, tried);
      if (tries.hasLostCluster(member, this.members)) this.members.forgetCluster();
      if (!tried.mayRepeat) throw tries.summary();
    }
  }

  /**
   * @param {Member} member
   * @param {Signed} request
   * @param {Tries} tries
   * @param {Span} span
   */
  async #attempt(member, request, tries, span) {
    let exchange;
    try {
      // Only a member that has answered gets the request: a browser does not tell a refused connection from a lost
      // answer.
      await span.race(this.#heard(member, request.identity, tries));
      // The span's own timer is late while a page computes.
      if (span.left <= 0) throw new Error("the time was up before the request was sent");
      tries.isInFlight = true;
      tries.token = request.identity.last;
      // Nothing is gained by giving up a request that cannot be retried.
      const silence = request.repeat ? this.answerTimeout * tries.patience + (request.wishes.wait ?? 0) : Infinity;
      const sent = this.#inTime(request.method === "DELETE" ? withCallId(request, tries) : request, span.left);
      exchange = await this.#exchange(member, sent, span.left, silence);
    } catch (cause) {
      tries.noteLoss(member, cause);
      this.members.leave(member);
      const isUnsent = cause instanceof OtherCluster || /** @type {any} */ (cause)?.cause?.code === "ECONNREFUSED";
      const isMaybeDone = tries.isInFlight && !isUnsent;
      return new Failure(unreachable(member, cause), {isMaybeDone, mayRepeat: request.repeat || !isMaybeDone});
    } finally {
      tries.isInFlight = false;
    }
    const {response, text} = exchange;
    if (response.type === "opaqueredirect" || response.status === 307) return this.#follow(exchange, request, span);
    if (!response.ok) return judge(request, response, text);
    this.members.prefer(member);
    // The body of a user's own read may be a payload.
    const body = request.wishes.isRaw && request.method === "GET" ? undefined : exchange.body;
    this.newest.note(body?.cursor ?? response.headers.get("Weir-Cursor"));
    return exchange;
  }

  /**
   * Lets the broker give up first, as it knows whether something was stored.
   * @param {Signed} request
   * @param {number} left
   */
  #inTime(request, left) {
    const {method, path} = request;
    const isShort = left < this.answerTimeout && method !== "GET" && kWaitsForLeader.test(path);
    if (!isShort || /[?&]timeout=/.test(path)) return request;
    return {...request, path: withQuery(path, {timeout: `${Math.ceil(Math.max(left - kWayBackMs, left / 2, 1))}ms`})};
  }

  /**
   * Sends a request to one member and returns its whole answer; of a stream, the head.
   * @param {Member} member
   * @param {Pick<Signed, "method" | "path" | "wishes" | "identity">} request
   * @param {number} left
   * @param {number} silence for how long no byte may move
   * @returns {Promise<Exchange>}
   */
  async #exchange(member, {method, path, wishes, identity}, left, silence) {
    const token = identity.last;
    const headers = Object.assign({}, wishes.headers);
    if (token) headers.authorization = `Bearer ${token}`;
    const id = kSendsRequestId ? makeId() : undefined;
    if (id) headers["weir-request-id"] = id;
    const isRead = method === "GET" || method === "HEAD";
    if (isRead && kAcceptsStale.test(path) && this.newest.text) headers["weir-min-cursor"] ??= this.newest.text;
    const {clusterId} = this.members;
    // A page's read without a token would pay for the header with a preflight.
    if (clusterId && !(kIsBrowser && isRead && !token)) headers["weir-cluster"] = clusterId;
    if (wishes.hasOwnTraces) headers.prefer = kOwnTraces;
    const span = new Span(left, wishes.signal, silence);
    try {
      const kind = wishes.isRaw ? "raw" : wishes.isStream ? "stream" : "call";
      const transport = wishes.transport ?? this.#transports[kind];
      const body = wishes.compose?.() ?? wishes.body;
      const message = {method, path, headers, body, frame: wishes.frame, isWhole: method === "GET" && !wishes.isStream};
      const send = () => transport(member, message, span);
      const response = await (wishes.hasOwnTraces ? untraced(send) : send());
      const echo = response.headers.get("Weir-Request-Id") ?? id;
      if (id && echo !== id) throw new Error("the response belongs to another request");
      if (wishes.needsStart && lacksStart(response)) throw new Error("no leader confirms where the stream starts");
      if (response.ok && wishes.isStream) return {member, response, text: "", body: response.ack ?? null, span, token};
      const content = await contentOf(response, span);
      if (response.status === 503 && problemOf(content.text)?.reason === "other-cluster") throw new OtherCluster();
      span.close();
      return {member, response, text: content.text, body: content.body, span, token};
    } catch (error) {
      const reason = span.isOver ? span.reason : undefined;
      span.abort();
      throw reason ?? error;
    }
  }

  /**
   * Settles when the member has said who is in the cluster, now or lately.
   * @param {Member} member
   * @param {Identity} identity
   * @param {Tries} tries
   */
  #heard(member, identity, tries) {
    const now = performance.now();
    if (member.heard && now < member.staleAt) return member.heard;
    const heard = this.#hear(member, identity, tries.hearingPatience(member));
    const share = () => {
      member.staleAt = now + kHearAgainMs;
      return member.heard = heard;
    };
    return kEndsWithRequest ? heard.then(share) : share();
  }

  /**
   * Asks a member who is in the cluster.
   * @param {Member} member
   * @param {Identity} identity
   * @param {number} patience
   */
  async #hear(member, identity, patience) {
    const request = {method: "GET", path: "/v1/cluster", wishes: {}, identity};
    const {response, text, body} = await this.#exchange(member, request, kHearAgainMs, kHearingMs * patience);
    // A broker that refuses this will refuse the request itself, and say why.
    if (problemOf(text)) return;
    const clusterId = body?.cluster_id ?? "";
    if (!this.members.recognize(clusterId)) throw new OtherCluster();
    // A node without a cluster does not know the members of this one.
    if (!this.#learns || clusterId !== this.members.clusterId) return;
    if (!Array.isArray(body?.members)) throw new Error(`status ${response.status} for /v1/cluster, not from a broker`);
    /** @type {{node: string, http: string}[]} */
    const members = body.members;
    this.members.learn(members.map(({http}) => http));
    this.#leader = members.find(({node}) => node === body.leader)?.http;
  }

  /**
   * Goes on with the leader. Browsers hide where a redirect leads.
   * @param {Exchange} exchange
   * @param {Signed} request
   * @param {Span} span
   */
  async #follow({member, response}, {identity}, span) {
    // The leader may have joined since the members were learned.
    await span.race(this.#hear(member, identity, 1)).catch(() => {});
    const location = response.headers.get("Location");
    const to = location ? this.members.addressOf(new URL(location, member.origin)) : this.#leader;
    const text = `${member.host}: redirected to ${to}`;
    const detail = this.goTo(to) ? text : `${text}, which is no known member`;
    const error = new WeirError("no-leader", detail, {safeToRetry: true});
    return new Failure(error, {isMaybeDone: false, mayRepeat: true});
  }
}

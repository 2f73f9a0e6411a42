// The state machine behind all subscriptions of a client. It owns their sockets, their transport, the early renewal of
// their token and their backoff. A Subscription knows only its cursor, and asks for a stream from there.
//
// The transport changes from websocket to http when a handshake fails or is late, and back when a socket works that is
// tried in the background. The `state` that applications see follows from the health of the subscriptions.

import {Backoff} from "./backoff.js";
import {Countdown} from "./countdown.js";
import {WeirError, closedError} from "./error.js";
import {Feed} from "./feed.js";
import {sharersOf} from "./identity.js";
import {Lines} from "./lines.js";
import {pauseAfter} from "./members.js";
import {requestOf} from "./request.js";
import {isOffline, onNetworkChange} from "./runtime.js";
import {SharedSocket} from "./sockets.js";
import {onAbort} from "./span.js";
import {StreamTokens} from "./stream_tokens.js";
import {chooseStreams} from "./transports.js";
import {Tries} from "./tries.js";
import {Turns} from "./turns.js";

// Brokers send heartbeats this often.
const kProbeEveryMaxMs = 15_000;
// Subscriptions wait this long for a handshake, and then use HTTP until it succeeds.
const kHandshakeLateMs = 3_000;
// A socket is tried again after about a second, and then ever less often.
const kSocketRetryFirst = 4;
const kSocketRetryMaxMs = 30_000;
// A WebSocket shows no part of a message, so a large one on a slow link looks like silence. Each socket that ends in
// silence doubles the next one's patience. Sixteen times the default carries an event of 1 MiB at 60 kbit/s.
const kDoublingsMax = 4;
// After so many tries in a row without a broker's response, the state is "offline".
const kOfflineAfter = 4;
/** What a subscription gets from a socket that does not work. No broker's refusal has this status and no problem. */
const kNoSocket = {status: 426, ok: false, headers: {get: () => null}, text: async () => ""};

/**
 * @typedef {import("./identity.js").Identity} Identity
 * @typedef {import("./members.js").Member} Member
 * @typedef {import("./requests.js").Exchange} Exchange
 * @typedef {import("./requests.js").Request} Request
 * @typedef {import("./weir.js").State} State
 * @typedef {"connecting" | "live" | "stale"} Health
 * @typedef {{identity: Identity, stop: (reason: unknown) => void}} Subscriber
 * @typedef {import("./requests.js").Wishes & {identity: Identity, isFirm?: boolean}} Wishes `isFirm`: the caller has
 *     set this deadline, so it includes the wait behind other subscriptions
 * @typedef {{request: Request, identity: Identity, tries: Tries, onProgress: () => void, isQueued: boolean}} Attempt
 *
 * @typedef {object} Stream The messages of one subscription on one connection.
 * @property {() => Promise<Record<string, any>[] | null>} next null at the end
 * @property {() => void} close
 * @property {unknown} error why it has ended; nothing after an orderly end, which a proxy may also make of a cut
 * @property {boolean} isHandedOver It was ended on purpose, and the next stream takes over without a notice.
 * @property {string} token
 * @property {(health: Health) => void} onHealth
 */

export class Connection {
  #requests;
  #openSocket;
  #mayUseHttp;
  /** @type {"websocket" | "http"} */
  #transport;
  /** @type {Set<SharedSocket>} */
  #sockets = new Set();
  #socketFailures = 0;
  #silences = 0;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #socketTimer;
  #turns;
  #backoff = new Backoff(() => this.#onFailedTry());
  /** How many streams or pages are being asked for. */
  #attempts = 0;
  #tokens = new StreamTokens(() => this.#sockets.forEach((socket) => socket.followTokens()));
  /** @type {Map<Subscriber, Health>} */
  #subscribers = new Map();
  #counts = {connecting: 0, live: 0, stale: 0};
  /** The device has no network, and no broker has responded since it said so. */
  #isOffline = false;
  #isSignedOut = false;
  #isClosed = false;
  #unwatchNetwork = () => {};
  /** @type {Set<(state: State) => void>} */
  #listeners = new Set();
  /** @type {State} */
  #announced = "idle";

  /** @param {import("./requests.js").Requests} requests @param {import("./weir.js").ConnectOptions} options */
  constructor(requests, options) {
    const {openSocket, mayUseHttp} = chooseStreams(options);
    this.#requests = requests;
    this.#openSocket = openSocket;
    /** For a new subscription or hold. */
    this.identity = sharersOf(requests.newIdentity);
    this.#mayUseHttp = mayUseHttp;
    this.#transport = openSocket ? "websocket" : "http";
    this.#turns = new Turns(options, requests.members);
  }

  /** @returns {State} */
  get state() {
    if (this.#isClosed) return "closed";
    if (this.#isSignedOut) return "signed-out";
    if (this.#subscribers.size === 0) return "idle";
    if (this.#isOffline || this.#backoff.failures >= kOfflineAfter) return "offline";
    if (this.#counts.connecting > 0 || this.#backoff.failures > 0) return "connecting";
    return this.#counts.stale > 0 ? "stale" : "live";
  }

  /** @param {(state: State) => void} listener */
  onState(listener) {
    const own = (/** @type {State} */ state) => listener(state);
    this.#listeners.add(own);
    return () => void this.#listeners.delete(own);
  }

  /** @param {Subscriber} subscriber */
  join(subscriber) {
    if (this.#isClosed) throw closedError();
    if (this.#subscribers.size === 0) {
      this.#isOffline = isOffline();
      this.#unwatchNetwork = onNetworkChange(() => this.#onNetworkChange());
    }
    this.#isSignedOut = false;
    this.#subscribers.set(subscriber, "connecting");
    this.#counts.connecting++;
    this.#announce();
  }

  /** @param {Subscriber} subscriber @param {Health} health */
  report(subscriber, health) {
    const before = this.#subscribers.get(subscriber);
    if (before === undefined) return;
    this.#counts[before]--;
    this.#counts[health]++;
    this.#subscribers.set(subscriber, health);
    this.#announce();
  }

  /** @param {Subscriber} subscriber @param {unknown} [error] that has ended it */
  leave(subscriber, error) {
    const health = this.#subscribers.get(subscriber);
    if (health === undefined) return;
    this.#counts[health]--;
    this.#subscribers.delete(subscriber);
    if (subscriber.identity.isPersonal) this.#tokens.forget(subscriber.identity);
    this.#isSignedOut ||= error instanceof WeirError && error.code === "unauthenticated";
    if (this.#subscribers.size === 0) this.#rest();
    this.#announce();
  }

  close() {
    this.#isClosed = true;
    for (const subscriber of [...this.#subscribers.keys()]) subscriber.stop(closedError());
    this.#announce();
  }

  /**
   * Opens a stream of `GET /v1/events`, by the transport that works.
   * @param {Wishes} wishes
   */
  open(wishes) {
    return this.#inTime({...wishes, isStream: true}, async (attempt) => {
      while (true) {
        const opened = await (this.#transport === "websocket" ? this.#openFeed(attempt) : this.#openLines(attempt));
        if (opened) return opened;
      }
    });
  }

  /**
   * Sends any other `GET /v1/events` of a subscription, with the same backoff and time limit.
   * @param {Wishes} wishes
   */
  read(wishes) {
    return this.#inTime(wishes, ({request, tries}) => this.#requests.sendInTurn(request, tries));
  }

  /**
   * Publishes for a hold. Returns nothing if no socket works.
   * @param {string} path of the same publish over HTTP
   * @param {Wishes} wishes
   * @param {(channel: import("./sockets.js").Channel) => import("./sockets.js").Tenant} make
   */
  async publish(path, wishes, make) {
    if (this.#transport !== "websocket") return void this.#retrySocketLater();
    const work = (/** @type {Attempt} */ attempt) => this.#onSocket(attempt, make);
    return this.#inTime({...wishes, isStream: true, isFirm: true}, work, ["POST", path]);
  }

  /**
   * Does the work until the deadline. For a subscription, time offline does not count, nor does waiting behind others
   * that work.
   * @template T
   * @param {Wishes} wishes
   * @param {(attempt: Attempt) => Promise<T>} work
   */
  async #inTime({deadline = this.#requests.deadline, signal, isFirm, ...wishes}, work,
      [method, path] = ["GET", "/v1/events"]) {
    const stop = new AbortController();
    const request = requestOf(method, path, {...wishes, signal: stop.signal});
    const tries = new Tries(request, {shared: this.#backoff});
    /** @type {Attempt} */
    const attempt = {request, identity: wishes.identity, tries, isQueued: false, onProgress() {
      if (!isFirm && !tries.isRefused) countdown.restart();
    }};
    const isPaused = () =>
      method === "GET" && (this.#isOffline || (attempt.isQueued && !isFirm && this.#backoff.failures === 0));
    const countdown = new Countdown(deadline, isPaused, () => {
      stop.abort(wishes.identity.trouble ?? tries.summary());
    });
    const unwatch = onAbort(signal, () => stop.abort(signal?.reason));
    this.#attempts++;
    try {
      const result = await work(attempt);
      if (!signal?.aborted) this.#onReached(wishes.identity);
      return result;
    } finally {
      countdown.stop();
      unwatch();
      if (--this.#attempts === 0) this.#backoff.reset();
      this.#announce();
    }
  }

  /**
   * Returns nothing if the transport has changed meanwhile.
   * @param {Attempt} attempt
   */
  async #openFeed(attempt) {
    const {path, wishes} = attempt.request;
    const barrier = (/** @type {Member} */ member) =>
      this.#requests.passBarrier(member, /** @type {Identity} */ (wishes.identity));
    const query = new URLSearchParams(path.slice(path.indexOf("?")));
    const keys = /** @type {any} */ (wishes.query).key;
    const exchange = await this.#onSocket(attempt, (channel) => new Feed(query, keys, channel, barrier));
    return exchange && {exchange, stream: /** @type {Stream} */ (exchange.response.feed)};
  }

  /**
   * Finds a socket whose broker accepts the tenant. Returns nothing if the transport has changed meanwhile.
   * @param {Attempt} attempt
   * @param {(channel: import("./sockets.js").Channel) => import("./sockets.js").Tenant} make
   */
  async #onSocket({request, identity, tries, onProgress}, make) {
    /** @type {import("./transports.js").Transport} */
    const transport = async (member, _, span) => {
      while (this.#transport === "websocket") {
        if (span.isOver) throw span.reason;
        this.#tokens.use(identity);
        const shared = this.#socketFor(member, identity.last);
        const socket = shared ?? this.#newSocket(member, identity.last);
        const replied = socket.admit(make, identity, span, () => (span.touch(), onProgress()));
        if (!shared) socket.connect(/** @type {import("./socket_calls.js").Open} */ (this.#openSocket));
        const reply = await replied;
        if (reply.status !== 429 || !socket.isFull) return reply;
      }
      return kNoSocket;
    };
    try {
      const onSocket = {...request, wishes: {...request.wishes, transport}};
      const exchange = await this.#requests.sendNow(onSocket, tries, Infinity);
      exchange.span.hold();
      return exchange;
    } catch (error) {
      if (error instanceof WeirError && error.code === "refused" && error.status === kNoSocket.status) return undefined;
      throw error;
    }
  }

  /**
   * Returns nothing if the transport has changed meanwhile.
   * @param {Attempt} attempt
   */
  async #openLines(attempt) {
    const {request, tries} = attempt;
    attempt.isQueued = true;
    const turn = await this.#turns.take(request.wishes.signal);
    attempt.isQueued = false;
    try {
      if (this.#transport !== "http") return void turn.end();
      const exchange = await this.#requests.sendNow(request, tries, Infinity);
      const stream = new Lines(exchange, this.#requests.silenceTimeout);
      exchange.span.onEnd(turn.end);
      turn.begin(stream);
      // A socket has begun to work meanwhile.
      if (this.#transport !== "http") stream.handOver();
      this.#retrySocketLater();
      return {exchange, stream};
    } catch (error) {
      turn.end();
      throw error;
    }
  }

  /** @param {Member} member @param {string} token */
  #socketFor(member, token) {
    for (const socket of this.#sockets) if (socket.fits(member, token)) return socket;
    return undefined;
  }

  /** @param {Member} member @param {string} token */
  #newSocket(member, token) {
    const {silenceTimeout, answerTimeout} = this.#requests;
    const probeEvery = Math.min(silenceTimeout / 3, kProbeEveryMaxMs);
    const late = Math.min(kHandshakeLateMs, answerTimeout / 2);
    const silence = () => probeEvery * 2 ** Math.min(this.#silences, kDoublingsMax);
    /** @type {SharedSocket} */
    const socket = new SharedSocket(member, token, {probeEvery, late, silence}, {
      onWorks: () => this.#returnToSockets(),
      onUnavailable: () => this.#fallBack(socket),
      onAlive: () => {
        this.#silences = 0;
        this.#onHeard();
      },
      onSilent: () => this.#silences++,
      onEnd: () => {
        this.#sockets.delete(socket);
        this.#retrySocketLater();
      },
    });
    this.#sockets.add(socket);
    return socket;
  }

  /** @param {SharedSocket} socket */
  #fallBack(socket) {
    if (!this.#mayUseHttp) return;
    this.#transport = "http";
    // The member itself may be gone, which a short request shows soonest.
    socket.member.heard = undefined;
    socket.turnAway(kNoSocket);
  }

  #retrySocketLater() {
    const open = this.#openSocket;
    if (!open || this.#transport !== "http" || this.#socketTimer !== undefined || this.#subscribers.size === 0) return;
    this.#socketTimer = setTimeout(() => {
      this.#socketTimer = undefined;
      if (this.#backoff.failures > 0) return this.#retrySocketLater();
      const member = this.#requests.members.current;
      const [{identity}] = this.#subscribers.keys();
      const other = this.#socketFor(member, identity.last);
      if (other?.isWorking) this.#returnToSockets();
      else if (!other) this.#newSocket(member, identity.last).connect(open);
    }, pauseAfter(kSocketRetryFirst + this.#socketFailures++, kSocketRetryMaxMs));
  }

  #cancelSocketRetry() {
    clearTimeout(this.#socketTimer);
    this.#socketTimer = undefined;
    this.#socketFailures = 0;
  }

  #returnToSockets() {
    this.#transport = "websocket";
    this.#cancelSocketRetry();
    this.#turns.endAll();
  }

  /** @param {Identity} identity */
  #onReached(identity) {
    if (this.#subscribers.size === 0) return;
    this.#backoff.reset();
    this.#tokens.use(identity);
    this.#onHeard();
  }

  #onHeard() {
    this.#isOffline = false;
    this.#announce();
  }

  #onFailedTry() {
    // An outage says nothing about WebSockets.
    this.#socketFailures = 0;
    this.#isOffline = isOffline();
    this.#announce();
  }

  #onNetworkChange() {
    this.#isOffline = isOffline();
    // Connections of the former network may be dead without a sign.
    for (const socket of this.#sockets) socket.probe(this.#requests.answerTimeout);
    if (!this.#isOffline) {
      this.#backoff.reset();
      this.#cancelSocketRetry();
      this.#retrySocketLater();
      this.#turns.endAll();
    }
    this.#announce();
  }

  /** Without subscriptions, no socket, timer or listener is left. */
  #rest() {
    for (const socket of this.#sockets) socket.close();
    this.#cancelSocketRetry();
    this.#tokens.clear();
    this.#unwatchNetwork();
    if (this.#openSocket) this.#transport = "websocket";
  }

  /** Listeners run later and each alone, so that they can neither disturb a transition nor each other. */
  #announce() {
    const {state} = this;
    if (state === this.#announced) return;
    this.#announced = state;
    for (const listener of this.#listeners) queueMicrotask(() => this.#listeners.has(listener) && listener(state));
  }
}

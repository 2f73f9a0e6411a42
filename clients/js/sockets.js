// One WebSocket that subscriptions and holds share. Its Connection decides when there is one. All its tenants have its
// token.

// Pages cannot see pings, so the client asks for a sign of life: it ends this subscription, which never exists.
const kProbeSid = 0;
// A subscription that is refused may ask again in another way, and those that return from HTTP need a moment. A socket
// without subscriptions waits this long for them.
const kUnusedMs = 1_000;

/**
 * @typedef {import("./transports.js").Reply} Reply
 *
 * @typedef {object} Channel A tenant's part of the socket.
 * @property {(message: object) => void} send adds its `sid`
 * @property {(frame: string) => boolean} request adds its `rid`; false: the socket is not open
 * @property {() => void} close
 * @property {() => void} disconnect closes the whole socket
 * @property {() => string} token
 * @property {import("./members.js").Member} member
 *
 * @typedef {object} Tenant A subscription, or a held key.
 * @property {Promise<Reply>} reply
 * @property {(reply: Reply) => void} respond
 * @property {() => void} begin sends its first message
 * @property {(message: Record<string, any>, size: number) => boolean} receive returns whether more will come
 * @property {() => void} end sends its last message
 * @property {(error: unknown) => void} fail
 * @property {(health: import("./connection.js").Health) => void} onHealth
 * @property {boolean} [isHandedOver] It was ended to resume on another socket.
 *
 * @typedef {object} Times
 * @property {number} probeEvery
 * @property {() => number} silence for how long after a probe nothing may come; also how long the handshake may take
 * @property {number} late after which a handshake is reported as late
 *
 * @typedef {object} Owner
 * @property {() => void} onWorks The first message has come.
 * @property {() => void} onUnavailable The handshake has failed, or is late.
 * @property {() => void} onAlive A probe got its response.
 * @property {() => void} onSilent The socket has worked, and is about to end because nothing came.
 * @property {() => void} onEnd
 */

/** It is closed when its last subscription ends. */
export class SharedSocket {
  /** @type {import("./socket_calls.js").Connection | undefined} */
  #socket;
  #times;
  #owner;
  #token;
  /** @type {"opening" | "open" | "working" | "closed"} */
  #state = "opening";
  /** @type {Map<number, Tenant>} */
  #feeds = new Map();
  /** @type {WeakMap<Tenant, {identity: import("./identity.js").Identity, span: import("./span.js").Span}>} */
  #terms = new WeakMap();
  /**
   * The subscriptions that the broker has not confirmed, each with what it calls while events of others are ahead.
   * @type {Map<number, () => void>}
   */
  #unconfirmed = new Map();
  #lastSid = kProbeSid;
  /** How many tokens were sent that the broker has not acknowledged. */
  #tokensInFlight = 0;
  /** @type {"heard" | "probed" | "stale"} */
  #liveness = "heard";
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #unusedTimer;
  /** The broker allows no more subscriptions on it. */
  isFull = false;

  /** @param {import("./members.js").Member} member @param {string} token @param {Times} times @param {Owner} owner */
  constructor(member, token, times, owner) {
    this.member = member;
    this.#token = token;
    this.#times = times;
    this.#owner = owner;
  }

  get isWorking() {
    return this.#state === "working";
  }

  /**
   * Whether it has room for a tenant that asks this member with this token.
   * @param {import("./members.js").Member} member
   * @param {string} token
   */
  fits(member, token) {
    return this.member === member && this.#token === token && !this.isFull;
  }

  /** @param {import("./socket_calls.js").Open} open */
  connect(open) {
    this.#after(this.#times.late, () => {
      this.#after(this.#times.silence(), () => this.#endInSilence());
      this.#owner.onUnavailable();
    });
    try {
      this.#socket = open(this.member, "/v1/ws?prefer=full-cursors", {
        onOpen: () => this.#begin(),
        onMessage: (text) => this.#receive(text),
        onEnd: (reason) => this.#break(reason),
      });
    } catch (error) {
      // A page's security policy may forbid WebSockets.
      this.#break(error);
    }
  }

  /**
   * Settles with the broker's first word about the tenant, which stays until the span ends.
   * @param {(channel: Channel) => Tenant} make
   * @param {import("./identity.js").Identity} identity
   * @param {import("./span.js").Span} span
   * @param {() => void} onProgress
   */
  admit(make, identity, span, onProgress) {
    const sid = ++this.#lastSid;
    const feed = make({
      send: (message) => void (this.#feeds.has(sid) && this.#send({...message, sid})),
      request: (frame) => this.#sendText(`{"rid":${sid},${frame.slice(1)}`),
      close: () => span.abort(),
      disconnect: () => this.close(new Error("the WebSocket was closed to end a hold")),
      token: () => this.#token,
      member: this.member,
    });
    this.#feeds.set(sid, feed);
    this.#terms.set(feed, {identity, span});
    this.#unconfirmed.set(sid, onProgress);
    feed.begin();
    span.onEnd(() => {
      feed.end();
      feed.fail(span.reason);
      this.#forget(sid, 0);
    });
    return feed.reply;
  }

  /**
   * Unless the socket works, gives its subscriptions this reply. The handshake continues without them.
   * @param {Reply} reply
   */
  turnAway(reply) {
    if (this.#state === "working") return;
    const feeds = [...this.#feeds.values()];
    for (const feed of feeds) feed.respond(reply);
    for (const feed of feeds) feed.end();
    this.#feeds.clear();
    this.#unconfirmed.clear();
  }

  /** Takes the new token of a tenant without interrupting it. Tenants with another token leave for another socket. */
  followTokens() {
    const tokenOf = (/** @type {Tenant} */ feed) => this.#terms.get(feed)?.identity.last;
    const feeds = [...this.#feeds.values()];
    const token = feeds.map(tokenOf).find((one) => one && one !== this.#token);
    if (!token) return;
    for (const feed of feeds.filter((one) => tokenOf(one) !== token)) {
      feed.isHandedOver = true;
      this.#terms.get(feed)?.span.abort();
    }
    this.#token = token;
    if (this.#state !== "opening") this.#sendToken();
  }

  /**
   * Asks for a sign of life.
   * @param {number} silence for how long nothing may come
   */
  probe(silence) {
    if (this.#state !== "working") return;
    if (this.#liveness === "heard") this.#liveness = "probed";
    this.#send({op: "unsub", sid: kProbeSid});
    const untilStale = Math.min(silence, this.#times.probeEvery) / 2;
    this.#after(untilStale, () => {
      this.#liveness = "stale";
      this.#report("stale");
      this.#after(silence - untilStale, () => this.#endInSilence());
    });
  }

  /** @param {unknown} [reason] */
  close(reason) {
    if (this.#state === "closed") return;
    this.#state = "closed";
    clearTimeout(this.#timer);
    clearTimeout(this.#unusedTimer);
    this.#socket?.close();
    this.#report("connecting");
    for (const feed of this.#feeds.values()) feed.fail(reason);
    this.#feeds.clear();
    this.#owner.onEnd();
  }

  /** @param {number} ms @param {() => void} step */
  #after(ms, step) {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(step, ms);
  }

  /** @param {object} message */
  #send(message) {
    this.#sendText(JSON.stringify(message));
  }

  /**
   * Returns whether it was sent.
   * @param {string} text
   */
  #sendText(text) {
    const isOpen = this.#state === "open" || this.#state === "working";
    if (isOpen) this.#socket?.send(text);
    return isOpen;
  }

  #sendToken() {
    this.#tokensInFlight++;
    this.#send({op: "auth", rid: 0, token: this.#token});
  }

  #begin() {
    if (this.#state !== "opening") return;
    this.#state = "open";
    if (this.#token) this.#sendToken();
    else if (this.#feeds.size === 0) this.#send({op: "unsub", sid: kProbeSid});
    for (const feed of this.#feeds.values()) feed.begin();
  }

  /** @param {string} text */
  #receive(text) {
    if (this.#state === "closed") return;
    let message;
    try {
      message = Object(JSON.parse(text));
    } catch (error) {
      return this.#break(error);
    }
    if (this.#state !== "working" || this.#liveness !== "heard") this.#noteLife();
    // Only tokens have the `rid` 0.
    const [op, sid] = [message.op, message.sid ?? (message.rid || undefined)];
    if (op === "event") for (const onProgress of this.#unconfirmed.values()) onProgress();
    if (sid === kProbeSid) this.#owner.onAlive();
    else if (this.#feeds.has(sid)) this.#deliver(sid, message, text.length);
    else if (sid !== undefined) return;
    else if (op === "ack") this.#tokensInFlight--;
    else if (op === "hold-lost") this.#tellOfLoss(message);
    else if (op === "goaway" || op === "error") this.#endAsTold(message);
  }

  #noteLife() {
    const isFirst = this.#state !== "working";
    if (this.#liveness === "stale") this.#report("live");
    this.#state = "working";
    this.#liveness = "heard";
    // A timer that a message has set is not throttled in a hidden tab.
    this.#after(this.#times.probeEvery, () => this.probe(this.#times.silence()));
    if (!isFirst) return;
    this.#closeIfUnused(kUnusedMs);
    this.#owner.onWorks();
  }

  /** @param {number} sid @param {Record<string, any>} message @param {number} size */
  #deliver(sid, message, size) {
    const {problem} = message;
    this.#unconfirmed.delete(sid);
    if (problem?.type.endsWith(":quota") && !problem.safe_to_retry && this.#feeds.size > 1) this.isFull = true;
    if (this.#feeds.get(sid)?.receive(message, size)) return;
    this.#forget(sid, problem?.type.endsWith(":bad-request") ? kUnusedMs : 0);
  }

  /** @param {Record<string, any>} message a `hold-lost`, which names a key and no tenant */
  #tellOfLoss(message) {
    for (const [sid, feed] of [...this.#feeds]) if (!feed.receive(message, 0)) this.#forget(sid, kUnusedMs);
  }

  /** @param {Record<string, any>} message a `goaway`, or an error of the whole socket */
  #endAsTold(message) {
    // On a slow link, the broker may give up waiting for a token that is on its way. That refuses no token.
    const isOvertaken = message.problem?.status === 401 && this.#tokensInFlight > (message.rid === 0 ? 1 : 0);
    for (const [sid, feed] of isOvertaken ? [] : this.#feeds) {
      feed.receive({...message, cursor: message.cursors?.[sid]}, 0);
    }
    this.close(new Error("the broker ended the WebSocket"));
  }

  #endInSilence() {
    if (this.isWorking) this.#owner.onSilent();
    this.#break(new Error("the WebSocket is silent"));
  }

  /** @param {unknown} reason */
  #break(reason) {
    if (this.#state === "opening" || this.#state === "open") this.#owner.onUnavailable();
    this.close(reason);
  }

  /** @param {import("./connection.js").Health} health */
  #report(health) {
    for (const feed of this.#feeds.values()) feed.onHealth(health);
  }

  /** @param {number} sid @param {number} grace how long the socket waits for another subscription */
  #forget(sid, grace) {
    this.#unconfirmed.delete(sid);
    if (this.#feeds.delete(sid)) this.#closeIfUnused(grace);
  }

  /** @param {number} grace */
  #closeIfUnused(grace) {
    if (this.#feeds.size > 0) return;
    clearTimeout(this.#unusedTimer);
    if (grace > 0) this.#unusedTimer = setTimeout(() => this.#closeIfUnused(0), grace);
    else this.close();
  }
}

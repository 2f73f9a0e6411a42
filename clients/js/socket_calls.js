// A worker's requests on a shared WebSocket, which costs a fraction of the processor time of HTTP. Each looks like an
// HTTP exchange, so retries, failover and errors are the same. While no socket is open, requests use HTTP.

// In characters. A longer message would hold up the others, and could exceed the limit of a broker with small events.
const kFrameSizeMax = 16 * 1_024;
// A broker refuses more claims in progress on one connection.
const kCallsMax = 256;
// A member gets a new socket no more often than this, whether a proxy refuses them or each request has another token.
const kReopenMs = 5_000;
// A socket that has not opened, or has had no request, for this long is closed.
const kIdleMs = 10_000;
const kNoHeaders = {get: () => null};
const ignore = () => {};

/**
 * @typedef {import("./members.js").Member} Member
 * @typedef {import("./transports.js").Reply} Reply
 * @typedef {import("./transports.js").Transport} Transport
 * @typedef {{onOpen: () => void, onMessage: (text: string) => void, onEnd: (reason: unknown) => void}} Listener
 * @typedef {{send: (text: string) => void, close: () => void}} Connection
 * @typedef {(member: Member, path: string, listener: Listener) => Connection} Open Calls the listener only after it
 *     has returned.
 */

/** @type {Open} */
export function openWebSocket({url}, path, {onOpen, onMessage, onEnd}) {
  const socket = new WebSocket(url.replace(/^http/, "ws") + path);
  socket.onopen = onOpen;
  socket.onmessage = ({data}) => onMessage(data);
  // A WebSocket that a page's security policy forbids is never closed.
  socket.onerror = () => onEnd(new Error("the WebSocket failed"));
  socket.onclose = ({code}) => onEnd(new Error(`the WebSocket was closed with code ${code}`));
  return socket;
}

/** @param {Record<string, any>} message an `ack` or an `error` @param {string} text as it came @returns {Reply} */
export function replyOf(message, text) {
  const {op, problem} = message;
  if (op === "ack") return {status: 200, ok: true, headers: kNoHeaders, text: async () => text, ack: message};
  return {status: problem.status, ok: false, headers: kNoHeaders, text: async () => JSON.stringify(problem)};
}

class CallSocket {
  /** @type {Connection | undefined} */
  #connection;
  /**
   * A retired socket takes no more requests, and is closed after the last response.
   * @type {"opening" | "open" | "retired" | "closed"}
   */
  #state = "opening";
  /** @type {Map<number, {resolve: (reply: Reply) => void, reject: (reason: unknown) => void}>} */
  #calls = new Map();
  #lastRid = 0;
  /** @type {any} */
  #timer;
  madeAt = performance.now();

  /** @param {Open} open @param {Member} member @param {string | undefined} authorization */
  constructor(open, member, authorization) {
    this.authorization = authorization;
    // The response to either shows that the broker admits this client. If it does not, HTTP will say why.
    const token = authorization?.slice("Bearer ".length);
    const greeting = JSON.stringify(token ? {op: "auth", rid: 0, token} : {op: "unsub", sid: 0});
    try {
      this.#connection = open(member, "/v1/ws", {
        onOpen: () => this.#connection?.send(greeting),
        onMessage: (text) => this.#receive(text),
        onEnd: (reason) => this.#close(reason),
      });
      this.#closeWhenIdle();
    } catch (error) {
      // A page's security policy may forbid WebSockets.
      this.#close(error);
    }
  }

  get isUsable() {
    return this.#state === "opening" || this.#state === "open";
  }

  get hasCapacity() {
    return this.#state === "open" && this.#calls.size < kCallsMax;
  }

  /** @param {string} frame @param {import("./span.js").Span} span @returns {Promise<Reply>} */
  call(frame, span) {
    return new Promise((resolve, reject) => {
      if (span.isOver) throw span.reason;
      const rid = ++this.#lastRid;
      this.#calls.set(rid, {resolve, reject});
      this.#connection?.send(`{"rid":${rid},${frame.slice(1)}`);
      span.onEnd(() => {
        reject(span.reason);
        // The connection may be dead without a sign.
        if (this.#calls.delete(rid)) this.retire();
      });
    });
  }

  retire() {
    if (this.#state === "closed") return;
    this.#state = "retired";
    if (this.#calls.size === 0) this.#close(undefined);
  }

  #closeWhenIdle() {
    const seen = this.#lastRid;
    const isIdle = () => this.#lastRid === seen && this.#calls.size === 0;
    this.#timer = setTimeout(() => (isIdle() ? this.#close(undefined) : this.#closeWhenIdle()), kIdleMs);
    this.#timer.unref?.();
  }

  /** @param {string} text */
  #receive(text) {
    let message;
    try {
      message = JSON.parse(text);
    } catch (error) {
      return this.#close(error);
    }
    const {op, rid, sid, problem} = message ?? {};
    if (this.#state === "opening") {
      if (op === "ack" || sid === 0) this.#state = "open";
      else this.#close(undefined);
      return;
    }
    const isResponse = typeof rid === "number" && (op === "ack" || (op === "error" && problem));
    if (!isResponse) return this.#close(new Error(problem?.detail ?? "the broker ended the WebSocket"));
    const call = this.#calls.get(rid);
    if (!call) return;
    this.#calls.delete(rid);
    call.resolve(replyOf(message, text));
    // V8 keeps a Map's outgrown tables until a full collection. They would keep each response, too.
    call.resolve = call.reject = ignore;
    if (this.#state === "retired") this.retire();
  }

  /** @param {unknown} reason */
  #close(reason) {
    if (this.#state === "closed") return;
    this.#state = "closed";
    clearTimeout(this.#timer);
    this.#connection?.close();
    for (const {reject} of this.#calls.values()) reject(reason);
    this.#calls.clear();
  }
}

/**
 * Returns a transport that sends the requests which have a frame on one socket for each member.
 * @param {Transport} http
 * @param {Open} open
 */
export function callTransport(http, open) {
  /** @type {Map<string, CallSocket>} */
  const sockets = new Map();
  /** @type {Transport} */
  const send = (member, message, span) => {
    const {frame, headers: {authorization}} = message;
    if (frame === undefined || frame.length > kFrameSizeMax) return http(member, message, span);
    const socket = sockets.get(member.url);
    if (socket?.isUsable && socket.authorization === authorization) {
      if (socket.hasCapacity) return socket.call(frame, span);
    } else if (!socket || performance.now() >= socket.madeAt + kReopenMs) {
      socket?.retire();
      sockets.set(member.url, new CallSocket(open, member, authorization));
    }
    return http(member, message, span);
  };
  return {send, close: () => sockets.forEach((socket) => socket.retire())};
}

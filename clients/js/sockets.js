// A browser's subscriptions on one WebSocket, because a page gets only six HTTP connections to a host. Each looks like
// the response of `GET /v1/events?follow=1`, so failover, tokens and resuming work as they do without a WebSocket.

import {Feed} from "./feed.js";

// Browsers hide pings, so a page asks for a sign of life: it ends this subscription, which never exists.
const kProbeSid = 0;
// A subscription that an older broker does not understand asks again in another way. Its WebSocket waits this long.
const kSecondAskMs = 1_000;

/** @typedef {import("./transports.js").Transport} Transport */

/** One WebSocket, which is closed when its last subscription ends. */
class SharedSocket {
  #socket;
  #probeEvery;
  #onEnd;
  /** @type {Map<number, Feed>} */
  #feeds = new Map();
  #lastSid = kProbeSid;
  #wasOpen = false;
  #isProbed = false;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer;
  /** The broker allows no more subscriptions on it. */
  isFull = false;

  /** @param {string} origin @param {string} token @param {number} silenceTimeout @param {() => void} onEnd */
  constructor(origin, token, silenceTimeout, onEnd) {
    this.origin = origin;
    this.token = token;
    this.#probeEvery = Math.min(silenceTimeout / 3, 15_000);
    this.#onEnd = onEnd;
    this.#socket = new WebSocket(`${origin.replace(/^http/, "ws")}/v1/ws?prefer=full-cursors`);
    this.#socket.onopen = () => this.#begin();
    this.#socket.onmessage = ({data}) => this.#receive(data);
    // A WebSocket that a page's security policy forbids is never closed.
    this.#socket.onerror = () => this.#end(new Error("the WebSocket failed"));
    this.#socket.onclose = ({code}) => this.#end(new Error(`the WebSocket was closed with code ${code}`));
  }

  /** Whether a failure may mean that WebSockets do not get through. */
  get wasNeverOpen() {
    return !this.#wasOpen;
  }

  /**
   * Settles with the broker's first word about the subscription, which lasts until the span ends.
   * @param {URLSearchParams} query
   * @param {import("./span.js").Span} span
   */
  subscribe(query, span) {
    const sid = ++this.#lastSid;
    const feed = new Feed(query, (message) => this.#feeds.has(sid) && this.#send({...message, sid}));
    this.#feeds.set(sid, feed);
    if (this.#wasOpen) feed.begin();
    span.onEnd(() => {
      feed.cancel(span.reason);
      this.#forget(sid);
    });
    return feed.response;
  }

  /** @param {object} message */
  #send(message) {
    if (this.#socket.readyState === WebSocket.OPEN) this.#socket.send(JSON.stringify(message));
  }

  #begin() {
    this.#wasOpen = true;
    if (this.token) this.#send({op: "auth", rid: 0, token: this.token});
    for (const feed of this.#feeds.values()) feed.begin();
    this.#probeLater();
  }

  #probeLater() {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      if (this.#isProbed) return this.#end(new Error("the WebSocket is silent"));
      this.#isProbed = true;
      this.#send({op: "unsub", sid: kProbeSid});
      this.#probeLater();
    }, this.#probeEvery);
  }

  /** @param {string} text */
  #receive(text) {
    this.#isProbed = false;
    const message = JSON.parse(text);
    const {op, sid, problem} = message;
    if (sid === kProbeSid) {
      // A timer that a message has set is not throttled in a hidden tab.
      this.#probeLater();
      for (const feed of this.#feeds.values()) feed.beat();
    } else if (this.#feeds.has(sid)) {
      if (problem?.type.endsWith(":quota") && !problem.safe_to_retry && this.#feeds.size > 1) this.isFull = true;
      if (!this.#feeds.get(sid)?.receive(message, text)) this.#forget(sid, problem?.type.endsWith(":bad-request"));
    } else if (op === "goaway" || (op === "error" && (sid ?? null) === null)) {
      for (const [id, feed] of this.#feeds) feed.receive({...message, cursor: message.cursors?.[id]}, text);
      this.#end(new Error("the broker ended the WebSocket"));
    }
  }

  /** @param {number} sid */
  #forget(sid, mayAskAgain = false) {
    if (!this.#feeds.delete(sid)) return;
    if (mayAskAgain) setTimeout(() => this.#endIfUnused(), kSecondAskMs);
    else this.#endIfUnused();
  }

  #endIfUnused() {
    if (this.#feeds.size === 0) this.#end(undefined);
  }

  /** @param {unknown} reason */
  #end(reason) {
    clearTimeout(this.#timer);
    this.#socket.onopen = this.#socket.onmessage = this.#socket.onerror = this.#socket.onclose = null;
    this.#socket.close();
    for (const feed of this.#feeds.values()) feed.fail(reason);
    this.#feeds.clear();
    this.#onEnd();
  }
}

/**
 * Returns a transport for streams. Those to one member with one token share a WebSocket.
 * @param {Transport} fallback for where a proxy or the page's security policy allows no WebSocket
 * @param {number} silenceTimeout
 * @returns {Transport}
 */
export function socketTransport(fallback, silenceTimeout) {
  /** @type {Set<SharedSocket>} */
  const sockets = new Set();

  /** @param {string} origin @param {string} token */
  function socketTo(origin, token) {
    const shared = [...sockets].find((one) => one.origin === origin && one.token === token && !one.isFull);
    /** @type {SharedSocket} */
    const socket = shared ?? new SharedSocket(origin, token, silenceTimeout, () => sockets.delete(socket));
    sockets.add(socket);
    return socket;
  }

  return async (member, message, span) => {
    const token = message.headers.authorization?.slice("Bearer ".length) ?? "";
    const query = new URL(message.path, member.origin).searchParams;
    while (true) {
      if (span.isOver) throw span.reason;
      let socket;
      try {
        socket = socketTo(member.origin, token);
        const response = await socket.subscribe(query, span);
        if (response.status !== 429 || !socket.isFull) return response;
      } catch (error) {
        if (span.isOver || (socket && !socket.wasNeverOpen)) throw error;
        return fallback(member, message, span);
      }
    }
  };
}

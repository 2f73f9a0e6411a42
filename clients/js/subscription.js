// A subscription that survives its broker: after any break it goes on behind the last event that it handed out. Its
// Connection finds the streams.

import {badArgument, fromProblem, gapError} from "./error.js";
import {WeirEvent, msOf} from "./events.js";
import {filterQuery} from "./filter.js";
import {pauseAfter} from "./members.js";
import {onAbort, pause} from "./span.js";

const kWildcard = /[*+#]/;
// A stream that has lasted this long has worked, even without an event.
const kWorkedMs = 5_000;

/**
 * @typedef {import("./connection.js").Connection} Connection
 * @typedef {import("./requests.js").Requests} Requests
 * @typedef {import("./weir.js").SubscribeOptions} SubscribeOptions
 * @typedef {{exchange: import("./requests.js").Exchange, stream: import("./connection.js").Stream, at: number}} Opened
 */

/** What is kept from connection to connection. */
export class Subscription {
  #requests;
  #connection;
  #topics;
  #filter;
  #options;
  #consistency;
  #tell;
  #until;
  /** It reads one topic without another `until`, and so ends where that is closed. */
  #endsAtLast;
  /** @type {number | string | undefined} */
  #partition;
  /** Aborted when the caller's signal is, when the caller leaves, or when the client is closed. */
  #stop = new AbortController();
  #unwatch = () => {};
  /**
   * Everything up to here was handed out.
   * @type {string | undefined}
   */
  #cursor;
  #position = 0;
  #wasOpen = false;
  /**
   * When the first stream was asked for, by performance.now().
   * @type {number | undefined}
   */
  #beganAt;
  /** How many streams in a row broke before they had worked. */
  #failures = 0;
  /** The broker said why it ends the stream. */
  #isSentAway = false;
  /**
   * The member that it named instead.
   * @type {unknown}
   */
  #successor;
  /** The broker said that it may lack events. */
  #isBehind = false;
  /** @type {Promise<void> | undefined} */
  #subscribed;
  /** @type {Opened | undefined} */
  #opened;

  /**
   * @param {Requests} requests
   * @param {Connection} connection
   * @param {string | string[]} topics
   * @param {SubscribeOptions} options
   */
  constructor(requests, connection, topics, options) {
    this.#requests = requests;
    this.#connection = connection;
    this.identity = connection.identity();
    this.#topics = [topics].flat();
    this.#filter = filterQuery(options);
    if (options.removals && !options.onNotice) throw badArgument("removals needs onNotice, which gets them");
    this.#options = options;
    this.#consistency = options.consistency ?? "linear";
    this.#tell = options.onNotice ?? (() => {});
    this.#until = options.until ?? undefined;
    this.#endsAtLast = this.#until === undefined && this.#topics.length === 1 && !kWildcard.test(this.#topics[0]);
    this.#partition = options.partition;
  }

  /** @returns {import("./weir.js").Subscription} */
  events() {
    const events = this.#read();
    // A generator's own return() waits for a pending next(), and so for an event that may never come.
    const finish = events.return.bind(events);
    events.return = (value) => {
      this.stop();
      return finish(value);
    };
    return Object.assign(events, {subscribed: () => this.#subscribe()});
  }

  /** @param {unknown} [reason] with which subscribed() rejects */
  stop(reason) {
    this.#stop.abort(reason);
    this.#end(undefined);
  }

  /** @param {unknown} error */
  #end(error) {
    this.#unwatch();
    this.#connection.leave(this, error);
    this.#opened?.stream.close();
  }

  #subscribe() {
    return this.#subscribed ??= (async () => {
      const {signal} = this.#options;
      this.#unwatch = onAbort(signal, () => this.stop(signal?.reason));
      try {
        if (this.#stop.signal.aborted) throw this.#stop.signal.reason;
        if (this.#topics.length === 0) throw badArgument("name at least one topic or pattern, such as orders/**");
        this.#connection.join(this);
        if (this.#until === "latest") this.#until = await this.#latest();
        await this.#open();
      } catch (error) {
        this.#end(error);
        throw error;
      }
    })();
  }

  async *#read() {
    const {signal} = this.#stop;
    let failure;
    try {
      await this.#subscribe();
      for (let messages; (messages = await this.#next()) !== null;) {
        for (const message of messages) {
          if (signal.aborted || message.control === "finished") return;
          const event = message.control ? await this.#obey(message) : this.#take(message);
          if (event) yield event;
          // Without waiting for `finished`: by a reconnect, the topic may have expired.
          if (this.#endsAtLast && message.last) return;
        }
      }
    } catch (error) {
      // To abort is how an endless loop ends.
      if (!signal.aborted) throw failure = error;
    } finally {
      this.#end(failure);
    }
  }

  /** The next messages, from another stream if need be; null when all was read. */
  async #next() {
    while (!this.#stop.signal.aborted) {
      const opened = /** @type {Opened} */ (this.#opened);
      const messages = await opened.stream.next();
      this.#requests.newest.note(messages?.at(-1)?.cursor);
      if (messages !== null) return messages;
      opened.stream.close();
      if (this.#stop.signal.aborted) break;
      if (opened.stream.isHandedOver && !this.#isSentAway) await this.#open();
      else await this.#reconnect(opened);
    }
    return null;
  }

  /** @param {Opened} lost */
  async #reconnect({exchange, stream, at}) {
    this.#connection.report(this, "connecting");
    this.#requests.leave(exchange.member);
    this.#requests.goTo(this.#successor);
    this.#tell({kind: "lost", error: stream.error ?? new Error("the broker ended the stream")});
    if (performance.now() - at >= kWorkedMs) this.#failures = 0;
    await pause(pauseAfter(this.#failures++), this.#stop.signal);
    const {member} = await this.#open();
    this.#tell({kind: "resumed", cursor: this.#cursor, server: member.url});
  }

  async #open() {
    const {signal} = this.#stop;
    const until = this.#endsAtLast ? "last" : this.#untilNow();
    const [topic, partition] = [this.#topics, this.#partition];
    const removals = this.#options.removals ? 1 : undefined;
    const query = {topic, partition, follow: 1, from: this.#from(), until, ...this.#filter, removals, data: "base64",
      consistency: this.#consistency};
    // A full cursor resumes without a gap for what was gone before the subscription began.
    const headers = {Accept: "application/x-ndjson", Prefer: `full-cursors${until === undefined ? "" : ", finished"}`};
    const needsStart = (query.from ?? "latest") === "latest";
    const {exchange, stream} = await this.#connection.open({...this.#wishes(query, headers), needsStart});
    this.#opened = {exchange, stream, at: performance.now()};
    if (signal.aborted) {
      stream.close();
      throw signal.reason;
    }
    // A stream that breaks before its first event then begins again at the same place.
    this.#cursor ??= exchange.response.headers.get("Weir-Cursor") ?? undefined;
    // 0.5.0 reads partition 0 after a bare offset, which a cursor does not say.
    this.#partition ??= exchange.response.headers.get("Weir-Partition") ?? undefined;
    this.#wasOpen = true;
    this.#isSentAway = this.#isBehind = false;
    this.#successor = undefined;
    stream.onHealth = (health) => this.#connection.report(this, health === "live" && this.#isBehind ? "stale" : health);
    stream.onHealth("live");
    return exchange;
  }

  /**
   * For the next stream or page.
   * @param {Record<string, any>} query
   * @param {Record<string, string>} headers
   */
  #wishes(query, headers) {
    const {deadline, reconnectFor = Infinity} = this.#options;
    const limit = this.#wasOpen ? {deadline: reconnectFor} : {deadline, isFirm: deadline !== undefined};
    return {query, headers, identity: this.identity, signal: this.#stop.signal, ...limit};
  }

  /** The cursor behind all that was acknowledged before. As for a stream, a missing topic is no error. */
  async #latest() {
    const [topic, partition] = [this.#topics, this.#partition];
    const query = {topic, partition, limit: 1, from: "latest", consistency: this.#consistency, missing: "empty"};
    const {response, body} = await this.#connection.read(this.#wishes(query, {Accept: "application/json"}));
    return body?.cursor ?? response.headers.get("Weir-Cursor");
  }

  #from() {
    return this.#cursor ? `after:${this.#cursor}` : this.#options.from;
  }

  /** `until` for the next request. A duration means that long before the first one. */
  #untilNow() {
    const ago = msOf(this.#until);
    const passed = performance.now() - (this.#beganAt ??= performance.now());
    return ago === undefined ? this.#until : `${ago + Math.max(0, Math.floor(passed))}ms`;
  }

  /**
   * Returns the event of a message, unless it was handed out before.
   * @param {Record<string, any>} message
   */
  #take(message) {
    this.#failures = 0;
    if (message.position <= this.#position) return undefined;
    if (this.#isBehind) this.#setBehind(false);
    this.#position = message.position;
    this.#cursor = message.cursor;
    return new WeirEvent(message);
  }

  /** @param {boolean} isBehind */
  #setBehind(isBehind) {
    if (this.#isBehind === isBehind) return;
    this.#isBehind = isBehind;
    this.#connection.report(this, isBehind ? "stale" : "live");
  }

  /** @param {Record<string, any>} message */
  async #obey({control, cursor: told, resume, ...message}) {
    const cursor = resume || told || this.#cursor;
    if (control === "problem") await this.#checkResumable(fromProblem("GET /v1/events", message));
    this.#isSentAway = control === "goaway" || control === "problem";
    if (control === "goaway") this.#successor = message.to;
    if (control === "gap") {
      const {missing, cause, detail} = message;
      if (!this.#options.onNotice) throw gapError("GET /v1/events", {...message, missing, cursor});
      this.#tell({kind: "gap", cursor, missing, cause, detail});
    }
    if (control === "removed") this.#tell({kind: "removed", topic: message.topic, cause: message.cause});
    if (control === "retracted") {
      const {topic, partition, offsets, positions} = message;
      const place = partition === undefined ? {topic} : {topic, partition};
      await this.#tell({kind: "retracted", ...place, offsets, positions, cursor});
    }
    if (control === "caught-up") {
      this.#setBehind(message.stale === true);
      this.#tell({kind: "caught-up", cursor, ...(this.#isBehind && {stale: true})});
    }
    this.#cursor = cursor;
    return undefined;
  }

  /**
   * Throws the error with which a broker ended the stream, unless another connection can resume it.
   * @param {import("./error.js").WeirError} error
   */
  async #checkResumable(error) {
    if (error.safeToRetry) return;
    if (error.code !== "unauthenticated") throw error;
    const {token} = /** @type {Opened} */ (this.#opened).stream;
    this.#connection.report(this, "connecting");
    if (!(await this.identity.replace(token, Infinity, this.#stop.signal))) throw error;
  }
}

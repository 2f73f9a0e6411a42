// A subscription that survives its broker: after any break it goes on behind the last event that it handed out.

import {badArgument, fromProblem, gapError} from "./error.js";
import {WeirEvent, msOf} from "./events.js";
import {pauseAfter} from "./members.js";
import {onAbort, pause} from "./span.js";

// How long to ask an older broker where a gap ends, before the gap is reported without that.
const kGapLookupMs = 2_000;
const kWildcard = /[*+#]/;

/**
 * @typedef {import("./requests.js").Requests} Requests
 * @typedef {import("./weir.js").SubscribeOptions} SubscribeOptions
 */

/** The lines of one answer, read only when the caller wants more. */
class Lines {
  #reader;
  #silence;
  #decoder = new TextDecoder();
  #rest = "";
  /**
   * Why there are no more lines; nothing if the body has ended, which a proxy or fetch() may also say of a cut.
   * @type {unknown}
   */
  error;

  /** @param {import("./requests.js").Exchange} exchange @param {number} silence */
  constructor(exchange, silence) {
    this.exchange = exchange;
    this.#silence = silence;
    this.#reader = /** @type {ReadableStream<Uint8Array>} */ (exchange.response.body).getReader();
  }

  /** The next complete lines, or null at the end. What was cut is left out: it comes again. */
  async next() {
    const {span} = this.exchange;
    try {
      span.restart(this.#silence);
      const {done, value} = await this.#reader.read();
      if (done) return null;
      const lines = this.#decoder.decode(value, {stream: true}).split("\n");
      lines[0] = this.#rest + lines[0];
      this.#rest = lines.pop() ?? "";
      return lines;
    } catch (error) {
      this.error = error;
      return null;
    } finally {
      span.hold();
    }
  }

  close() {
    this.exchange.span.abort();
  }
}

/**
 * Whether a stream of server-sent events is `finished` before it has an event or a gap.
 * @param {Lines} stream
 */
async function isEmptyAndFinished(stream) {
  let isOpen = false;
  let name = "";
  for (let lines; (lines = await stream.next()) !== null;) {
    for (const line of lines) {
      isOpen ||= line.startsWith("retry:");
      if (line === "" || line.startsWith("event: ")) name = line.slice("event: ".length);
      if (name === "finished") return true;
      // A node that cannot serve the stream sends nothing but comments.
      if (line.startsWith("data:") ? name !== "caught-up" : line.startsWith(":") && !isOpen) return false;
    }
  }
  return false;
}

/** What is kept from connection to connection. */
export class Subscription {
  #requests;
  #topics;
  #options;
  #tell;
  #until;
  /** It reads one topic without another `until`, and so ends where that is closed. */
  #endsAtLast;
  /** @type {number | string | undefined} */
  #partition;
  /** Aborted when the caller's signal is, or when the caller leaves. */
  #stop = new AbortController();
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
  /** How many streams broke since the last event or heartbeat. */
  #failures = 0;
  /** The broker said why it ends the stream, so its end is not that of the events. */
  #isSentAway = false;
  /**
   * The member that it named instead.
   * @type {unknown}
   */
  #successor;
  /** @type {Lines | undefined} */
  #lines;

  /** @param {Requests} requests @param {string | string[]} topics @param {SubscribeOptions} options */
  constructor(requests, topics, options) {
    this.#requests = requests;
    this.#topics = [topics].flat();
    this.#options = options;
    this.#tell = options.onNotice ?? (() => {});
    this.#until = options.until ?? undefined;
    this.#endsAtLast = this.#until === undefined && this.#topics.length === 1 && !kWildcard.test(this.#topics[0]);
    this.#partition = options.partition;
  }

  events() {
    const events = this.#read();
    // A generator's own return() waits for a pending next(), and so for an event that may never come.
    const finish = events.return.bind(events);
    events.return = (value) => {
      this.#stop.abort();
      return finish(value);
    };
    return events;
  }

  async *#read() {
    const {signal} = this.#stop;
    const unwatch = onAbort(this.#options.signal, () => this.#stop.abort());
    try {
      if (this.#topics.length === 0) throw badArgument("name at least one topic or pattern, such as orders/**");
      for (let lines; (lines = await this.#next()) !== null;) {
        for (const line of lines) {
          const message = line === "" ? null : JSON.parse(line);
          if (message?.control === "finished") return;
          const event = message?.control ? await this.#obey(message) : this.#take(message);
          if (event) yield event;
          // Without waiting for `finished`: by a reconnect, the topic may have expired.
          if (signal.aborted || (this.#endsAtLast && message?.last)) return;
        }
      }
    } catch (error) {
      // To abort is how an endless loop ends.
      if (!signal.aborted) throw error;
    } finally {
      unwatch();
      this.#lines?.close();
    }
  }

  /** The next lines, from another broker if need be; null when all was read. */
  async #next() {
    while (true) {
      this.#lines ??= await this.#open();
      const lines = await this.#lines.next();
      if (lines !== null) return lines;
      const {error, exchange: {member, response}} = this.#lines;
      if (this.#stop.signal.aborted) return null;
      this.#lines.close();
      this.#lines = undefined;
      const mayBeFinished = error === undefined && !this.#isSentAway && this.#until !== undefined;
      const isOlder = !response.headers.get("Preference-Applied")?.includes("finished");
      if (mayBeFinished && isOlder && await this.#isFinished()) return null;
      this.#requests.leave(member);
      this.#requests.goTo(this.#successor);
      this.#tell({kind: "lost", error: error ?? new Error("the broker ended the stream")});
      await pause(pauseAfter(this.#failures++), this.#stop.signal);
    }
  }

  /**
   * Reads a page of one event at most.
   * @param {Record<string, unknown>} parameters
   * @param {number | undefined} deadline
   */
  #page(parameters, deadline) {
    const query = {topic: this.#topics, partition: this.#partition, limit: 1, ...parameters};
    const headers = {Accept: "application/json"};
    return this.#requests.send("GET", "/v1/events", {query, headers, signal: this.#stop.signal, deadline});
  }

  /** The cursor behind all that was acknowledged before. As for a stream, a missing topic is no error. */
  async #end() {
    const {deadline} = this.#options;
    const query = {from: "latest", consistency: "linear"};
    const {response, body} = await this.#page({...query, missing: "empty"}, deadline).catch((error) => {
      if (error?.code !== "bad-request") throw error;
      // Older brokers lack `missing`, but wait for a topic to be created.
      return this.#page({...query, wait: "1ms"}, deadline);
    });
    return body?.cursor ?? response.headers.get("Weir-Cursor");
  }

  /** The cursor behind the gap at hand. Older brokers name it only to the reader of a page. */
  async #behindGap() {
    const error = await this.#page({from: this.#from()}, kGapLookupMs).then(() => undefined, (refusal) => refusal);
    return (error?.code === "gap" && error.problem.cursor) || this.#cursor;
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
   * Asks for a stream of what was not handed out yet.
   * @param {Pick<import("./requests.js").Wishes, "headers" | "isRaw">} form
   */
  #stream(form, until = this.#untilNow()) {
    const {key, deadline, reconnectFor = Infinity} = this.#options;
    const [topic, partition] = [this.#topics, this.#partition];
    const query = {topic, partition, follow: 1, from: this.#from(), until, key, data: "base64"};
    const wishes = {query, signal: this.#stop.signal, deadline: this.#wasOpen ? reconnectFor : deadline};
    return this.#requests.send("GET", "/v1/events", {...wishes, ...form, isStream: true});
  }

  /** Whether nothing is left up to `until`. Older brokers say that only in server-sent events. */
  async #isFinished() {
    const exchange = await this.#stream({headers: {Accept: "text/event-stream"}, isRaw: true});
    const stream = new Lines(exchange, this.#requests.silenceTimeout);
    try {
      return await isEmptyAndFinished(stream);
    } finally {
      stream.close();
    }
  }

  /** @param {SubscribeOptions["until"]} until */
  #streamUntil(until) {
    // A full cursor resumes without a gap for what was gone before the subscription began.
    const prefer = until === undefined ? "full-cursors" : "full-cursors, finished";
    return this.#stream({headers: {Accept: "application/x-ndjson", Prefer: prefer}}, until);
  }

  async #open() {
    if (this.#until === "latest") this.#until = await this.#end();
    const exchange = await this.#streamUntil(this.#endsAtLast ? "last" : this.#untilNow()).catch((error) => {
      if (!this.#endsAtLast || error?.code !== "bad-request" || !error.detail.includes("until")) throw error;
      // Older brokers close no topics. The next connection asks again, as it may follow their upgrade.
      return this.#streamUntil(undefined);
    });
    // A stream that breaks before its first event then begins again at the same place.
    this.#cursor ??= exchange.response.headers.get("Weir-Cursor") ?? undefined;
    // A cursor does not say that the read began with an offset, and so in one partition.
    this.#partition ??= exchange.response.headers.get("Weir-Partition") ?? undefined;
    if (this.#wasOpen) this.#tell({kind: "resumed", cursor: this.#cursor, server: exchange.member.origin});
    this.#wasOpen = true;
    this.#isSentAway = false;
    this.#successor = undefined;
    return new Lines(exchange, this.#requests.silenceTimeout);
  }

  /**
   * Returns the event of a line, unless it is a heartbeat or the event was handed out before.
   * @param {Record<string, any> | null} message
   */
  #take(message) {
    this.#failures = 0;
    if (message === null || message.position <= this.#position) return undefined;
    this.#position = message.position;
    this.#cursor = message.cursor;
    return new WeirEvent(message);
  }

  /** @param {Record<string, any>} message */
  async #obey({control, cursor: told, resume, ...message}) {
    const cursor = resume ?? told ?? this.#cursor;
    if (control === "problem") await this.#checkResumable(fromProblem("GET /v1/events", message));
    this.#isSentAway = control === "goaway" || control === "problem";
    if (control === "goaway") this.#successor = message.to;
    if (control === "gap") {
      const {missing, cause, detail} = message;
      if (!this.#options.onNotice) {
        throw gapError("GET /v1/events", {...message, missing, cursor: resume ?? told ?? await this.#behindGap()});
      }
      this.#tell({kind: "gap", cursor, missing, ...(cause && {cause, detail})});
    }
    if (control === "removed") this.#tell({kind: "removed", topic: message.topic, cause: message.cause});
    if (control === "caught-up") this.#tell({kind: "caught-up", cursor});
    this.#cursor = cursor;
    return undefined;
  }

  /**
   * Throws the error with which a broker ended the stream, unless another connection can resume it.
   * @param {import("./error.js").WeirError} error
   */
  async #checkResumable(error) {
    if (error.safeToRetry) return;
    const stream = /** @type {Lines} */ (this.#lines).exchange;
    if (error.code === "unauthenticated" && await this.#requests.hasOtherToken(stream, this.#stop.signal)) return;
    throw error;
  }
}

// One subscription of a shared WebSocket. The broker sends only as many events as it was given credit for, and only
// reading gives credit: a subscription that nobody reads stops alone.

import {base64Of} from "./encoding.js";
import {replyOf} from "./socket_calls.js";

// The window is as many events as would make this many characters, going by the last ones.
const kWindowSize = 2 ** 20;
const kWindowFirst = 16;
const kWindowMin = 2;
const kWindowMax = 512;
// The parameters of a stream that are members of `sub` as they are.
const kCopied = ["from", "until", "source", "header", "data", "consistency"];

/**
 * @typedef {import("./connection.js").Stream} Stream
 * @typedef {import("./transports.js").Reply} Reply
 * @typedef {import("./sockets.js").Channel} Channel
 */

/** @implements {Stream} */
export class Feed {
  #query;
  #keys;
  #channel;
  #barrier;
  /**
   * What was not read yet, in the form of ndjson.
   * @type {Record<string, any>[]}
   */
  #messages = [];
  /** How many more events the broker may send. */
  #credit = kWindowFirst;
  #window = kWindowFirst;
  #meanSize = 0;
  #isOver = false;
  #wake = () => {};
  /** @type {(reply: Reply) => void} */
  respond = () => {};
  /** @type {(error: unknown) => void} */
  #reject = () => {};
  isHandedOver = false;
  /** @type {unknown} */
  error;
  /** @type {Stream["onHealth"]} */
  onHealth = () => {};

  /**
   * @param {URLSearchParams} query of a stream
   * @param {(string | Uint8Array)[]} keys of its filter, which may not be text
   * @param {Channel} channel
   * @param {(member: import("./members.js").Member) => Promise<Reply>} barrier
   */
  constructor(query, keys, channel, barrier) {
    this.#keys = keys;
    this.#query = new URLSearchParams(query);
    this.#channel = channel;
    this.#barrier = barrier;
    /**
     * The broker's first word, as the head of an HTTP response.
     * @type {Promise<Reply>}
     */
    this.reply = new Promise((resolve, reject) => [this.respond, this.#reject] = [resolve, reject]);
  }

  get token() {
    return this.#channel.token();
  }

  begin() {
    const choices = Object.entries({
      ...Object.fromEntries(kCopied.map((name) => [name, this.#query.getAll(name)])),
      key: this.#keys.filter((key) => typeof key === "string"),
      key_base64: this.#keys.flatMap((key) => (typeof key === "string" ? [] : base64Of(key))),
    }).map(([name, values]) => [name, values.length > 1 ? values : values[0]]);
    const partition = this.#query.has("partition") ? Number(this.#query.get("partition")) : undefined;
    const topic = this.#query.getAll("topic");
    const removals = this.#query.has("removals") || undefined;
    this.#channel.send({op: "sub", topic, partition, removals, ...Object.fromEntries(choices), credit: this.#credit});
  }

  /**
   * Returns whether more will come.
   * @param {Record<string, any>} message
   * @param {number} size of its text
   */
  receive(message, size) {
    const {op} = message;
    if (op === "hold-lost") return true;
    if (message.problem?.name === "consistency" && this.#query.has("consistency")) {
      this.#beginBehindBarrier().catch(this.#reject);
      return true;
    }
    // Before `subscribed`, it is one more failed try.
    if (op === "goaway") this.#reject(new Error("the broker is stopping or out of service"));
    if (op === "event") {
      this.#count(size);
      this.#messages.push(message);
    } else if (op === "subscribed") {
      const {cursor, partition} = message;
      /** @type {Record<string, string | undefined>} */
      const head = {"Weir-Cursor": cursor, "Weir-Partition": partition?.toString()};
      this.respond({status: 200, ok: true, headers: {get: (name) => head[name] ?? null}, text: async () => "",
        feed: this});
    } else if (op === "error") {
      // The status if the subscription has not begun, and else its last message.
      this.respond(replyOf(message, ""));
      this.#messages.push({...message.problem, control: "problem"});
    } else {
      const {op: control, sid: _, ...members} = message;
      this.#messages.push({...members, control});
    }
    this.#isOver ||= op === "error" || op === "finished" || op === "goaway";
    this.#wake();
    return !this.#isOver;
  }

  async next() {
    if (this.#credit <= this.#window / 2 && !this.#isOver) {
      this.#channel.send({op: "credit", n: this.#window - this.#credit});
      this.#credit = this.#window;
    }
    while (this.#messages.length === 0 && !this.#isOver) {
      await new Promise((resolve) => this.#wake = () => resolve(undefined));
    }
    return this.#messages.length > 0 ? this.#messages.splice(0) : null;
  }

  end() {
    this.#channel.send({op: "unsub"});
  }

  /**
   * The connection is lost. What has arrived can still be read.
   * @param {unknown} error
   */
  fail(error) {
    this.#reject(error);
    if (!this.#isOver) this.error = error;
    this.#isOver = true;
    this.#wake();
  }

  close() {
    this.#channel.close();
  }

  /** The `sub` of 0.5.0 has no `consistency`, and reads the member's replica. A barrier brings that up to date. */
  async #beginBehindBarrier() {
    const reply = this.#query.get("consistency") === "linear" ? await this.#barrier(this.#channel.member) : undefined;
    this.#query.delete("consistency");
    if (reply?.ok === false) this.respond(reply);
    else this.begin();
  }

  /** @param {number} size of an event */
  #count(size) {
    this.#credit--;
    this.#meanSize = this.#meanSize ? this.#meanSize + (size - this.#meanSize) / 8 : size;
    this.#window = Math.max(kWindowMin, Math.min(Math.floor(kWindowSize / this.#meanSize), kWindowMax));
  }
}

// Keys that live as long as this client is connected. A hold publishes its event again whenever the broker has stopped
// holding it. Where no socket can hold it, that is every third of its ttl.

import {checkCall} from "./arguments.js";
import {EncodedEvents, textOf} from "./encoding.js";
import {WeirError, badArgument, closedError} from "./error.js";
import {HeldKey} from "./held_key.js";
import {KeyOrder} from "./key_order.js";
import {nameOfKey} from "./keys.js";
import {pauseAfter} from "./members.js";
import {pathOf} from "./publishing.js";
import {Span, pause} from "./span.js";

const kBeatsPerTtl = 3;
// A socket that has held a key for this long has worked.
const kWorkedMs = 5_000;
// A broker keeps a publish for seconds while it looks for a leader, and may store it after its retry.
const kLateMs = 30_000;

/**
 * @typedef {import("./connection.js").Connection} Connection
 * @typedef {import("./weir.js").CallOptions} CallOptions
 * @typedef {import("./weir.js").HoldOptions} HoldOptions
 * @typedef {import("./weir.js").Hold} Promised
 * @typedef {object} Owner
 * @property {import("./requests.js").Requests} requests
 * @property {import("./publish_queue.js").PublishQueue} queue
 * @property {Connection} connection
 * @property {(hold: Hold) => void} onHeld
 * @property {(hold: Hold) => void} onEnd
 * @property {() => boolean} isClosed
 */

/**
 * An event as a JSON object. It has no id: a hold needs a stored event, and storing it twice does no harm.
 * @param {import("./weir.js").NewEvent} event
 */
function lineOf(event) {
  const {lines, names} = new EncodedEvents().add(event, undefined);
  return lines[0].replace(`"id":"${names[0].id}",`, "");
}

/** @implements {Promised} */
class Hold {
  #owner;
  #options;
  #order = new KeyOrder();
  /** The event that was last stored; empty while the client does not hold the key. */
  #line = "";
  /**
   * Unset while the hold lives on heartbeats.
   * @type {{held: HeldKey, member: import("./members.js").Member, at: number} | undefined}
   */
  #socket;
  /** @type {{stop: AbortController, done: Promise<void>} | undefined} */
  #keeper;
  /**
   * The update that waits for its turn. The next call for the key takes its place, if that is an update too.
   * @type {{line: string, result: Promise<void>, turn: import("./key_order.js").Turn} | undefined}
   */
  #waiting;
  /** @type {Promise<void> | undefined} */
  #released;
  /** Until then, by performance.now(), the event that takes the key may be this hold's own. */
  #doubtUntil = -Infinity;

  /** @param {Owner} owner @param {string} topic @param {HoldOptions & {key: string}} options */
  constructor(owner, topic, options) {
    this.#owner = owner;
    this.identity = owner.connection.identity();
    this.#options = options;
    this.topic = topic;
    this.key = options.key;
  }

  /** @param {unknown} data */
  async update(data) {
    checkCall("update", arguments);
    return this.set(data, {deadline: this.#options.deadline});
  }

  /** @param {unknown} data @param {CallOptions} limits */
  set(data, limits) {
    if (this.#released || this.#owner.isClosed()) throw new WeirError("closed", "the hold was released");
    const {key, ttl, source, headers, contentType} = this.#options;
    const line = lineOf({data, key, ttl, source, headers, contentType});
    if (this.#waiting?.turn.isLast) return Object.assign(this.#waiting, {line}).result;
    /** @type {{line: string, result: Promise<void>, turn: import("./key_order.js").Turn}} */
    const waiting = this.#waiting = {line, ...this.#inTurn(limits.signal, () => {
      if (this.#waiting === waiting) this.#waiting = undefined;
      return this.#store(waiting.line, limits);
    })};
    return waiting.result;
  }

  async release() {
    checkCall("release", arguments);
    return this.#released ??= this.#inTurn(undefined, async () => {
      // The key may be somebody else's by now.
      if (!this.#line) return;
      const {key, source, deadline} = this.#options;
      try {
        await this.#publish(lineOf({data: null, key, source, tombstone: true}), {deadline}, "{");
        this.#socket?.held.close();
      } finally {
        this.stop();
      }
    }).result;
  }

  /**
   * Stops holding the key without deleting it.
   * @param {unknown} [error]
   */
  stop(error) {
    this.#keeper?.stop.abort();
    this.#socket?.held.abandon();
    this.#socket = undefined;
    this.#line = "";
    this.#owner.connection.leave(this, error);
    this.#owner.onEnd(this);
  }

  /** A later event with a ttl has the key. */
  yieldKey() {
    if (!this.#line) return;
    this.#socket?.held.close();
    this.#giveUp(new WeirError("conflict", `another event with a ttl has the key '${this.key}' of ${this.topic}`));
  }

  /** @param {unknown} error */
  #giveUp(error) {
    this.stop(error);
    const {onLost = console.warn} = this.#options;
    if (!this.#released) queueMicrotask(() => onLost(/** @type {WeirError} */ (error)));
  }

  /**
   * Runs a call after the client's earlier ones for the key, while nothing is published in the background.
   * @param {AbortSignal | undefined} signal
   * @param {() => Promise<void>} call
   */
  #inTurn(signal, call) {
    return this.#owner.queue.inTurn([nameOfKey(this.topic, this.key)], signal, async () => {
      this.#keeper?.stop.abort();
      await this.#keeper?.done;
      return call();
    }, this.#order);
  }

  /** @param {string} line @param {CallOptions} limits */
  async #store(line, limits) {
    if (!this.#line) this.#owner.connection.join(this);
    try {
      await this.#publish(line, limits);
    } catch (error) {
      // If the new event may be stored, it has ended the hold of the old one. Or a heartbeat may be overdue.
      const isRefused = error instanceof WeirError && error.code !== "outcome-unknown";
      if (this.#line) this.#keep(isRefused && this.#socket ? "later" : "now");
      else this.stop(error);
      throw error;
    }
    this.#line = line;
    this.#owner.onHeld(this);
    this.#keep("later");
  }

  /** @param {"now" | "later"} first when the event is published again */
  #keep(first) {
    const stop = new AbortController();
    const {signal} = stop;
    const run = async () => {
      for (let failures = 0, isDue = first === "now"; ; isDue = false) {
        const loss = isDue ? undefined : await this.#nextLoss(signal);
        if (signal.aborted) return;
        if (loss?.kind === "taken") {
          if (performance.now() >= this.#doubtUntil) return this.yieldKey();
          this.#doubtUntil = -Infinity;
        }
        if (loss?.kind === "disconnected" && this.#socket) {
          if (performance.now() - this.#socket.at >= kWorkedMs) failures = 0;
          this.#owner.requests.leave(this.#socket.member);
          this.#owner.requests.goTo(loss.to);
          await pause(pauseAfter(failures++), signal);
        }
        await this.#publish(this.#line, {deadline: Infinity, signal});
      }
    };
    this.#keeper = {stop, done: run().catch((error) => void (signal.aborted || this.#giveUp(error)))};
  }

  /**
   * Returns nothing when a heartbeat is due, or the signal has aborted.
   * @param {AbortSignal} signal
   */
  async #nextLoss(signal) {
    if (!this.#socket) return void await pause(this.#options.ttl / kBeatsPerTtl, signal);
    const span = new Span(Infinity, signal);
    return span.race(this.#socket.held.lost).catch(() => undefined).finally(() => span.close());
  }

  /**
   * Publishes on a socket if one works, and else as a heartbeat.
   * @param {string} line
   * @param {CallOptions} limits
   * @param {string} head begins the message on a socket
   */
  async #publish(line, limits, head = '{"hold":true,') {
    const {requests, connection} = this.#owner;
    const [path, wishes] = [pathOf(this.topic), {...limits, identity: this.identity, repeat: true}];
    /** @type {HeldKey | undefined} */
    let tried;
    const noteDoubt = () => void (tried?.isInDoubt && (this.#doubtUntil = performance.now() + kLateMs));
    const exchange = await connection.publish(path, wishes, (channel) => {
      noteDoubt();
      return tried = new HeldKey(channel, this.topic, this.key, head + line.slice(1));
    }).finally(noteDoubt);
    const held = exchange?.response.held;
    if (!held) {
      const headers = {"Content-Type": "application/x-ndjson; lines=events"};
      await requests.send("POST", path, {...wishes, headers, body: `${line}\n`});
    }
    this.#replaceSocket(held && {held, member: exchange.member, at: performance.now()});
  }

  /** @param {{held: HeldKey, member: import("./members.js").Member, at: number} | undefined} socket */
  #replaceSocket(socket) {
    const {connection} = this.#owner;
    this.#socket?.held.close();
    this.#socket = socket;
    if (socket) socket.held.onHealth = (health) => connection.report(this, health);
    connection.report(this, "live");
  }
}

/** All holds of a client. */
export class Holds {
  #requests;
  #queue;
  #connection;
  /** @type {Set<Hold>} */
  #all = new Set();
  /**
   * By topic and key. A socket is not told when its own publish ends a hold.
   * @type {Map<string, Hold>}
   */
  #latest = new Map();
  #isClosed = false;

  /**
   * @param {import("./requests.js").Requests} requests
   * @param {import("./publish_queue.js").PublishQueue} queue
   * @param {Connection} connection of the subscriptions
   */
  constructor(requests, queue, connection) {
    this.#requests = requests;
    this.#queue = queue;
    this.#connection = connection;
  }

  get size() {
    return this.#all.size;
  }

  /** @param {string} topic @param {unknown} data @param {HoldOptions} options */
  async hold(topic, data, options) {
    if (this.#isClosed) throw closedError();
    const key = textOf(options.key, "key");
    if (!key || options.ttl === undefined) throw badArgument("hold() needs a key and a ttl: {key, ttl: 10_000}");
    const name = nameOfKey(topic, key);
    const hold = new Hold({
      requests: this.#requests,
      queue: this.#queue,
      connection: this.#connection,
      onHeld: (held) => {
        if (this.#latest.get(name) !== held) this.#latest.get(name)?.yieldKey();
        this.#latest.set(name, held);
        this.#all.add(held);
      },
      onEnd: (ended) => {
        if (this.#latest.get(name) === ended) this.#latest.delete(name);
        this.#all.delete(ended);
      },
      isClosed: () => this.#isClosed,
    }, topic, {...options, key});
    const stored = hold.set(data, {deadline: options.deadline, signal: options.signal});
    this.#all.add(hold);
    await stored.catch((error) => {
      this.#all.delete(hold);
      throw error;
    });
    return hold;
  }

  /** A key that cannot be deleted now expires. */
  async close() {
    this.#isClosed = true;
    await Promise.allSettled([...this.#all].map((hold) => hold.release()));
  }
}

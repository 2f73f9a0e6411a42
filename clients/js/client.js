// What connect() returns. The types and their documentation are in weir.d.ts. A call takes its options, the last
// argument, from checkCall().

import {checkCall, checkPart} from "./arguments.js";
import {Connection} from "./connection.js";
import {EncodedEvents, eventOf} from "./encoding.js";
import {WeirError, closedError} from "./error.js";
import {Group} from "./groups.js";
import {Holds} from "./holds.js";
import {claimId, findId, releaseId} from "./ids.js";
import {getKey, nameOfKey, neededKey} from "./keys.js";
import {readPage} from "./pages.js";
import {PublishQueue} from "./publish_queue.js";
import {batchKey, batchWrite, cancelWrite, topicWrite} from "./publishing.js";
import {removeEvents, selectorOf} from "./removal.js";
import {Requests} from "./requests.js";
import {Subscription} from "./subscription.js";
import {Table} from "./table.js";

/**
 * @typedef {import("./weir.js").Weir} Weir
 * @typedef {import("./weir.js").PublishOptions} PublishOptions
 */

/** @implements {Weir} */
class Client {
  #requests;
  #queue;
  #connection;
  #holds;
  /** @type {Set<Table>} */
  #tables = new Set();
  /** @type {Map<import("./worker.js").Worker, Promise<void>>} */
  #workers = new Map();
  /** @type {Promise<void> | undefined} */
  #closed;

  /** @param {import("./weir.js").ConnectOptions} options */
  constructor(options) {
    this.#requests = new Requests(options);
    this.#queue = new PublishQueue(this.#requests, options);
    this.#connection = new Connection(this.#requests, options);
    this.#holds = new Holds(this.#requests, this.#queue, this.#connection);
  }

  get state() {
    return this.#connection.state;
  }

  /** A field, so that it can be passed on without its object. */
  onState = (/** @type {(state: import("./weir.js").State) => void} */ listener) => {
    checkCall("onState", [listener]);
    return this.#connection.onState(listener);
  };

  close() {
    return this.#closed ??= this.#close();
  }

  async #close() {
    for (const table of this.#tables) table.close();
    for (const worker of this.#workers.keys()) worker.stop();
    // Their tombstones need the sockets.
    const [hasHolds, released] = [this.#holds.size > 0, this.#holds.close()];
    if (hasHolds) await released;
    this.#connection.close();
    // Their handlers may still publish.
    if (this.#workers.size > 0) await Promise.allSettled(this.#workers.values());
    await this.#queue.close();
    this.#requests.close();
  }

  /**
   * @param {string} topic
   * @param {any} data
   * @param {import("./weir.js").EventOptions & PublishOptions} options
   */
  async publish(topic, data, options = {}) {
    return this.#publish(topic, eventOf(checkCall("publish", arguments), data, options));
  }

  /** @param {string} topic @param {import("./weir.js").NewEvent & PublishOptions} event @returns {Promise<any>} */
  async #publish(topic, event) {
    const {expect, deadline, signal} = event;
    const events = new EncodedEvents().add(event, undefined);
    const write = expect === undefined ? undefined : topicWrite(topic, events, expect);
    const {results, cursor} = await this.#queue.add({topic, events, write, expect}, deadline, signal);
    const [{partition, offset, position, id, duplicate, state, deliverAt}] = results;
    if (state === "scheduled") return {topic, state, deliverAt, id, duplicate};
    return {topic, cursor, ...(partition !== undefined && {partition}), offset, position, id, duplicate};
  }

  /** @param {string} topic @param {Iterable<import("./weir.js").NewEvent>} events */
  async publishAll(topic, events) {
    const {expect, deadline, signal, last, ...defaults} = checkCall("publishAll", arguments);
    const encoded = new EncodedEvents(defaults).addAll(events, "events", "event");
    if (last) encoded.markLast();
    if (encoded.lines.length === 0) return {topic, results: [], stored: 0, duplicates: 0, cursor: ""};
    const write = expect === undefined ? undefined : topicWrite(topic, encoded, expect);
    const result = await this.#queue.add({topic, events: encoded, write, expect, isList: true}, deadline, signal);
    result.cursor ??= "";
    return result;
  }

  /** @param {import("./weir.js").Batch} batch */
  async batch(batch) {
    const {idempotencyKey, deadline, signal} = checkCall("batch", arguments);
    const {publish = [], ...conditions} = checkPart("batch", batch, "");
    const key = batchKey(idempotencyKey);
    const events = new EncodedEvents({idempotencyKey: key}).addAll(publish, "publish", "eventWithTopic");
    if (events.lines.length === 0 && !conditions.commit) return {results: [], stored: 0, duplicates: 0, cursor: null};
    return this.#queue.add({topic: "", events, write: batchWrite(events, conditions, key)}, deadline, signal);
  }

  /** @param {string} topic @param {string | number} id */
  async cancel(topic, id) {
    const {source, deadline, signal} = checkCall("cancel", arguments);
    const write = cancelWrite(topic, id, source);
    try {
      // In the queue, so that it neither overtakes the publish nor meets a later one with the same id.
      return await this.#queue.add({topic, events: write.events, write}, deadline, signal);
    } catch (error) {
      // It has been delivered. A topic that ignores ids gets a conflict too, but its event is still to come.
      const isConflict = error instanceof WeirError && error.code === "conflict";
      if (isConflict && error.problem.reason !== "dedup-off") return false;
      throw error;
    }
  }

  /** @param {string} topic @param {string | number} id */
  async findId(topic, id) {
    return findId(this.#requests, topic, id, checkCall("findId", arguments));
  }

  /** @param {string} topic @param {string | number} id */
  async claimId(topic, id) {
    return claimId(this.#requests, topic, id, checkCall("claimId", arguments));
  }

  /** @param {string} topic @param {string | number} id @param {string} owner */
  async releaseId(topic, id, owner) {
    return releaseId(this.#requests, topic, id, owner, checkCall("releaseId", arguments));
  }

  /** @param {string} topic @param {import("./weir.js").Key} key */
  async getKey(topic, key) {
    return getKey(this.#requests, topic, key, checkCall("getKey", arguments));
  }

  /** @param {string} topic @param {import("./weir.js").Key} key */
  async deleteKey(topic, key) {
    const options = checkCall("deleteKey", arguments);
    const given = neededKey(key);
    const named = typeof given === "string" ? {key: given || undefined} : {keyBytes: given};
    return this.#publish(topic, {...options, data: null, ...named, tombstone: true});
  }

  /** @param {string} topic @param {unknown} data */
  async hold(topic, data) {
    return this.#holds.hold(topic, data, checkCall("hold", arguments));
  }

  /** @param {string} topic @returns {Promise<any>} */
  async removeEvents(topic) {
    const options = checkCall("removeEvents", arguments);
    const selector = selectorOf(options);
    const names = /[*+#]/.test(topic) ? [] : selector.key.map((key) => nameOfKey(topic, key));
    const remove = () => removeEvents(this.#requests, topic, selector, options);
    const report = await this.#queue.inTurn(names, options.signal, remove).result;
    return options.report ? report : report.removed;
  }

  ready() {
    return this.#queue.ready();
  }

  /** @param {string | string[]} topics */
  async read(topics) {
    return readPage(this.#requests, topics, checkCall("read", arguments));
  }

  /** @param {string | string[]} topics @param {import("./weir.js").SubscribeOptions} [_options] */
  subscribe(topics, _options) {
    return new Subscription(this.#requests, this.#connection, topics, checkCall("subscribe", arguments)).events();
  }

  /** @param {string | string[]} topics */
  table(topics) {
    const options = checkCall("table", arguments);
    const names = [topics].flat();
    /** @type {Table} */
    const table = new Table((how) => this.subscribe(names, how), (topic, how) => readPage(this.#requests, topic, how),
      options, () => this.#tables.delete(table));
    this.#tables.add(table);
    return table;
  }

  /** @param {string} name */
  group(name) {
    checkCall("group", arguments);
    return new Group(this.#requests, name, (worker) => this.#run(worker));
  }

  /** @param {import("./worker.js").Worker} worker */
  #run(worker) {
    if (this.#closed) worker.stop();
    const running = this.#closed ? Promise.reject(closedError()) : worker.run();
    this.#workers.set(worker, running);
    return running.finally(() => this.#workers.delete(worker));
  }

  /** @param {string} method @param {string} path */
  async request(method, path) {
    const options = checkCall("request", arguments);
    const {response, body} = await this.#requests.send(method.toUpperCase(), path, {...options, isRaw: true});
    return {status: response.status, headers: /** @type {Headers} */ (response.headers), body};
  }
}

/** @type {typeof import("./weir.js").connect} */
export const connect = (...given) => new Client(checkCall("connect", given));

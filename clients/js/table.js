// A live table: the latest event of each topic and key. It loads the state into a second map, which replaces the
// visible one only when it is complete.

import {base64Of} from "./encoding.js";
import {WeirError} from "./error.js";
import {nameOfKey, neededKey} from "./keys.js";
import {pauseAfter} from "./members.js";
import {onAbort, pause} from "./span.js";

/**
 * @typedef {import("./weir.js").WeirEvent} WeirEvent
 * @typedef {import("./weir.js").Change} Change
 * @typedef {import("./weir.js").Table} Promised
 */

// The most keys of a filter.
const kKeysMax = 64;

/** @param {WeirEvent} event */
const nameOf = (event) => nameOfKey(event.topic, event.key ?? event.keyBytes);

/** @param {WeirEvent | undefined} event @param {WeirEvent | undefined} previous @returns {Change} */
function changeOf(event, previous) {
  const {topic, key = ""} = /** @type {WeirEvent} */ (event ?? previous);
  return {topic, key, event, previous};
}

class Rows {
  /**
   * By nameOfKey(), in log order.
   * @type {Map<string, WeirEvent>}
   */
  events = new Map();
  /**
   * The names of each topic's rows.
   * @type {Map<string, Set<string>>}
   */
  #ofTopic = new Map();

  /**
   * Returns the change; nothing for the tombstone of an unknown key.
   * @param {WeirEvent} event
   */
  apply(event) {
    const name = nameOf(event);
    const previous = this.events.get(name);
    const names = this.#ofTopic.get(event.topic) ?? new Set();
    // Also before a set(), which keeps the rows in log order: the same as after a reload.
    this.events.delete(name);
    if (event.tombstone) {
      if (names.delete(name) && names.size === 0) this.#ofTopic.delete(event.topic);
      return previous && changeOf(undefined, previous);
    }
    this.events.set(name, event);
    this.#ofTopic.set(event.topic, names.add(name));
    return changeOf(event, previous);
  }

  /** @param {string} topic @param {Set<number>} positions */
  at(topic, positions) {
    const names = [...this.#ofTopic.get(topic) ?? []];
    const events = names.map((name) => /** @type {WeirEvent} */ (this.events.get(name)));
    return events.filter(({position}) => positions.has(position));
  }

  /**
   * Replaces rows by the earlier events of their keys, and removes those that have none. Returns the changes.
   * @param {WeirEvent[]} rows
   * @param {Map<string, WeirEvent>} earlier
   */
  revert(rows, earlier) {
    for (const row of rows) this.apply(earlier.get(nameOf(row)) ?? {...row, tombstone: true});
    if (earlier.size > 0) this.events = new Map([...this.events].sort(([, a], [, b]) => a.position - b.position));
    return rows.map((row) => changeOf(earlier.get(nameOf(row)), row));
  }

  /**
   * Returns the changes.
   * @param {string} topic
   */
  removeTopic(topic) {
    const names = [...this.#ofTopic.get(topic) ?? []];
    const changes = names.map((name) => changeOf(undefined, this.events.get(name)));
    for (const name of names) this.events.delete(name);
    this.#ofTopic.delete(topic);
    return changes;
  }
}

/**
 * In another epoch, another event may have the same position and time.
 * @param {WeirEvent} event
 */
const identityOf = ({position, time, id, headers, contentType, text, data}) =>
  JSON.stringify([position, time, id, headers, contentType, text ?? base64Of(data)]);

/** @param {Rows} before @param {Rows} after */
function changesBetween({events: before}, {events: after}) {
  const changes = [];
  for (const [name, previous] of before) {
    if (!after.has(name)) changes.push(changeOf(undefined, previous));
  }
  for (const [name, event] of after) {
    const previous = before.get(name);
    if (!previous || identityOf(previous) !== identityOf(event)) changes.push(changeOf(event, previous));
  }
  return changes;
}

/** Ends the subscription of a table that must load its state again. */
class Reload extends Error {}

/** @param {unknown} error */
const needsReload = (error) =>
  error instanceof Reload || (error instanceof WeirError && (error.code === "gap" || error.code === "epoch-changed"));

/** @implements {Promised} */
export class Table {
  #subscribe;
  #read;
  #options;
  #stop = new AbortController();
  #rows = new Rows();
  /**
   * The next rows, while the state loads.
   * @type {Rows | undefined}
   */
  #loading;
  #isReady = false;
  #isLive = false;
  /** It has caught up with a broker that may lack events. */
  #isStale = false;
  /** Events were removed since the load began. */
  #hasRetractions = false;
  /** How many loads in a row have not completed. */
  #failures = 0;
  /** @type {Promise<void> | undefined} */
  #ready;
  #becomeReady = () => {};
  /** @type {(error: unknown) => void} */
  #failReady = () => {};
  /** @type {{error: unknown} | undefined} */
  #end;

  /**
   * @param {(options: import("./weir.js").SubscribeOptions) => AsyncIterable<WeirEvent>} subscribe to its topics
   * @param {(topic: string, options: import("./weir.js").ReadOptions) => Promise<import("./weir.js").Page>} read
   * @param {import("./weir.js").TableOptions} options
   * @param {() => void} onEnd
   */
  constructor(subscribe, read, options, onEnd) {
    this.#subscribe = subscribe;
    this.#read = read;
    this.#options = options;
    this.closed = this.#run().finally(onEnd);
  }

  get size() {
    return this.#rows.events.size;
  }

  get isLive() {
    return this.#isLive;
  }

  /** @param {string} topic @param {string | number | Uint8Array} key */
  get(topic, key) {
    return this.#rows.events.get(nameOfKey(topic, neededKey(key)));
  }

  [Symbol.iterator]() {
    // A copy: a loop that awaits would meet a row again each time that it changes.
    return [...this.#rows.events.values()].values();
  }

  ready() {
    if (this.#isReady) return Promise.resolve();
    return this.#ready ??= new Promise((resolve, reject) => {
      [this.#becomeReady, this.#failReady] = [resolve, reject];
      if (this.#end) this.#rejectReady(this.#end.error);
    });
  }

  close() {
    this.#stop.abort();
  }

  async #run() {
    const {signal} = this.#stop;
    const unwatch = onAbort(this.#options.signal, () => this.#stop.abort(this.#options.signal?.reason));
    try {
      while (!signal.aborted) await this.#follow();
      this.#end = {error: signal.reason};
    } catch (error) {
      this.#end = {error};
      throw error;
    } finally {
      unwatch();
      if (this.#ready && !this.#isReady) this.#rejectReady(this.#end?.error);
      this.#loading = undefined;
      this.#setLive(false);
    }
  }

  /** @param {unknown} error */
  #rejectReady(error) {
    this.#failReady(error);
    // The caller of ready() gets the error, so it is not unhandled.
    this.closed.catch(() => {});
  }

  /** Loads the state and follows it. Returns when the table is closed, or must be loaded again. */
  async #follow() {
    const {signal} = this.#stop;
    const {reconnectFor = Infinity} = this.#options;
    const deadline = this.#isReady || this.#failures > 0 ? reconnectFor : this.#options.deadline;
    const options = {from: "state", removals: true, deadline, reconnectFor, signal, onNotice: this.#notice.bind(this)};
    this.#loading = new Rows();
    this.#isStale = this.#hasRetractions = false;
    try {
      for await (const event of this.#subscribe(options)) {
        if (signal.aborted) return;
        const change = (this.#loading ?? this.#rows).apply(event);
        if (change && !this.#loading) this.#options.onChange?.([change]);
        if (this.#isStale) this.#catchUp(false);
      }
      // Unless the table was closed, its topic is: these rows are final.
      if (this.#loading && !signal.aborted) this.#swap(this.#loading);
      if (!this.#hasRetractions) this.close();
    } catch (error) {
      if (!needsReload(error)) throw error;
      this.#setLive(false);
      await pause(pauseAfter(this.#failures++), signal);
    }
  }

  /**
   * Reads the keys of retracted rows again. A position that is no row's may have been the tombstone of any key, so that
   * takes a reload, as does a key that has changed since.
   * @param {string} topic
   * @param {number[]} positions
   */
  async #reread(topic, positions) {
    const rows = this.#rows.at(topic, new Set(positions));
    if (rows.length < positions.length || rows.length > kKeysMax) throw new Reload();
    const {signal} = this.#stop;
    const key = rows.map((row) => row.keyBytes ?? row.key ?? "");
    const page = await this.#read(topic, {from: "state", key, signal}).catch(() => undefined);
    if (signal.aborted) return;
    const earlier = new Map(page?.events.map((event) => [nameOf(event), event]));
    const hasChanged = rows.some((row) => (earlier.get(nameOf(row))?.position ?? 0) >= row.position);
    if (!page?.isLast || hasChanged) throw new Reload();
    const changes = this.#rows.revert(rows, earlier);
    this.#options.onChange?.(changes);
  }

  /** @param {import("./weir.js").Notice} notice */
  #notice(notice) {
    if (notice.kind === "retracted" && !this.#loading) return this.#reread(notice.topic, notice.positions);
    if (notice.kind === "gap") throw new Reload();
    if (notice.kind === "lost") {
      this.#isStale = false;
      this.#setLive(false);
    }
    if (notice.kind === "removed") this.#removeTopic(notice.topic);
    this.#hasRetractions ||= notice.kind === "retracted";
    if (notice.kind === "caught-up" && this.#loading) this.#swap(this.#loading);
    // An earlier event may count again, also that of a key without a row, whose tombstone was removed. A load is
    // finished first, or a table would never be ready while removals go on.
    if (this.#hasRetractions && !this.#loading) throw new Reload();
    if (notice.kind === "caught-up") this.#catchUp(notice.stale === true);
    return undefined;
  }

  /** @param {boolean} isStale */
  #catchUp(isStale) {
    this.#isStale = isStale;
    this.#setLive(!isStale);
  }

  /** @param {string} topic */
  #removeTopic(topic) {
    const changes = (this.#loading ?? this.#rows).removeTopic(topic);
    if (changes.length > 0 && !this.#loading) this.#options.onChange?.(changes);
  }

  /** @param {Rows} rows */
  #swap(rows) {
    const changes = changesBetween(this.#rows, rows);
    const isFirst = !this.#isReady;
    this.#rows = rows;
    this.#loading = undefined;
    this.#failures = 0;
    if (isFirst || changes.length > 0) this.#options.onChange?.(changes);
    this.#isReady = true;
    this.#becomeReady();
  }

  /** @param {boolean} isLive */
  #setLive(isLive) {
    if (this.#isLive === isLive) return;
    this.#isLive = isLive;
    this.#options.onLive?.(isLive);
  }
}

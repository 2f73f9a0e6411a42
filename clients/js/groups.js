// Consumer groups: events that no other worker has, the settings of a group, and the replay of its dead letters.

import {checkCall} from "./arguments.js";
import {Claims, change} from "./claims.js";
import {textOf} from "./encoding.js";
import {badArgument, unknownAnswer} from "./error.js";
import {Worker} from "./worker.js";

// A claim waits in steps, so that one that lost its broker has time left for another.
const kClaimStepMs = 5_000;

/**
 * @typedef {import("./claims.js").Creation} Creation
 * @typedef {import("./requests.js").Requests} Requests
 * @typedef {import("./weir.js").CallOptions} CallOptions
 * @typedef {import("./weir.js").Group} PromisedGroup
 */

/** @param {string[]} topics */
const keyOf = (topics) => JSON.stringify([...topics].sort());

/** @param {unknown} order @param {number | undefined} lanes */
function checkOrder(order, lanes) {
  if (lanes !== undefined && !order) throw badArgument("lanes goes with an order");
}

/**
 * What a group is created with; nothing without topics.
 * @param {string | string[] | null} topics
 * @param {import("./weir.js").GroupOptions} options
 * @returns {Creation | undefined}
 */
function creationOf(topics, {from, order, lanes}) {
  checkOrder(order, lanes);
  if (topics) return {topic: [topics].flat(), from: textOf(from, "from"), order, lanes};
  if (order) throw badArgument("order goes with the topics of the group; setOrder() changes that of an existing one");
  return undefined;
}

/** @implements {PromisedGroup} */
export class Group {
  #requests;
  #claims;
  #runWorker;
  /**
   * What the group is known to have existed with. A claim that named it would recreate a removed group.
   * @type {Creation | undefined}
   */
  #createdWith;

  /** @param {Requests} requests @param {string} name @param {(worker: Worker) => Promise<void>} runWorker */
  constructor(requests, name, runWorker) {
    this.#runWorker = runWorker;
    this.#requests = requests;
    this.#claims = new Claims(requests, name, () => this.#createdWith = undefined);
    this.name = name;
  }

  /** @param {string | string[] | null} topics */
  async claim(topics) {
    const options = checkCall("claim", arguments);
    const creation = creationOf(topics, options);
    const wanted = {...options, topics: creation?.topic};
    return this.#claims.withTerms(wanted, (terms) => this.#claim(creation, terms, options));
  }

  /** @param {string | string[] | null} topics @param {import("./weir.js").Handler} handler */
  async run(topics, handler) {
    const options = checkCall("run", arguments);
    const creation = creationOf(topics, options);
    /** @type {import("./worker.js").Take} */
    const take = (terms, wishes) => this.#claim(creation, terms, wishes);
    await this.#runWorker(new Worker(take, this.#requests.newIdentity(), handler, options, creation?.topic));
  }

  /** @param {string | string[]} topics */
  async create(topics) {
    const {deadline, signal, ...options} = checkCall("create", arguments);
    const creation = creationOf(topics, options);
    if (!creation) throw badArgument("create() needs the topics of the group");
    const {topic: patterns, from: cursor, order, lanes} = creation;
    const headers = {"If-None-Match": "*"};
    await this.#put({patterns, cursor, order, lanes}, {deadline, signal, headers, repeat: true});
    this.#createdWith = creation;
  }

  /** @param {string | string[]} topics */
  async setTopics(topics) {
    const {from, skip, deadline, signal} = checkCall("setTopics", arguments);
    const body = {patterns: [topics].flat(), from: textOf(from, "from"), skip: skip ? true : undefined};
    await this.#put(body, {deadline, signal, repeat: true});
    this.#createdWith = {...this.#createdWith, topic: body.patterns};
  }

  async info() {
    const options = {...checkCall("info", arguments), query: {consistency: "linear"}};
    return (await this.#requests.send("GET", `/v1/groups/${encodeURIComponent(this.name)}`, options)).body;
  }

  async remove() {
    const options = checkCall("remove", arguments);
    await change(this.#requests, "DELETE", encodeURIComponent(this.name), options);
  }

  /** @param {import("./weir.js").Order | null} order */
  async setOrder(order) {
    const {lanes, deadline, signal} = checkCall("setOrder", arguments);
    checkOrder(order, lanes);
    await this.#put({order, lanes}, {deadline, signal, repeat: true});
    this.#createdWith &&= {...this.#createdWith, order: order ?? undefined, lanes};
  }

  /** @param {string | Date} cursor */
  async seek(cursor) {
    return this.#put({cursor}, checkCall("seek", arguments));
  }

  /** @param {number} offset @param {string} [topic] */
  async seekTo(offset, topic) {
    const {partition, ...options} = checkCall("seekTo", arguments);
    return this.#put({offset, topic, partition}, options);
  }

  /** @param {number} maxDeliveries @param {string} topic */
  async setDeadLetters(maxDeliveries, topic) {
    const options = checkCall("setDeadLetters", arguments);
    const isOff = maxDeliveries === 0 && topic === "";
    const body = {max_deliveries: isOff ? null : maxDeliveries, dead_letter: isOff ? null : topic};
    await this.#put(body, {...options, repeat: true});
  }

  /** @param {string} cursor @param {import("./weir.js").WaitingAction} action */
  async resolveWaiting(cursor, action) {
    const {deadline, signal} = checkCall("resolveWaiting", arguments);
    const path = `${encodeURIComponent(this.name)}/waiting`;
    await change(this.#requests, "POST", path, {body: {cursor, action}, deadline, signal});
  }

  async replay() {
    let {from, until, partition, topic, key, reason, dryRun, deadline, signal} = checkCall("replay", arguments);
    const path = `${encodeURIComponent(this.name)}/replay`;
    const totals = {matched: 0, replayed: 0, duplicates: 0};
    while (true) {
      const query = {from, until, partition, topic, key, reason, dry_run: dryRun ? true : undefined};
      const page = await change(this.#requests, "POST", path, {query, repeat: true, deadline, signal});
      const advances = page?.next === null || page?.next > (from ?? 0);
      if (!advances) throw unknownAnswer(`POST /v1/groups/${path}`, JSON.stringify(page));
      totals.matched += page.matched;
      totals.replayed += page.replayed;
      totals.duplicates += page.duplicates;
      if (page.next === null) return totals;
      // The end stays where it was: events that die again meanwhile would be replayed without end.
      ({next: from, until} = page);
    }
  }

  /**
   * @param {Creation | undefined} creation
   * @param {import("./claims.js").Terms} terms
   * @param {CallOptions & {wait?: number}} options
   */
  async #claim(creation, terms, {wait = 0, deadline, signal}) {
    for (let left = wait, step; ; left -= step) {
      const toCreate = creation && !this.#isCreated(creation) ? creation : undefined;
      // A claim that may create the group does not wait: the group could be removed meanwhile.
      step = toCreate ? 0 : Math.min(left, kClaimStepMs);
      const claim = await this.#claims.claim(terms, toCreate, {wait: step, deadline, signal});
      if (toCreate) this.#createdWith = toCreate;
      if (claim || !(left > step)) return claim;
    }
  }

  /** @param {Creation} creation */
  #isCreated({topic, order, lanes}) {
    const known = this.#createdWith;
    if (!known || keyOf(topic) !== keyOf(known.topic)) return false;
    return (!order || order === known.order) && (!lanes || lanes === known.lanes);
  }

  /** @param {object} body @param {import("./weir.js").RequestOptions} [options] @returns {Promise<string>} */
  async #put(body, options) {
    return (await change(this.#requests, "PUT", encodeURIComponent(this.name), {...options, body})).cursor;
  }
}

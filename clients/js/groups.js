// Consumer groups: events that no other worker has, and a commit that stores the results with it or not at all.

import {EncodedEvents, textOf} from "./encoding.js";
import {WeirError, gapError, olderMembers, unknownAnswer} from "./error.js";
import {WeirEvent} from "./events.js";
import {batchWrite, store} from "./publishing.js";
import {Worker, kLeaseMs} from "./worker.js";

// A claim waits in steps, so that one that lost its broker has time left for another.
const kClaimStepMs = 5_000;
// Brokers keep less of it.
const kReasonMax = 500;

/**
 * @typedef {import("./requests.js").Requests} Requests
 * @typedef {import("./requests.js").Wishes} Wishes
 * @typedef {import("./weir.js").CallOptions} CallOptions
 * @typedef {import("./weir.js").CommitOptions} CommitOptions
 * @typedef {import("./weir.js").Group} PromisedGroup
 * @typedef {import("./weir.js").Claim} PromisedClaim
 */

/**
 * Describes whatever a handler threw, in the one line that a dead letter keeps.
 * @param {any} thrown
 */
function reasonOf(thrown) {
  const isPlain = typeof thrown === "object" &&
      (Array.isArray(thrown) || [undefined, Object.prototype.toString].includes(thrown.toString));
  const seen = new Set();
  /** @param {string} _ @param {any} value */
  const readable = (_, value) => {
    if (typeof value === "bigint" || value instanceof Error) return String(value);
    if (typeof value !== "object" || value === null) return value;
    return seen.has(value) ? "…" : (seen.add(value), value);
  };
  let text;
  try {
    text = String(isPlain ? JSON.stringify(thrown, readable) : thrown);
  } catch {
    text = "a value that cannot be printed";
  }
  // Half of a character that two code units make is no text to a broker.
  return text.slice(0, kReasonMax).replace(/\p{Surrogate}/gu, "\ufffd");
}

/** @param {string | string[]} topics */
const keyOf = (topics) => JSON.stringify([topics].flat().sort());

/** @param {number | undefined} time */
const inMs = (time) => (time ? `${Math.ceil(time)}ms` : undefined);

/**
 * Changes a group or one of its leases. Returns the broker's answer.
 * @param {Requests} requests
 * @param {string} method
 * @param {string} path behind `/v1/groups/`
 * @param {Wishes} options
 */
async function change(requests, method, path, options) {
  try {
    return (await requests.send(method, `/v1/groups/${path}`, options)).body;
  } catch (error) {
    throw olderMembers(error) ?? error;
  }
}

/** @implements {PromisedClaim} */
export class Claim {
  #requests;
  #group;

  /** @param {Requests} requests @param {string} group @param {Record<string, any>} response */
  constructor(requests, group, {lease, generation, expires, deliveries, cursor, gap, events = []}) {
    this.#requests = requests;
    this.#group = group;
    this.lease = /** @type {string} */ (lease);
    this.generation = /** @type {number} */ (generation);
    this.expires = /** @type {string} */ (expires);
    this.deliveries = /** @type {number} */ (deliveries ?? 0);
    this.cursor = /** @type {string} */ (cursor);
    this.gap = gap ?? null;
    this.events = /** @type {object[]} */ (events).map((event) => new WeirEvent(event));
  }

  /** @param {(import("./weir.js").NewEvent & {topic: string})[]} [publish] @param {CommitOptions} [options] */
  async commit(publish = [], options) {
    return this.commitEncoded(new EncodedEvents().addAll(publish, "publish"), options);
  }

  /** @param {EncodedEvents} results @param {CommitOptions} options */
  async commitEncoded(results, {through = this.cursor, expect, ...options} = {}) {
    const commit = {group: this.#group, lease: this.lease, cursor: through};
    // Not behind the client's publishes: a long queue would cost the lease.
    return store(this.#requests, batchWrite(results, {commit, expect}), options);
  }

  /** @param {number} [span] @param {CallOptions} [options] */
  async renew(span = kLeaseMs, options) {
    this.expires = (await this.#change("renew", {for: inMs(span)}, options)).expires;
  }

  /** @param {import("./weir.js").NackOptions} options */
  async nack({delay, reason, count = true, ...options} = {}) {
    const about = {delay: inMs(delay), reason: reason === undefined || reason === null ? undefined : reasonOf(reason)};
    if (!count) {
      try {
        await this.#change("nack", {...about, count: "false"}, {...options, giveUpOn: "older-members"});
        return;
      } catch (error) {
        // A cluster that cannot release without counting still takes the events back.
        if (!(error instanceof WeirError && ["bad-request", "older-members"].includes(error.code))) throw error;
      }
    }
    await this.#change("nack", about, options);
  }

  /** @param {string} verb @param {Record<string, string | undefined>} about @param {Wishes} [options] */
  #change(verb, about, options) {
    const path = `${encodeURIComponent(this.#group)}/${verb}`;
    return change(this.#requests, "POST", path, {...options, body: {lease: this.lease, ...about}, repeat: true});
  }
}

/** @implements {PromisedGroup} */
export class Group {
  #requests;
  /**
   * The topics with which the group is known to have existed. A claim that named them would recreate a removed group.
   * @type {string | undefined}
   */
  #createdWith;

  /** @param {Requests} requests @param {string} name */
  constructor(requests, name) {
    this.#requests = requests;
    this.name = name;
  }

  /** @param {string | string[] | null} topics @param {import("./weir.js").ClaimOptions} options */
  async claim(topics, {max, lease, wait = 0, from, onGap = console.warn, deadline, signal} = {}) {
    const path = `/v1/groups/${encodeURIComponent(this.name)}/claim`;
    for (let left = wait, step; ; left -= step) {
      const toCreate = topics && keyOf(topics) !== this.#createdWith ? topics : null;
      // A claim that may create the group does not wait: the group could be removed meanwhile.
      step = toCreate ? 0 : Math.min(left, kClaimStepMs);
      const creation = toCreate && {topic: toCreate, from};
      const query = {...creation, max, lease: inMs(lease), wait: inMs(step), data: "base64"};
      // If the response is lost, the events of that lease come again when it expires.
      const wishes = {query, repeat: true, wait: step, deadline, signal};
      const {response, text} = await this.#requests.send("POST", path, wishes);
      const claim = response.status === 204 ? null : this.#claimed(path, text);
      if (toCreate) this.#createdWith = keyOf(toCreate);
      if (claim?.gap) onGap(gapError(`group ${this.name}`, {missing: claim.gap}));
      if (claim || !(left > step)) return claim;
    }
  }

  /**
   * @param {string | string[] | null} topics
   * @param {import("./weir.js").Handler} handler
   * @param {import("./weir.js").RunOptions} options
   */
  async run(topics, handler, options = {}) {
    await new Worker(this, topics, handler, options).run();
  }

  /** @param {string | string[]} topics @param {import("./weir.js").CreateOptions} options */
  async create(topics, {from, ...options} = {}) {
    const headers = {"If-None-Match": "*"};
    const patterns = [topics].flat();
    await this.#put({patterns, cursor: textOf(from, "from")}, {...options, headers, repeat: true});
    this.#createdWith = keyOf(patterns);
  }

  /** @param {string | Date} cursor @param {CallOptions} [options] */
  seek(cursor, options) {
    return this.#put({cursor}, options);
  }

  /** @param {number} offset @param {string} [topic] @param {CallOptions} [options] */
  seekTo(offset, topic, options) {
    return this.#put({offset, topic}, options);
  }

  /** @param {number} maxDeliveries @param {string} topic @param {CallOptions} [options] */
  async setDeadLetters(maxDeliveries, topic, options) {
    const isOff = maxDeliveries === 0 && topic === "";
    const body = {max_deliveries: isOff ? null : maxDeliveries, dead_letter: isOff ? null : topic};
    await this.#put(body, {...options, repeat: true});
  }

  /** @param {string} path @param {string} text */
  #claimed(path, text) {
    try {
      const response = JSON.parse(text);
      if (!response.lease || (response.group ?? this.name) !== this.name) throw new Error("no claim of this group");
      return new Claim(this.#requests, this.name, response);
    } catch {
      throw unknownAnswer(`POST ${path}`, text);
    }
  }

  /** @param {object} body @param {import("./weir.js").RequestOptions} [options] @returns {Promise<string>} */
  async #put(body, options) {
    return (await change(this.#requests, "PUT", encodeURIComponent(this.name), {...options, body})).cursor;
  }
}

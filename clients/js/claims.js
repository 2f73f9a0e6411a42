// Claims: how a lease is taken, and a commit that stores results with it and takes the next in the same round trip.

import {checkCall} from "./arguments.js";
import {EncodedEvents, inMs, makeId} from "./encoding.js";
import {gapError, unknownAnswer} from "./error.js";
import {WeirEvent} from "./events.js";
import {batchFrame, batchWrite, store} from "./publishing.js";

export const kLeaseMs = 30_000;
export const kClaimEvents = 10;
// Brokers keep less of it.
const kReasonMax = 500;
// Of calls that failed at the same time. Beyond this, the lease of a lost response is left to expire.
const kSpareIdsMax = 64;

/**
 * @typedef {import("./identity.js").Identity} Identity
 * @typedef {import("./requests.js").Requests} Requests
 * @typedef {import("./requests.js").Wishes} Wishes
 * @typedef {import("./weir.js").CallOptions} CallOptions
 * @typedef {import("./weir.js").CommitOptions} CommitOptions
 * @typedef {import("./error.js").WeirError} WeirError
 * @typedef {import("./weir.js").Claim} PromisedClaim
 *
 * @typedef {object} Terms What a caller claims.
 * @property {number} max
 * @property {string[]} [topics] that the caller has named; it gets no events of others
 * @property {number} [maxBytes]
 * @property {number} lease
 * @property {ClaimId} id
 * @property {Identity} identity which also renews, commits and gives back what was claimed
 * @property {(error: WeirError) => void} onGap
 * @property {boolean} [prefersSocket] The caller makes enough requests to be worth a WebSocket.
 *
 * @typedef {{topic: string[], from?: string, order?: string, lanes?: number}} Creation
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

/**
 * Changes a group or one of its leases. Returns the broker's answer.
 * @param {Requests} requests
 * @param {string} method
 * @param {string} path behind `/v1/groups/`
 * @param {Wishes} options
 */
export async function change(requests, method, path, options) {
  return (await requests.send(method, `/v1/groups/${path}`, options)).body;
}

/**
 * Whether `named` matches every topic that `pattern` does.
 * @param {string} named
 * @param {string} pattern
 */
function covers(named, pattern) {
  const [wide, narrow] = [named, pattern].map((text) => text.replaceAll("+", "*").replaceAll("#", "**").split("/"));
  const fits = (/** @type {string} */ level, /** @type {number} */ at) =>
    level === "**" || level === narrow[at] || (level === "*" && narrow[at] !== "**");
  return (wide.at(-1) === "**" ? narrow.length >= wide.length : narrow.length === wide.length) && wide.every(fits);
}

/** The `claim_id` of one caller. It changes only when a response has brought a lease, so a lost response costs none. */
export class ClaimId {
  #text = makeId();
  /** @type {number | undefined} */
  #firstSentAt;
  /** The last lease began no earlier than this, by performance.now(). */
  leasedAt = 0;

  /** Returns the id for a request that is about to be sent. */
  use() {
    this.#firstSentAt ??= performance.now();
    return this.#text;
  }

  /** A broker has said that no lease has this id. */
  noteEmpty() {
    this.#firstSentAt = undefined;
  }

  noteLease() {
    this.leasedAt = this.#firstSentAt ?? performance.now();
    this.#firstSentAt = undefined;
    this.#text = makeId();
  }
}

/** The requests that take the leases of one group. */
export class Claims {
  /**
   * The ids of calls that may have left a lease behind.
   * @type {Terms[]}
   */
  #spare = [];

  #onMoreTopics;

  /** @param {Requests} requests @param {string} group @param {() => void} onMoreTopics than a caller has named */
  constructor(requests, group, onMoreTopics) {
    this.#onMoreTopics = onMoreTopics;
    this.requests = requests;
    this.group = group;
  }

  /**
   * Lends an id to a caller that has none: that of an earlier call which asked for the same and got no lease.
   * @template T
   * @param {Partial<Omit<Terms, "id">>} options
   * @param {(terms: Terms) => Promise<T>} call
   */
  async withTerms(options, call) {
    const {topics, max = kClaimEvents, maxBytes, onGap = console.warn} = options;
    const identity = options.identity ?? this.requests.newIdentity();
    const lease = options.lease || kLeaseMs;
    const at = this.#spare.findIndex((one) => one.max === max && one.maxBytes === maxBytes && one.lease === lease);
    const id = at < 0 ? new ClaimId() : this.#spare.splice(at, 1)[0].id;
    const terms = {topics, max, maxBytes, lease, onGap, identity, id};
    const {leasedAt} = terms.id;
    try {
      return await call(terms);
    } finally {
      if (terms.id.leasedAt === leasedAt && this.#spare.unshift(terms) > kSpareIdsMax) this.#spare.pop();
    }
  }

  /**
   * Sends one claim.
   * @param {Terms} terms
   * @param {Creation | undefined} creation
   * @param {CallOptions & {wait?: number}} options
   */
  async claim(terms, creation, {wait = 0, deadline, signal}) {
    const path = `/v1/groups/${encodeURIComponent(this.group)}/claim`;
    const query = {...creation, max: terms.max, lease: inMs(terms.lease), wait: inMs(wait), data: "base64",
      max_bytes: terms.maxBytes, claim_id: terms.id.use()};
    const frame = terms.prefersSocket ? JSON.stringify({op: "claim", group: this.group, ...query}) : undefined;
    const wishes = {query, frame, identity: terms.identity, repeat: true, wait, deadline, signal};
    const {response, text, body} = await this.requests.send("POST", path, wishes);
    if (response.status === 204 || response.ack?.claim === null) {
      terms.id.noteEmpty();
      return null;
    }
    return this.#claimed(response.ack?.claim ?? body, terms, `POST ${path}`, text);
  }

  /**
   * Sends a commit, and with `terms` takes the next claim.
   * @param {import("./publishing.js").Write} write
   * @param {Terms | undefined} terms
   * @param {Identity} identity
   * @param {CallOptions & {hasOwnTraces?: boolean}} options
   */
  async commit(write, terms, identity, {deadline, signal, hasOwnTraces}) {
    // Not behind the client's publishes: a long queue would cost the lease.
    const send = (/** @type {Wishes} */ wishes) => store(this.requests, write, {...wishes, identity, hasOwnTraces});
    if (!terms) return send({deadline, signal});
    const query = {next: terms.max, next_lease: inMs(terms.lease), claim_id: terms.id.use(), data: "base64",
      max_bytes: terms.maxBytes};
    const frame = terms.prefersSocket ? batchFrame(write, query) : undefined;
    const result = await send({query, frame, deadline, signal});
    // The id stays after null, which may stand for a claim whose outcome the broker does not know.
    if (result.next) result.next = await this.#claimed(result.next, terms, write.request.context);
    return result;
  }

  /**
   * Returns null, and gives the events back, if the group has got a topic that the caller has not named.
   * @param {any} body
   * @param {Terms} terms
   * @param {string} context
   * @param {string} [text] of the response
   */
  async #claimed(body, {topics, id, identity, onGap}, context, text) {
    let claim;
    /** @type {string[]} */
    let patterns;
    try {
      const response = typeof body === "string" ? JSON.parse(body) : body;
      if (!response.lease || (response.group ?? this.group) !== this.group) throw new Error("no claim of this group");
      claim = new Claim(this, {topics, identity}, response);
      patterns = response.patterns ?? [];
    } catch {
      throw unknownAnswer(context, text ?? JSON.stringify(body));
    }
    id.noteLease();
    if (topics && !patterns.every((pattern) => topics.some((named) => covers(named, pattern)))) {
      this.#onMoreTopics();
      // If this fails, the lease expires.
      await claim.nack({count: false}).catch(() => {});
      return null;
    }
    if (claim.gap) onGap(gapError(`group ${this.group}`, {missing: claim.gap}));
    return claim;
  }
}

/** @implements {PromisedClaim} */
export class Claim {
  #claims;
  #topics;
  #identity;

  /** @param {Claims} claims @param {Pick<Terms, "topics" | "identity">} terms @param {Record<string, any>} response */
  constructor(claims, {topics, identity}, {lease, generation, expires, deliveries, cursor, gap, events = []}) {
    this.#claims = claims;
    this.#topics = topics;
    this.#identity = identity;
    this.lease = /** @type {string} */ (lease);
    this.generation = /** @type {number} */ (generation);
    this.expires = /** @type {string} */ (expires);
    this.deliveries = /** @type {number} */ (deliveries ?? 0);
    this.cursor = /** @type {string} */ (cursor);
    this.gap = gap ?? null;
    this.events = /** @type {object[]} */ (events).map((event) => new WeirEvent(event));
  }

  /** @param {(import("./weir.js").NewEvent & {topic: string})[]} [publish] */
  async commit(publish) {
    const options = checkCall("commit", arguments);
    const results = new EncodedEvents().addAll(publish ?? [], "publish", "eventWithTopic");
    const {next: max, nextLease: lease, maxBytes, onGap} = options;
    if (max === undefined) return this.commitEncoded(results, undefined, options);
    const wanted = {topics: this.#topics, max, maxBytes, lease, onGap, identity: this.#identity};
    return this.#claims.withTerms(wanted, (terms) => this.commitEncoded(results, terms, options));
  }

  /**
   * @param {EncodedEvents} results
   * @param {Terms | undefined} next
   * @param {CommitOptions & {hasOwnTraces?: boolean}} options
   */
  commitEncoded(results, next, options = {}) {
    const {through = this.cursor, expect} = options;
    const commit = {group: this.#claims.group, lease: this.lease, cursor: through};
    return this.#claims.commit(batchWrite(results, {commit, expect}), next, this.#identity, options);
  }

  /** @param {number} [span] @param {import("./weir.js").CallOptions} [_options] */
  async renew(span, _options) {
    const options = checkCall("renew", arguments);
    this.expires = (await this.#change("renew", {for: inMs(span ?? kLeaseMs)}, options)).expires;
  }

  /** @param {import("./weir.js").NackOptions} [_options] */
  async nack(_options) {
    const {delay, reason, count = true, ...options} = checkCall("nack", arguments);
    const about = {delay: inMs(delay), reason: reason === undefined ? undefined : reasonOf(reason)};
    await this.#change("nack", {...about, count: count ? undefined : "false"}, options);
  }

  /** @param {string} verb @param {Record<string, string | undefined>} about @param {Wishes} [options] */
  #change(verb, about, options) {
    const path = `${encodeURIComponent(this.#claims.group)}/${verb}`;
    const body = {lease: this.lease, ...about};
    return change(this.#claims.requests, "POST", path, {...options, body, identity: this.#identity, repeat: true});
  }
}

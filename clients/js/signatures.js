// What each call takes, as weir.d.ts has it for compilers. arguments.js checks calls against these tables.

import {bytesOf} from "./json.js";

// The limits of the API.
const kDelayMaxMs = 366 * 24 * 3_600_000;
const kLanesMax = 1_024;
const kHoldTtlMinMs = 5_000;
// No group has more leases.
const kConcurrencyMax = 1_024;

/**
 * @typedef {{text: string, fits: (value: any) => boolean}} Kind
 *
 * @typedef {{meant?: string, advice?: string}} Guard An option whose loss would store, deliver or delete what the
 *     program has ruled out: its proper name, and what to do in a call that lacks it.
 *
 * @typedef {object} Shape The options of a call, or an event.
 * @property {string} title
 * @property {string} example
 * @property {Map<string, Kind>} kinds
 * @property {Map<string, Guard>} guards by their names in lower case
 * @property {string[]} names of both
 * @property {Set<string>} warned the unknown names that were reported
 * @property {(name: string, object: Record<string, any>) => Guard | undefined} [guardOf] further guards
 * @property {(name: string, object: Record<string, any>) => boolean} [isExpected] unknown members that need no warning
 */

/** @param {string} text @param {Kind["fits"]} fits @returns {Kind} */
const kind = (text, fits) => ({text, fits});
/** @param {Kind} base */
const optional = ({text, fits}) => kind(text, (value) => value === undefined || value === null || fits(value));
/** @param {Kind} base */
const oneOrMany = ({text, fits}) => kind(`${text}, or an array of them`, (value) => [value].flat().every(fits));
/** @param {string[]} words */
const oneOf = (...words) => kind(words.map((word) => `"${word}"`).join(" or "), (value) => words.includes(value));
/** @param {string} text @param {(value: number) => boolean} fits */
const number = (text, fits) => kind(text, (value) => typeof value === "number" && fits(value));
/** @param {number} most */
const upTo = (most) => number(`a whole number from 1 to ${most}`, (n) => Number.isInteger(n) && n >= 1 && n <= most);

const kAny = kind("anything", () => true);
const kText = kind("a string", (value) => typeof value === "string");
const kFunction = kind("a function", (value) => typeof value === "function");
const kObject = kind("an object", (value) => typeof value === "object" && value !== null);
const kNamed = kind("an object, a Map or a list of [name, value] pairs", kObject.fits);
const kList = kind("an array or an iterable", (value) => kObject.fits(value) && Symbol.iterator in value);
// SQL rows have 0 for false, and 1 for true.
const kFlag = kind("true or false", (value) => typeof value === "boolean" || value === 0);
const kBit = kind(kFlag.text, (value) => kFlag.fits(value) || value === 1);
// What is left until some moment may be negative.
const kMs = number("a number of milliseconds", (ms) => !Number.isNaN(ms));
// Drivers of databases return large numbers as digits. The broker checks the range.
const kCount = kind("a whole number", (value) =>
  Number.isFinite(value) || typeof value === "bigint" || (typeof value === "string" && /^\d+$/.test(value)));
// Whatever textOf() converts, such as a Date or the id of a document.
const kName = kind("a string, a number or a Date", (value) =>
  ["string", "number", "bigint", "boolean"].includes(typeof value) || typeof value?.toJSON === "function");
const kKey = kind("a string, a number, a Date or bytes", (value) => kName.fits(value) || bytesOf(value) !== undefined);
const kExpectation = kind("a whole number, or {next, partition}", (value) =>
  kCount.fits(value) || (kObject.fits(value) && "next" in value));
const kTopic = kind('a string such as "orders/new", with no level that is . or ..', (value) =>
  typeof value === "string" && !/(^|\/)\.\.?(\/|$)|\p{Surrogate}/u.test(value));
const kTopics = kind("a string or an array of strings", (value) => [value].flat().every(kText.fits));
const kPlace = kind("a string or a URL", (value) => kText.fits(value) || value instanceof URL);
const kSignal = kind("an AbortSignal", (value) => typeof value.addEventListener === "function" && "aborted" in value);
const kOrder = oneOf("key", "topic");

const kCall = {deadline: kMs, signal: kSignal};
const kTiming = {
  delay: number("a number of milliseconds from 0 to 366 days", (ms) => ms >= 0 && ms <= kDelayMaxMs),
  deliverAt: kind('a valid Date or a time such as "2030-01-31T09:00:00Z"', (value) =>
    (value instanceof Date ? !Number.isNaN(value.getTime()) : typeof value === "string" && value !== "")),
  ttl: number("a number of milliseconds from 1 to 366 days", (ms) => ms > 0 && ms <= kDelayMaxMs),
  replace: kFlag,
  last: kFlag,
};
const kTombstone = {
  ...kTiming, id: kName, source: kName, headers: kNamed, tombstone: kBit, created: kName,
  keyBytes: kind("an ArrayBuffer or a view of one", (value) => bytesOf(value) !== undefined),
  rawHeaders: kind("an array", Array.isArray),
};
const kEvent = {...kTombstone, key: kName, contentType: kText};
const kFilter = {key: oneOrMany(kKey), source: oneOrMany(kName), headers: kNamed};
const kRead = {...kCall, from: kName, until: kName, partition: kCount, ...kFilter};
const kConsistency = {consistency: kind('"linear" or "stale"', kText.fits), minPosition: kCount};
const kGroup = {from: kName, order: kOrder, lanes: upTo(kLanesMax)};

/** @param {Guard} guard @param {string[]} names @returns {Record<string, Guard>} */
const named = (guard, names) => Object.fromEntries(names.map((name) => [name, guard]));
/** @param {string} meant @param {string} advice @param {string[]} aliases */
const guard = (meant, advice, ...aliases) => named({meant, advice}, [meant, ...aliases]);
/** @param {string} meant an option of the same call @param {string[]} names */
const aliases = (meant, ...names) => named({meant}, names);
/** @param {string} advice @param {string[]} names */
const misplaced = (advice, ...names) => named({advice}, names);

/** Guards in every call. */
const kConditions = {
  ...guard("expect", "it is an option of publish(), publishAll(), deleteKey() and commit(), a method of tx, and in " +
      "batch() a member beside publish: {expect: {TOPIC: OFFSET}}", "expectedOffset", "expectedVersion", "ifMatch"),
  ...guard("idempotencyKey", "it is an option of batch(); elsewhere, give each event an id"),
  ...guard("dryRun", "only replay() and removeEvents() have it; request() takes {query: {dry_run: true}}"),
};
/** Guards in calls that store events. */
const kOfEvents = {
  ...guard("hold", "call hold()"),
  ...guard("id", "give each event its own, or pass idempotencyKey to batch()"),
  ...Object.assign({}, ...[...Object.keys(kTiming), "tombstone"].map((name) => guard(name, "set it in each event"))),
};
const kOfEvent = {...kOfEvents, ...aliases("id", "idempotencyKey")};
const kOfCommit = misplaced("write batch({publish, commit: {group, cursor, lease}})", "lease", "through");
const kOfChange = misplaced("only request() has it", "query", "headers");
const kOfFilter = {...aliases("key", "keys"), ...aliases("source", "sources"), ...aliases("headers", "header")};

/**
 * @param {string} title
 * @param {Record<string, Kind>} kinds
 * @param {Record<string, Guard>} moreGuards
 * @param {Partial<Shape>} more
 * @returns {Shape}
 */
function shape(title, kinds, moreGuards = {}, more = {}) {
  const guards = Object.entries({...kConditions, ...moreGuards});
  return {
    title,
    example: `an object such as {${Object.keys(kinds).slice(0, 2).join(", ")}}`,
    kinds: new Map(Object.entries(kinds)),
    guards: new Map(guards.map(([name, one]) => [name.toLowerCase(), one])),
    names: [...Object.keys(kinds), ...guards.map(([name]) => name)],
    warned: new Set(),
    ...more,
  };
}

const kOfReadEvents = new Set(["topic", "partition", "offset", "position", "cursor", "time", "batch", "data", "key",
  "contentType"]);
/**
 * An event that was read may be published as it is.
 * @type {Partial<Shape>}
 */
const kMayBeRead = {isExpected: (name, object) => "position" in object && kOfReadEvents.has(name)};

/** Objects inside arguments. */
export const kParts = {
  event: shape("an event", {data: kAny, ...kEvent}, kOfEvent, kMayBeRead),
  eventWithTopic: shape("an event", {topic: kName, data: kAny, ...kEvent}, kOfEvent, kMayBeRead),
  expectation: shape("an expectation", {next: kCount, partition: kCount}, {},
      {guardOf: () => ({advice: "write {next, partition}"})}),
  batch: shape("a batch", {publish: kList, commit: kObject, expect: kNamed}, {...kOfEvents, ...kOfCommit}, {
    // Events under another name would not be stored.
    guardOf: (name, batch) => (name === "data" || typeof batch[name] === "object" ? {meant: "publish"} : undefined),
  }),
};

/**
 * @param {string} name
 * @param {Record<string, Kind>} parameters those before the options
 * @param {Record<string, Kind>} [options]
 * @param {Record<string, Guard>} [guards]
 * @param {Partial<Shape>} [more]
 */
const call = (name, parameters, options, guards, more) => ({
  parameters: Object.entries(parameters),
  options: options && shape(`the options of ${name}()`, options, guards, more),
});

export const kCalls = {
  connect: call("connect", {}, {
    servers: kind(kTopics.text, (value) => [value].flat().every((one) => !one || kPlace.fits(one))),
    token: kind("a string, or a function that returns one", (value) => kText.fits(value) || kFunction.fits(value)),
    tokenFile: kPlace,
    tokenRetry: number("a number from 0", (ms) => ms >= 0),
    deadline: kMs, answerTimeout: kMs, silenceTimeout: kMs, learnMembers: kBit, fetch: kFunction,
    queueBytes: number("a number above 0", (bytes) => bytes > 0),
    transport: oneOf("auto", "websocket", "http"),
    httpStreams: number("a number from 1", (count) => count >= 1),
  }),
  onState: call("onState", {listener: kFunction}),

  publish: call("publish", {topic: kTopic, data: kAny}, {expect: kExpectation, ...kCall, ...kEvent}, kOfEvent,
      kMayBeRead),
  publishAll: call("publishAll", {topic: kTopic, events: kList}, {expect: kExpectation, ...kCall, ...kTiming},
      kOfEvents),
  batch: call("batch", {batch: kAny}, {idempotencyKey: kName, ...kCall},
      {...kOfEvents, ...kOfCommit, ...misplaced("it is a member of the batch", "commit", "publish")}),
  deleteKey: call("deleteKey", {topic: kTopic, key: kKey}, {expect: kExpectation, ...kCall, ...kTombstone}, kOfEvent,
      kMayBeRead),
  hold: call("hold", {topic: kTopic, data: kAny}, {
    key: kName, ttl: number("a number of milliseconds from 5,000 to 366 days", (ms) =>
      ms >= kHoldTtlMinMs && ms <= kDelayMaxMs),
    source: kName, headers: kNamed, contentType: kText, onLost: kFunction, ...kCall,
  }, misplaced("a held key cannot have it", "id", "delay", "deliverAt", "replace", "last", "tombstone")),
  update: call("update", {data: kAny}),
  release: call("release", {}),
  cancel: call("cancel", {topic: kTopic, id: kName}, {source: kName, ...kCall}),
  findId: call("findId", {topic: kTopic, id: kName}, {source: kName, ...kCall}),
  claimId: call("claimId", {topic: kTopic, id: kName},
      {owner: kName, lease: number("a number of milliseconds above 0", (ms) => ms > 0), source: kName, ...kCall},
      aliases("lease", "ttl", "expires")),
  releaseId: call("releaseId", {topic: kTopic, id: kName, owner: kName}, {source: kName, ...kCall}),
  // Any other option may be meant to spare some events.
  removeEvents: call("removeEvents", {topic: kTopic},
      {offset: kCount, ...kFilter, partition: kCount, dryRun: kBit, keepCurrent: kBit, report: kBit, ...kCall}, {},
      {guardOf: () => ({advice: "it selects events by offset, key, source or headers alone"})}),

  getKey: call("getKey", {topic: kTopic, key: kKey}, {...kConsistency, ...kCall}),
  read: call("read", {topics: kTopics},
      {limit: kCount, order: oneOf("asc", "desc"), maxBytes: kCount, wait: kMs, ...kConsistency, ...kRead}, kOfFilter),
  subscribe: call("subscribe", {topics: kTopics}, {onNotice: kFunction, removals: kBit, reconnectFor: kMs, ...kRead,
    consistency: kConsistency.consistency}, kOfFilter),
  table: call("table", {topics: kTopics}, {onChange: kFunction, onLive: kFunction, reconnectFor: kMs, ...kCall}),

  request: call("request", {method: kText, path: kText},
      {query: kNamed, body: kAny, headers: kNamed, repeat: kBit, ...kCall}, {
        ...misplaced("the API's parameters go into query", ...Object.keys({...kConditions, ...kOfEvents})),
        // What other HTTP clients call them.
        ...misplaced("write query", "params", "searchParams", "search", "qs"),
        ...misplaced("write body", "json", "data"),
      }),

  group: call("group", {name: kName}),
  claim: call("claim", {topics: optional(kTopics)},
      {max: kCount, maxBytes: kCount, wait: kMs, lease: kMs, onGap: kFunction, ...kGroup, ...kCall}),
  run: call("run", {topics: optional(kTopics), handler: kFunction}, {
    concurrency: upTo(kConcurrencyMax), max: kCount, lease: kMs, renewFor: kMs, delay: kMs, onError: kFunction,
    maxBytes: kCount, signal: kSignal, ...kGroup,
  }),
  create: call("create", {topics: kTopics}, {...kGroup, ...kCall}),
  setTopics: call("setTopics", {topics: kTopics}, {from: kName, skip: kBit, ...kCall}, kOfChange),
  info: call("info", {}, kCall),
  remove: call("remove", {}, kCall),
  setOrder: call("setOrder", {order: kind('"key", "topic" or null', (value) => value === null || kOrder.fits(value))},
      {lanes: kGroup.lanes, ...kCall}),
  seek: call("seek", {cursor: kName}, kCall, kOfChange),
  seekTo: call("seekTo", {offset: kCount, topic: optional(kText)}, {partition: kCount, ...kCall}, kOfChange),
  setDeadLetters: call("setDeadLetters",
      {maxDeliveries: kind(kCount.text, (value) => value === null || kCount.fits(value)), topic: optional(kText)},
      kCall, kOfChange),
  replay: call("replay", {},
      {from: kCount, until: kCount, partition: kCount, topic: kText, key: kName, reason: kText, dryRun: kBit, ...kCall},
      kOfChange),
  resolveWaiting: call("resolveWaiting", {cursor: kText, action: kText}, kCall),

  commit: call("commit", {publish: optional(kList)},
      {through: kText, expect: kNamed, next: kCount, nextLease: kMs, maxBytes: kCount, onGap: kFunction, ...kCall},
      {...kOfEvents, ...aliases("through", "cursor", "upto", "until"), ...misplaced("pass it first", "publish")}),
  renew: call("renew", {span: optional(kMs)}, kCall),
  nack: call("nack", {}, {reason: kAny, delay: kMs, count: kBit, ...kCall}, aliases("delay", "deliverAt")),
  "tx.publish": call("tx.publish", {topic: kTopic, data: kAny}, kEvent, kOfEvent, kMayBeRead),
  "tx.expect": call("tx.expect", {topic: kTopic, next: kExpectation}),
};

// Events on their way to a broker. Each is encoded when it is handed over: later changes do not reach it.

import {checkPart} from "./arguments.js";
import {WeirError, badArgument} from "./error.js";
import {fitsCharset, isJsonType, kText, originalOf} from "./events.js";
import {bytesOf, encodeJson, entriesOf} from "./json.js";
import {withActiveTrace} from "./trace.js";

// The limits of the API. A broker's settings can lower them, but not raise them.
const kEventBytesMax = 2 ** 20;
export const kBatchBytesMax = 8 * 2 ** 20;
const kBatchEventsMax = 65_536;
const kEncoder = new TextEncoder();

/**
 * @typedef {import("./weir.js").NewEvent} NewEvent
 * @typedef {{member: string, size: number, type?: string}} Payload `member`: of the event's JSON object; `size`: as it
 *     is stored; `type`: its default content type, if the member implies another
 */

const kHex = Array.from({length: 256}, (_, byte) => byte.toString(16).padStart(2, "0"));
// Random numbers for many ids: to ask for a few costs as much as to encode an event.
const kRandom = new Uint16Array(5 * 256);
let randomUsed = kRandom.length;

/** @param {number} value below 2^16 */
const digits = (value) => kHex[value >> 8] + kHex[value & 0xff];

/** 16 random bits. */
export function random() {
  if (randomUsed === kRandom.length) {
    crypto.getRandomValues(kRandom);
    randomUsed = 0;
  }
  return kRandom[randomUsed++];
}

/** A UUID of version 7: ids that rise with time cost a broker least. Works in pages without https, too. */
export function makeId() {
  const time = Date.now().toString(16).padStart(12, "0");
  const [a, b, c, d, e] = [random(), random(), random(), random(), random()];
  const version = digits(0x7000 | (a & 0xfff));
  const variant = digits(0x8000 | (b & 0x3fff));
  return `${time.slice(0, 8)}-${time.slice(8)}-${version}-${variant}-${digits(c)}${digits(d)}${digits(e)}`;
}

/** @param {string} text */
export function utf8Size(text) {
  return /[^\0-\x7f]/.test(text) ? kEncoder.encode(text).length : text.length;
}

/**
 * An id, a key, a header or a parameter as text: 0 is "0", and a Date is its time in UTC. Undefined if it is not set.
 * @param {any} given
 * @param {string} name what errors call it
 */
export function textOf(given, name) {
  if (given === undefined || given === null) return undefined;
  const value = typeof given.toJSON === "function" ? given.toJSON() : given;
  // Two different larger numbers may have been rounded to the same one.
  const isExact = typeof value === "number" && Math.abs(value) <= Number.MAX_SAFE_INTEGER;
  if (isExact || typeof value === "bigint" || typeof value === "boolean") return String(value);
  if (typeof value !== "string") throw badArgument(`${name} must be a string, a number below 2^53 or a valid Date`);
  if (/\p{Surrogate}/u.test(value)) throw badArgument(`${name} has a lone surrogate, which UTF-8 cannot hold`);
  return value;
}

/** @param {number | undefined} time */
export const inMs = (time) => (time ? `${Math.ceil(time)}ms` : undefined);

/**
 * The members of a delayed event; undefined for another.
 * @param {import("./weir.js").DelayOptions} options
 * @param {string} path what errors put before the name of a member
 */
function dueOf({delay, deliverAt}, path) {
  const hasTime = deliverAt !== undefined && deliverAt !== null;
  if (delay === undefined || delay === null) {
    return hasTime ? {deliver_at: textOf(deliverAt, `${path}deliverAt`)} : undefined;
  }
  if (hasTime) throw badArgument(`pass either ${path}delay or ${path}deliverAt`);
  return {delay: inMs(delay) ?? "0s"};
}

/**
 * The members `last`, `ttl` and `replace`; undefined if the event has none. The broker checks how they combine.
 * @param {NewEvent} event
 * @param {import("./weir.js").LifetimeOptions | undefined} defaults
 */
function marksOf(event, defaults) {
  const ttl = event.ttl ?? defaults?.ttl ?? undefined;
  const replace = event.replace ?? defaults?.replace;
  if (ttl === undefined && !replace && !event.last) return undefined;
  return {last: event.last || undefined, ttl: inMs(ttl), replace: replace || undefined};
}

/** @type {(bytes: Uint8Array) => string} */
export const base64Of = (bytes) => /** @type {any} */ (bytes).toBase64();

/** @param {Uint8Array} bytes @returns {Payload} */
const bytesPayload = (bytes) => ({member: `"data_base64":"${base64Of(bytes)}"`, size: bytes.length});

/** @param {string} json @returns {Payload} */
function jsonPayload(json) {
  // A line of ndjson has no room for line breaks, and space around a value is no part of it.
  if (/^\s|[\r\n]|\s$/.test(json)) return {...bytesPayload(kEncoder.encode(json)), type: "application/json"};
  return {member: `"data":${json}`, size: utf8Size(json)};
}

/**
 * Data that was read and not changed keeps its bytes, with the numbers that JSON.parse() rounded.
 * @param {NewEvent} event
 * @param {string} name
 */
function valuePayload(event, name) {
  const [json, original] = [encodeJson(event.data, name), originalOf(event)];
  return jsonPayload(original && JSON.stringify(JSON.parse(original)) === json ? original : json);
}

/** @param {unknown} data @param {string} name @returns {Payload} */
function tombstonePayload(data, name) {
  // One that was read has no bytes.
  const isEmpty = data === undefined || data === null || bytesOf(data)?.length === 0;
  if (!isEmpty) throw badArgument(`${name} must be null or left out: a tombstone has none`);
  return {member: '"tombstone":true', size: 0};
}

/** @param {NewEvent} event @param {string | undefined} contentType @param {string} name @returns {Payload} */
function payloadOf(event, contentType, name) {
  const {data} = event;
  if (event.tombstone) return tombstonePayload(data, name);
  const bytes = bytesOf(data);
  if (bytes) return bytesPayload(bytes);
  if (!contentType) return valuePayload(event, name);
  if (!isJsonType(contentType)) {
    if (typeof data !== "string") throw badArgument(`${name} of type ${contentType} must be a string or bytes`);
    if (!fitsCharset(data, contentType)) throw badArgument(`${name} is not UTF-8 by its type: pass it as bytes`);
    return {member: `"data":${JSON.stringify(textOf(data, name))}`, size: utf8Size(data)};
  }
  // The data of an event that was read is parsed.
  if (typeof data !== "string" || "position" in event) return valuePayload(event, name);
  try {
    JSON.parse(data);
  } catch {
    // Words cannot be mistaken for damaged JSON text, and programs rely on their being a JSON string.
    if (!/^\s*[[{"]/.test(data)) return jsonPayload(encodeJson(data, name));
    throw badArgument(`${name} is a string of type ${contentType}, so it must be JSON text; ` +
        "to publish the string as a JSON value, leave contentType out");
  }
  return jsonPayload(textOf(data, name) ?? "");
}

/** @param {unknown} given @param {string} name */
function headersOf(given, name) {
  const entries = entriesOf(given, name).map(([header, value]) => [header, textOf(value, `${name}.${header}`)]);
  const headers = Object.fromEntries(entries);
  if (Object.keys(headers).length < entries.length) throw badArgument(`${name} has a name twice`);
  return entries.length > 0 ? headers : undefined;
}

/** @param {string} part of a raw header @param {unknown} given @param {string} name */
function rawPart(part, given, name) {
  const bytes = bytesOf(given);
  return bytes ? {[`${part}_base64`]: base64Of(bytes)} : {[part]: textOf(given, `${name}.${part}`) ?? null};
}

/**
 * The members that only a Kafka record needs; undefined if the event has none.
 * @param {NewEvent} event
 * @param {string} path what errors put before the name of a member
 */
function recordOf({created, key, keyBytes, rawHeaders}, path) {
  if ((created ?? keyBytes ?? rawHeaders ?? undefined) === undefined) return undefined;
  const bytes = bytesOf(keyBytes);
  return {
    created: textOf(created, `${path}created`),
    key_base64: bytes && (key ?? undefined) === undefined ? base64Of(bytes) : undefined,
    raw_headers: rawHeaders?.map((header, n) => ({
      ...rawPart("name", header?.name, `${path}rawHeaders[${n}]`),
      ...rawPart("value", header?.value, `${path}rawHeaders[${n}]`),
    })),
  };
}

/**
 * The event of publish().
 * @param {any} checked its options, which become the event
 * @param {unknown} data
 * @param {any} given its options as they were passed, which may be an event that was read
 */
export function eventOf(checked, data, given) {
  checked.data = data;
  if (given && "position" in given) Object.assign(checked, {position: given.position, [kText]: given[kText]});
  return checked;
}

/** @param {string} detail */
const tooLarge = (detail) => new WeirError("too-large", `${detail}; nothing was sent`, {status: 413});

/** The events of one request. */
export class EncodedEvents {
  /**
   * A JSON object for each.
   * @type {string[]}
   */
  lines = [];
  /** @type {{topic: string | undefined, key: unknown, id: string, isOwnId: boolean}[]} */
  names = [];
  #size = 0;
  #due;
  #defaults;
  #endsWithLast = false;
  #idPrefix;

  /**
   * @param {import("./weir.js").PublishOptions & {idempotencyKey?: string}} [options] a delay, `ttl` and `replace` for
   *     events without their own, and the key of their batch
   */
  constructor(options) {
    this.#defaults = options;
    this.#due = options && dueOf(options, "");
    this.#idPrefix = options?.idempotencyKey && `${options.idempotencyKey}:`;
  }

  /**
   * Encodes an event that was checked. If it throws, nothing was added.
   * @param {NewEvent} event
   * @param {unknown} topic undefined if the URL names it
   * @param {string} path what errors put before the name of a member, such as `events[3].`
   */
  add(event, topic, path = "") {
    // With random ids, a batch that is sent again with its key would be another batch.
    const ownId = textOf(event.id, `${path}id`) ?? (this.#idPrefix && this.#idPrefix + this.lines.length);
    const about = {
      topic: textOf(topic, `${path}topic`),
      id: ownId ?? makeId(),
      source: textOf(event.source, `${path}source`),
      key: textOf(event.key, `${path}key`),
      headers: withActiveTrace(headersOf(event.headers, `${path}headers`), event.rawHeaders),
      content_type: event.tombstone ? undefined : textOf(event.contentType, `${path}contentType`),
    };
    const due = dueOf(event, path) ?? this.#due;
    const record = recordOf(event, path);
    const marks = marksOf(event, this.#defaults);
    if (due || record || marks) Object.assign(about, due, record, marks);
    const {member, size, type} = payloadOf(event, about.content_type, `${path}data`);
    about.content_type ||= type;
    if (size > kEventBytesMax) throw tooLarge(`${path}data has ${size} bytes, and an event holds at most 1 MiB`);
    if (this.#size + size > kBatchBytesMax) throw tooLarge("a batch holds at most 8 MiB of payload");
    if (this.lines.length === kBatchEventsMax) throw tooLarge(`a batch holds at most ${kBatchEventsMax} events`);
    this.#size += size;
    this.#endsWithLast = Boolean(marks?.last);
    this.lines.push(`${JSON.stringify(about).slice(0, -1)},${member}}`);
    this.names.push({topic: about.topic, key: about.key ?? event.keyBytes, id: about.id, isOwnId: ownId !== undefined});
    return this;
  }

  /** Lets the event that was added last close its topic. */
  markLast() {
    if (this.lines.length === 0) throw badArgument("last needs an event, which closes the topic");
    if (!this.#endsWithLast) this.lines.push(`{"last":true,${this.lines.pop()?.slice(1)}`);
    this.#endsWithLast = true;
  }

  /**
   * Checks and encodes each event before it takes the next: a generator may yield one object again and again.
   * @param {Iterable<NewEvent & {topic?: string}>} events
   * @param {string} name what errors call them
   * @param {"event" | "eventWithTopic"} part
   */
  addAll(events, name, part) {
    for (const event of events) {
      const path = `${name}[${this.lines.length}].`;
      this.add(event, checkPart(part, event, path).topic, path);
    }
    return this;
  }
}

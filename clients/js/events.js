// Events as programs see them. Reads ask for `data=base64`, the only form that keeps every byte of a payload.

import {traceOf} from "./trace.js";

const kJsonType = /^\s*(application\/json|[^;]*\+json)\s*(;|$)/i;
const kTextType = /^\s*text\//i;
/** @type {Record<string, number>} */
const kUnitsMs = {ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000};
const kDecoder = new TextDecoder("utf-8", {fatal: true, ignoreBOM: true});
// To allocate the bytes of a short text takes longer than to decode it.
const kScratch = new Uint8Array(64 * 1_024);

/** @param {string} contentType */
export const isJsonType = (contentType) => contentType === "application/json" || kJsonType.test(contentType);

/**
 * Whether UTF-8 gives the text the same bytes as the charset that its type names.
 * @param {string} text
 * @param {string} contentType
 */
export function fitsCharset(text, contentType) {
  const [, charset = "utf-8"] = /;\s*charset\s*=\s*"?([^\s";]+)/i.exec(contentType) ?? [];
  return /^utf-?8$/i.test(charset) || !(/^(utf|ucs)/i.test(charset) || /[^\0-\x7f]/.test(text));
}

/**
 * The milliseconds of a duration such as `30s`; undefined for anything else.
 * @param {unknown} duration
 */
export function msOf(duration) {
  const [, count, unit] = /^(\d+)(ms|s|m|h|d)$/.exec(String(duration)) ?? [];
  return unit ? Number(count) * kUnitsMs[unit] : undefined;
}

/** @type {(base64: string) => Uint8Array} */
export const toBytes = (base64) => /** @type {any} */ (Uint8Array).fromBase64(base64);

/**
 * Throws if the bytes are not UTF-8.
 * @param {string} base64
 */
function toText(base64) {
  if (base64.length > kScratch.length) return kDecoder.decode(toBytes(base64));
  return kDecoder.decode(kScratch.subarray(0, /** @type {any} */ (kScratch).setFromBase64(base64).written));
}

/** Lets a subclass give its private fields to any object. */
class Adopter {
  /** @param {object} object */
  constructor(object) {
    return object;
  }
}

/** A parsed payload remembers its JSON text, unseen by the program. That costs far less than a WeakMap. */
class Parsed extends Adopter {
  #text;

  /** @param {object} data @param {string} text */
  constructor(data, text) {
    super(data);
    this.#text = text;
  }

  /** @param {unknown} data */
  static textOf(data) {
    return typeof data === "object" && data !== null && #text in data ? data.#text : undefined;
  }
}

/** The JSON text of a payload that is no object, if parsing has changed it. A spread of its event copies it. */
export const kText = Symbol("text");

/**
 * The JSON text from which the data of an event was parsed, also in a copy of the event; undefined for other data.
 * @param {{data?: unknown, [kText]?: string}} event
 */
export const originalOf = (event) => Parsed.textOf(event.data) ?? event[kText];

/**
 * @param {string} base64
 * @param {string} contentType
 * @returns {{data: any, text?: string}}
 */
function decode(base64, contentType) {
  const isJson = isJsonType(contentType);
  try {
    const text = isJson || kTextType.test(contentType) ? toText(base64) : undefined;
    if (text !== undefined && isJson) return {data: JSON.parse(text), text};
    if (text !== undefined && fitsCharset(text, contentType)) return {data: text, text};
  } catch {
    // Not what its type says.
  }
  return {data: toBytes(base64)};
}

/**
 * The name or value of a raw header: a string, bytes or null.
 * @param {Record<string, any>} header
 * @param {string} part
 */
const partOf = (header, part) => (`${part}_base64` in header ? toBytes(header[`${part}_base64`]) : header[part]);

/** @typedef {import("./weir.js").WeirEvent} Promised */

/** @implements {Promised} */
export class WeirEvent {
  #text;

  /** @param {Record<string, any>} event as a broker writes it */
  constructor(event) {
    const {data: inline, data_base64: base64, content_type: contentType} = event;
    this.topic = event.topic;
    this.offset = event.offset;
    this.position = event.position;
    this.cursor = event.cursor;
    this.time = event.time;
    this.id = event.id;
    this.source = event.source;
    this.key = event.key;
    this.tombstone = event.tombstone === true;
    this.headers = event.headers ?? {};
    if (event.last) this.last = true;
    if (event.ttl !== undefined) this.ttl = msOf(event.ttl);
    if (event.batch !== undefined) this.batch = event.batch;
    if (event.partition !== undefined) this.partition = event.partition;
    if (event.created !== undefined) this.created = event.created;
    if (event.key_base64 !== undefined) this.keyBytes = toBytes(event.key_base64);
    if (event.raw_headers !== undefined) {
      this.rawHeaders = event.raw_headers.map(
          (/** @type {any} */ header) => ({name: partOf(header, "name"), value: partOf(header, "value")}));
    }
    this.contentType = contentType ?? (base64 === undefined ? "application/json" : "application/octet-stream");
    const {data, text} = base64 === undefined ?
      {data: inline, text: isJsonType(this.contentType) ? JSON.stringify(inline) : inline} :
      decode(base64, this.contentType);
    this.data = data;
    this.#text = /** @type {string | undefined} */ (text);
    if (text === undefined || base64 === undefined || !isJsonType(this.contentType)) return;
    if (typeof data === "object" && data !== null) new Parsed(data, text);
    else if (JSON.stringify(data) !== text) Object.assign(this, {[kText]: text});
  }

  // A getter, so that a console prints the payload once.
  get text() {
    return this.#text;
  }

  get trace() {
    return traceOf(this.headers);
  }
}

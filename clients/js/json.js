// JSON that loses nothing: what JSON.stringify() would drop, empty or turn into null is refused, with its path.

import {badArgument} from "./error.js";

const kBoxes = new Set(["Number", "String", "Boolean"]);
const kPlainLevels = 16;

/** @param {unknown} value */
const tagOf = (value) => Object.prototype.toString.call(value).slice(8, -1);

/**
 * Whether the object's class keeps its state behind getters, where JSON does not look.
 * @param {object} object
 */
function hasGetters(object) {
  for (let type = Object.getPrototypeOf(object); type; type = Object.getPrototypeOf(type)) {
    const members = Object.entries(Object.getOwnPropertyDescriptors(type));
    if (members.some(([name, {get}]) => get && name !== "__proto__")) return true;
  }
  return false;
}

/**
 * Whether an object is more than its enumerable properties.
 * @param {any} object
 */
function isOpaque(object) {
  if (Array.isArray(object) || Object.getPrototypeOf(object) === Object.prototype) return false;
  const isContainer = Symbol.iterator in object || Symbol.asyncIterator in object || typeof object.then === "function";
  if (isContainer || object instanceof Error || tagOf(object) === "Error") return true;
  return Object.keys(object).length === 0 && (tagOf(object) !== "Object" || hasGetters(object));
}

/**
 * Describes a value that JSON cannot hold; empty for all others.
 * @param {any} value after its toJSON()
 * @param {any} holder the object or array that has it
 * @param {string} key
 * @returns {string}
 */
function lossOf(value, holder, key) {
  if (value === null) return tagOf(holder[key]) === "Date" ? "an invalid Date" : "";
  switch (typeof value) {
    case "number":
      return Number.isFinite(value) ? "" : String(value);
    // A property that is undefined reads back as undefined. An element would read back as null.
    case "undefined":
      return Array.isArray(holder) ? "undefined" : "";
    case "bigint":
    case "function":
    case "symbol":
      return `a ${typeof value}`;
    case "object":
      if (kBoxes.has(tagOf(value))) return lossOf(value.valueOf(), holder, key);
      return isOpaque(value) ? `an instance of ${value.constructor?.name || tagOf(value)}` : "";
    default:
      return "";
  }
}

/**
 * Whether a value has only parts that need no closer look. JSON.stringify() is twice as fast without one.
 * @param {any} value
 * @param {number} levels how deep to look, which also ends a cycle
 * @returns {boolean}
 */
function isPlain(value, levels) {
  if (value === null || typeof value === "string" || typeof value === "boolean") return true;
  if (typeof value !== "object") return Number.isFinite(value);
  if (levels === 0 || value.toJSON !== undefined) return false;
  if (Array.isArray(value)) {
    for (let at = 0; at < value.length; at++) if (!isPlain(value[at], levels - 1)) return false;
    return true;
  }
  if (Object.getPrototypeOf(value) !== Object.prototype) return false;
  for (const key in value) if (!isPlain(value[key], levels - 1)) return false;
  return true;
}

/** @param {unknown} holder @param {string} key */
function stepTo(holder, key) {
  if (Array.isArray(holder)) return `[${key}]`;
  return /^[A-Za-z_$][\w$]*$/.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;
}

/**
 * Returns the value as JSON, or throws `bad-argument`.
 * @param {unknown} root
 * @param {string} name what errors call the value
 */
export function encodeJson(root, name) {
  /**
   * The objects from the root to the value at hand.
   * @type {{holder: unknown, key: string, value: unknown}[]}
   */
  const open = [];
  /** @this {any} @param {string} key @param {unknown} value */
  function check(key, value) {
    while (open.length > 0 && open[open.length - 1].value !== this) open.pop();
    const isObject = typeof value === "object" && value !== null;
    const isCycle = isObject && open.some((outer) => outer.value === value);
    const loss = isCycle ? "a circular reference" : lossOf(value, this, key);
    if (loss) {
      const steps = [...open, {holder: this, key}].slice(1).map((step) => stepTo(step.holder, step.key));
      throw badArgument(`${name}${steps.join("")} is ${loss}, which JSON cannot hold: convert it first`);
    }
    if (isObject) open.push({holder: this, key, value});
    return value;
  }
  let json;
  try {
    json = JSON.stringify(root, isPlain(root, kPlainLevels) ? undefined : check);
  } catch (error) {
    const {code, message} = /** @type {any} */ (error) ?? {};
    throw code === "bad-argument" ? error : badArgument(`${name} cannot be encoded as JSON: ${message}`);
  }
  if (json === undefined) throw badArgument(`${name} is undefined: pass a JSON value or bytes`);
  return json;
}

/**
 * The bytes of an ArrayBuffer or of a view of one, without a copy; undefined for other values.
 * @param {unknown} value
 */
export function bytesOf(value) {
  if (value instanceof ArrayBuffer) return new Uint8Array(value);
  return ArrayBuffer.isView(value) ? new Uint8Array(value.buffer, value.byteOffset, value.byteLength) : undefined;
}

/**
 * The names and values of a plain object, a Map, Headers, URLSearchParams or a list of pairs.
 * @param {any} named
 * @param {string} name what errors call it
 * @returns {[string, unknown][]}
 */
export function entriesOf(named, name) {
  if (named === undefined || named === null) return [];
  if (typeof named === "object") {
    const entries = Symbol.iterator in named ? [...named] : isOpaque(named) ? null : Object.entries(named);
    const isPair = (/** @type {any} */ pair) => Array.isArray(pair) && pair.length === 2 && typeof pair[0] === "string";
    if (entries?.every(isPair)) return entries;
  }
  throw badArgument(`${name} must be an object, a Map or a list of [name, value] pairs`);
}

// The one place that checks what a program passes to a call. A wrong type is refused, and so is a guard that the call
// would not apply. Any other unknown name gets one warning, because programs pass whole rows and configurations.

import {badArgument} from "./error.js";
import {kCalls, kParts} from "./signatures.js";

// For each shape. Rows may have names without end.
const kWarningsMax = 100;

/** @typedef {import("./signatures.js").Shape} Shape */

/** @param {unknown} value */
const isSet = (value) => value !== undefined && value !== null;

/**
 * Never quotes a text, which may be a token.
 * @param {any} value
 */
function describe(value) {
  if (!isSet(value) || typeof value === "number" || typeof value === "boolean") return String(value);
  if (typeof value !== "object") return typeof value === "string" ? "this string" : `a ${typeof value}`;
  return Array.isArray(value) ? "this array" : `this ${value.constructor?.name || "object"}`;
}

/** @param {any} value */
const hasMembers = (value) => typeof value === "object" && value !== null && !(Symbol.iterator in value) &&
    !(value instanceof Date || value instanceof Promise || value instanceof Error || value instanceof AbortSignal);

/** @param {Shape} shape @param {string} name */
function warnOnce({title, kinds, warned}, name) {
  if (warned.has(name) || warned.size >= kWarningsMax) return;
  warned.add(name);
  const warning = `weir: '${name}' is ignored in ${title}, which may have ${[...kinds.keys()].join(", ")}`;
  console.warn(warned.size < kWarningsMax ? warning : `${warning}. Further unknown names are not reported.`);
}

/**
 * Refuses a member that the shape does not have, or warns of it.
 * @param {Shape} shape
 * @param {Record<string, any>} object
 * @param {string} name
 * @param {string} path
 */
function reportUnknown(shape, object, name, path) {
  if (shape.isExpected?.(name, object)) return;
  // `dry_run`, `dryRun` and `Dry-Run` are one name.
  const guard = shape.guards.get(name.toLowerCase().replace(/[_-]/g, "")) ?? shape.guardOf?.(name, object);
  const {meant = "", advice} = guard ?? {};
  const isMisspelled = shape.kinds.has(meant);
  // A row may have a column of its own beside the option that was made of it.
  if (!guard || object[name] === false || (isMisspelled && isSet(object[meant]))) return warnOnce(shape, name);
  throw badArgument(`${path}${name} would be lost in ${shape.title}: ${isMisspelled ? `write ${meant}` : advice}`);
}

/**
 * The names of an object, with those of the getters and prototypes that matter to the shape.
 * @param {Shape} shape
 * @param {Record<string, any>} object
 */
function namesOf(shape, object) {
  const own = Object.keys(object);
  if (Object.getPrototypeOf(object) === Object.prototype) return own;
  // The methods of a row, such as commit() or replace(), are no options.
  const isOption = (/** @type {string} */ name) =>
    name in object && (typeof object[name] !== "function" || shape.kinds.get(name)?.fits(object[name]));
  return new Set([...own, ...shape.names.filter(isOption)]);
}

/**
 * Returns the members that the shape has and that are set.
 * @param {Shape} shape
 * @param {any} object
 * @param {string} path what errors put before the name of a member
 */
function membersOf(shape, object, path) {
  if (!hasMembers(object)) {
    throw badArgument(`${path.slice(0, -1) || shape.title} must be ${shape.example}, not ${describe(object)}`);
  }
  /** @type {Record<string, any>} */
  const members = {};
  for (const name of namesOf(shape, object)) {
    const value = object[name];
    if (!isSet(value)) continue;
    const kind = shape.kinds.get(name);
    if (!kind) reportUnknown(shape, object, name, path);
    else if (kind.fits(value)) members[name] = value;
    else throw badArgument(`${path}${name} must be ${kind.text}, not ${describe(value)}`);
  }
  return members;
}

/**
 * Checks all arguments of a call. Returns its options: those that it has and that are neither null nor undefined.
 * @param {keyof typeof kCalls} call
 * @param {ArrayLike<unknown>} given
 * @returns {any}
 */
export function checkCall(call, given) {
  const {parameters, options} = kCalls[call];
  for (let at = 0; at < parameters.length; at++) {
    const [name, kind] = parameters[at];
    if (!kind.fits(given[at])) throw badArgument(`${call}() needs ${kind.text} as ${name}, not ${describe(given[at])}`);
  }
  const count = parameters.length + (options ? 1 : 0);
  for (let at = count; at < given.length; at++) {
    if (given[at] !== undefined) throw badArgument(`${call}() has no argument ${at + 1}`);
  }
  return options && isSet(given[count - 1]) ? membersOf(options, given[count - 1], "") : {};
}

/**
 * Checks an object that is part of an argument, and returns its members as checkCall() does.
 * @param {keyof typeof kParts} part
 * @param {unknown} object
 * @param {string} path what errors put before the name of a member, such as `events[3].`
 * @returns {any}
 */
export const checkPart = (part, object, path) => membersOf(kParts[part], object, path);

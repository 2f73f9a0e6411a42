// Which events a read, a subscription or a removal selects. The broker filters, and refuses a filter that it lacks.

import {textOf} from "./encoding.js";
import {badArgument} from "./error.js";
import {bytesOf, entriesOf} from "./json.js";

const kDecoder = new TextDecoder("utf-8", {fatal: true, ignoreBOM: true});

/**
 * A key as text, or as a copy of its bytes if they are not UTF-8. Undefined if it is not set.
 * @param {unknown} given
 * @param {string} name what errors call it
 * @returns {string | Uint8Array | undefined}
 */
export function keyOf(given, name) {
  const bytes = bytesOf(given);
  if (!bytes) return textOf(given, name);
  try {
    return kDecoder.decode(bytes);
  } catch {
    return bytes.slice();
  }
}

/**
 * One value or an array of them. To leave out what is missing would let other events pass.
 * @template T
 * @param {unknown} given
 * @param {string} name what errors call it
 * @param {(one: unknown, name: string) => T | undefined} convert
 */
function termsOf(given, name, convert) {
  const terms = Array.from(Array.isArray(given) ? given : [given], (one) => convert(one, name));
  if (terms.length === 0 || terms.includes(undefined)) {
    throw badArgument(`${name} must be a value or an array of at least one, without null or undefined`);
  }
  return /** @type {T[]} */ (terms);
}

/**
 * The parameters `key`, `source` and `header`.
 * @param {import("./weir.js").FilterOptions} options
 */
export function filterQuery({key, source, headers}) {
  const header = entriesOf(headers, "headers").flatMap(([name, values]) => {
    // The broker would take the rest of the name for a part of the value.
    if (name.includes(":")) throw badArgument(`'${name}' is not a header name`);
    return termsOf(values, `headers.${name}`, textOf).map((value) => `${name}:${value}`);
  });
  return {
    key: key === undefined ? [] : termsOf(key, "key", keyOf),
    source: source === undefined ? [] : termsOf(source, "source", textOf),
    header,
  };
}

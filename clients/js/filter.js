// Which events a read or a subscription asks for. The broker filters; one that is too old for a filter refuses it.

import {textOf} from "./encoding.js";
import {badArgument} from "./error.js";
import {entriesOf} from "./json.js";

/**
 * One value or an array of them, as texts. To leave out what is missing would let other events pass.
 * @param {unknown} given
 * @param {string} name what errors call it
 */
function termsOf(given, name) {
  const terms = Array.from(Array.isArray(given) ? given : [given], (one) => textOf(one, name));
  if (terms.length === 0 || terms.includes(undefined)) {
    throw badArgument(`${name} must be a value or an array of at least one, without null or undefined`);
  }
  return terms;
}

/**
 * The parameters `key` and `header`.
 * @param {import("./weir.js").FilterOptions} options
 */
export function filterQuery({key, headers}) {
  const header = entriesOf(headers, "headers").flatMap(([name, values]) => {
    // The broker would take the rest of the name for a part of the value.
    if (name.includes(":")) throw badArgument(`'${name}' is not a header name`);
    return termsOf(values, `headers.${name}`).map((value) => `${name}:${value}`);
  });
  return {key: key === undefined ? [] : termsOf(key, "key"), header};
}

// JSON as it was published. JSON.parse() would round large numbers, so the text is cut up and never rewritten.

// A string, a bracket, a comma or a colon.
const kToken = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]/gs;
/** Longer JSON stays on one line: a browser needs seconds for a million lines. */
const kIndentedLengthMax = 200_000;
const kIndentMax = 20;

/** @typedef {{name: string | null, text: string}} Member  An element of an array has no name. */

/**
 * The members of an object or the elements of an array.
 * @param {string} json
 * @returns {Member[]}
 */
export function members(json) {
  const tokens = new RegExp(kToken);
  /** @type {Member[]} */
  const found = [];
  let depth = 0;
  let begin = 0;
  /** @type {string | null} */
  let name = null;
  for (let token; (token = tokens.exec(json)); ) {
    const text = token[0];
    if (depth === 1 && (text === "," || text === "}" || text === "]")) {
      const value = json.slice(begin, token.index).trim();
      if (value !== "") found.push({name, text: value});
      name = null;
      begin = tokens.lastIndex;
    }
    if (text === "{" || text === "[") {
      if (++depth === 1) begin = tokens.lastIndex;
    } else if (text === "}" || text === "]") {
      if (--depth === 0) break;
    } else if (depth === 1 && text === ":") {
      name = JSON.parse(json.slice(begin, token.index));
      begin = tokens.lastIndex;
    }
  }
  return found;
}

/**
 * The text of a member, or undefined.
 * @param {string} json  an object
 * @param {string} name
 */
export const memberText = (json, name) => members(json).find((member) => member.name === name)?.text;

/**
 * With a line for each member and element. Only white space changes.
 * @param {string} json
 */
export function indented(json) {
  if (json.length > kIndentedLengthMax) return json;
  let depth = 0;
  const newLine = (/** @type {number} */ level) => "\n" + "  ".repeat(Math.min(level, kIndentMax));
  return json.replace(new RegExp(String.raw`\{\s*\}|\[\s*\]|\s+|` + kToken.source, "gs"), (token) => {
    if (token === "{" || token === "[") return token + newLine(++depth);
    if (token === "}" || token === "]") return newLine(--depth) + token;
    if (token === ",") return token + newLine(depth);
    return token === ":" ? ": " : token.trim();
  });
}

// What the token of the login allows (docs/api/access.md#rights), so that the page offers only that. The broker
// decides.

export class Rights {
  #allow;

  /** @param {{name: string | null, allow: string[], expires: string | null}} session  from GET /v1/session */
  constructor({name, allow, expires}) {
    /** Null while the broker needs no token. */
    this.name = name;
    this.expires = expires;
    this.isAdmin = allow.includes("admin");
    this.hasMetrics = this.isAdmin || allow.includes("metrics");
    this.#allow = allow;
  }

  toString() {
    return this.#allow.join(", ");
  }

  /**
   * The patterns that the rights of this kind name. "pub" includes "pub-self".
   * @param {"pub" | "sub" | "topic" | "group" | "txn"} verb
   * @returns {string[]}
   */
  patterns(verb) {
    if (this.isAdmin) return ["**"];
    return verb === "pub" ? [...this.#named("pub"), ...this.#named("pub-self")] : this.#named(verb);
  }

  /** @param {string} verb */
  #named(verb) {
    return this.#allow.filter((right) => right.startsWith(verb + ":")).map((right) => right.slice(verb.length + 1));
  }

  /**
   * The parts of a topic or pattern for which the token has this right.
   * @param {"pub" | "sub" | "topic"} verb
   * @param {string} pattern
   */
  within(verb, pattern) {
    const parts = this.patterns(verb).flatMap((granted) => intersection(pattern, granted) ?? []);
    return parts.includes(pattern) ? [pattern] : [...new Set(parts)];
  }

  /**
   * Whether lists of topics would show this one.
   * @param {string} topic
   */
  sees(topic) {
    const granted = kTopicVerbs.flatMap((verb) => this.#named(verb));
    return this.isAdmin || granted.some((pattern) => intersection(topic, pattern) !== null);
  }
}

const kTopicVerbs = /** @type {const} */ (["pub", "sub", "topic"]);
const isAny = (/** @type {string} */ level) => level === "*" || level === "+";
const isRest = (/** @type {string} */ level) => level === "**" || level === "#";

/**
 * The pattern of the topics that match both; null if there are none. It is `wanted` if `granted` covers that.
 * @param {string} wanted
 * @param {string} granted
 */
function intersection(wanted, granted) {
  const [ours, theirs] = [wanted.split("/"), granted.split("/")];
  const both = [];
  for (let i = 0; i < Math.min(ours.length, theirs.length); i++) {
    if (isRest(theirs[i])) return [...both, ...ours.slice(i)].join("/");
    if (isRest(ours[i])) return [...both, ...theirs.slice(i)].join("/");
    if (isAny(theirs[i]) || ours[i] === theirs[i]) both.push(ours[i]);
    else if (isAny(ours[i])) both.push(theirs[i]);
    else return null;
  }
  return ours.length === theirs.length ? both.join("/") : null;
}

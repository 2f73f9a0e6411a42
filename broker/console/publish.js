// The form that publishes an event and can send the same request again, and the request as a command.
import {html, put} from "./draw.js";
import {kBroker} from "./stream.js";
import {clock, headerIn, inText, offsetOf} from "./text.js";
import {Refusal} from "./weir.js";

/** @typedef {{topic: string, partition?: number, offset: number, id: string | null, time: string,
 *   duplicate: boolean}} Stored */
/** @typedef {{topic: string, id: string, key: string, source: string, headers: string, data: string}} Asked */

/**
 * In a path, '/' separates the levels of a topic. Throws an error for those that a browser would resolve.
 * @param {string} topic
 */
export function pathOf(topic) {
  const levels = topic.split("/");
  if (levels.includes(".") || levels.includes("..")) throw new Error("A topic has no level “.” or “..”.");
  return "/v1/events/" + levels.map(encodeURIComponent).join("/");
}

/**
 * For a shell.
 * @param {string} text
 */
const quoted = (text) => "'" + text.replaceAll("'", "'\\''") + "'";

/**
 * The command that does the same. It names no token.
 * @param {import("./weir.js").Weir} weir
 * @param {string} path
 * @param {string[]} more
 */
export function curl(weir, path, ...more) {
  const token = weir.isLoggedIn ? ['-H "Authorization: Bearer $WEIR_TOKEN"'] : [];
  return ["curl", ...token, ...more, quoted(kBroker + path)].join(" ");
}

/**
 * A button that copies a text, or shows it where the browser does not let pages copy.
 * @param {string} name
 * @param {() => string} text  may throw an error that says why there is none
 */
export function copyButton(name, text) {
  const button = html("button", {type: "button", class: "plain"}, name);
  /** @param {string} wanted */
  async function copy(wanted) {
    try {
      await navigator.clipboard.writeText(wanted);
      put(button, "Copied");
      setTimeout(() => put(button, name), 1500);
    } catch (error) {
      prompt(name, wanted);
    }
  }
  button.addEventListener("click", () => {
    try {
      copy(text());
    } catch (error) {
      alert(String(error));
    }
  });
  return button;
}

/**
 * The request headers for lines such as `region: eu`. Throws an error that names a line that is none.
 * @param {string} text
 */
function headersIn(text) {
  /** @type {Map<string, string>} */
  const headers = new Map();
  for (const line of text.split("\n").filter((one) => one.trim() !== "")) {
    const {name, value} = headerIn(line);
    const field = "Weir-H-" + name;
    if (headers.has(field)) throw new Error(`the header “${name}” occurs twice`);
    headers.set(field, value);
  }
  return [...headers];
}

/**
 * A browser sends each character of a header as one byte.
 * @param {string} text
 */
const asBytes = (text) => Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join("");

/** @param {Asked} asked */
function targetOf({topic, id, key, source}) {
  const given = Object.entries({id, key, source}).filter(([, value]) => value !== "");
  const query = given.map(([name, value]) => `${name}=${encodeURIComponent(value)}`).join("&");
  return pathOf(topic) + (query && "?" + query);
}

/** @param {import("./weir.js").Weir} weir @param {Asked} asked */
function curlOf(weir, asked) {
  const headers = headersIn(asked.headers).flatMap((header) => ["-H", quoted(header.join(": "))]);
  // With -d, data that begins with @ would name a file.
  return curl(weir, targetOf(asked), ...headers, "--data-raw", quoted(asked.data));
}

/** @param {Headers} headers  of the response to a publish */
function durabilityOf(headers) {
  const claim = headers.get("Weir-Durability");
  if (claim === "quorum-disk") return "on disk on a majority";
  return claim === null ? "with unknown durability" : `but a power cut can lose it (durability ${claim})`;
}

/** @param {string} label @param {string} placeholder */
const named = (label, placeholder) => ({
  name: label.toLowerCase(),
  "aria-label": label,
  placeholder,
  spellcheck: "false",
});

/**
 * It has no sample, which a stray click would store in a real topic.
 * @param {import("./weir.js").Weir} weir
 * @param {{onstored: (stored: Stored) => void}} wanted
 */
export function publishForm(weir, {onstored}) {
  // Others who try this page begin with other ids.
  const first = "try-" + Math.random().toString(36).slice(2, 5);
  let number = 1;
  const fields = {
    topic: html("input", {...named("Topic", "topic"), required: true}),
    id: html("input", {...named("Id", "no id"), value: `${first}-${number}`}),
    key: html("input", named("Key", "no key")),
    source: html("input", named("Source", "no source")),
    headers: html("textarea", {...named("Headers", "header: value"), rows: 1}),
    data: html("textarea", {...named("Data", "data, as JSON or text"), rows: 1, required: true}),
  };
  const repeat = () => last && send(last);
  const again = html("button", {type: "button", class: "plain", disabled: true, onclick: repeat}, "Send again");
  const said = html("p", {class: "answer", role: "status"});
  /** @type {Asked | null} */
  let last = null;
  // The suggested id stays with the event that it was sent with, so that Publish twice stores that once.
  const renewId = () => {
    const isUsed = fields.id.value === `${first}-${number}` && last?.id === fields.id.value;
    if (isUsed) fields.id.value = `${first}-${++number}`;
  };
  for (const field of Object.values(fields)) if (field !== fields.id) field.addEventListener("input", renewId);

  /** @param {Asked} asked */
  async function send(asked) {
    last = asked;
    again.disabled = false;
    // The broker looks at the data: JSON, text, or bytes.
    const headers = {"Content-Type": "application/x-www-form-urlencoded", "Weir-Trace": "1"};
    try {
      const own = Object.fromEntries(headersIn(asked.headers).map(([name, text]) => [name, asBytes(text)]));
      const answer = await weir.request("POST", targetOf(asked), {body: asked.data, headers: {...headers, ...own}});
      const stored = /** @type {Stored} */ (JSON.parse(answer.text));
      const place = `${inText(stored.topic)} ${offsetOf(stored)}`;
      said.className = "answer good";
      put(
        said,
        stored.duplicate
          ? `Known: id ${stored.id} is ${place} since ${clock(stored.time)}. Nothing was stored twice.`
          : `Stored as ${place}, ${durabilityOf(answer.headers)}.`,
      );
      onstored(stored);
    } catch (error) {
      said.className = "answer bad";
      if (!(error instanceof Refusal)) return put(said, `Not stored: ${/** @type {Error} */ (error).message}`);
      put(said, `${error.isOutcomeUnknown ? "Perhaps stored, perhaps not" : "Not stored"}: ${error.message}`);
    }
  }

  const submit = (/** @type {Event} */ event) => {
    event.preventDefault();
    return send(value());
  };
  const form = html(
    "form",
    {class: "publish", onsubmit: submit},
    ...Object.values(fields),
    html("button", {}, "Publish"),
    again,
    copyButton("Copy as curl", () => curlOf(weir, value())),
  );
  const value = () => ({
    topic: fields.topic.value.trim(),
    id: fields.id.value,
    key: fields.key.value,
    source: fields.source.value,
    headers: fields.headers.value,
    data: fields.data.value,
  });
  return {element: html("div", {}, form, said), fields};
}

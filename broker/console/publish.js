// The form that publishes an event and can send the same request again, and the request as a command.
import {html, put} from "./draw.js";
import {clock, inText, offsetOf} from "./text.js";
import {Refusal} from "./weir.js";

/** @typedef {{topic: string, partition?: number, offset: number, id: string | null, time: string,
 *   duplicate: boolean}} Stored */
/** @typedef {{topic: string, id: string, data: string}} Asked */

/**
 * In a path, '/' separates the levels of a topic.
 * @param {string} topic
 */
export const pathOf = (topic) => "/v1/events/" + topic.split("/").map(encodeURIComponent).join("/");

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
  return ["curl", ...token, ...more, quoted(location.origin + path)].join(" ");
}

/**
 * A button that copies a text, or shows it where the browser does not let pages copy.
 * @param {string} name
 * @param {() => string} text
 */
export function copyButton(name, text) {
  const button = html("button", {type: "button", class: "plain"}, name);
  button.addEventListener("click", async () => {
    try {
      await navigator.clipboard.writeText(text());
      put(button, "Copied");
      setTimeout(() => put(button, name), 1500);
    } catch (error) {
      prompt(name, text());
    }
  });
  return button;
}

/**
 * @param {import("./weir.js").Weir} weir
 * @param {{topic: string, onstored?: (stored: Stored) => void}} wanted
 */
export function publishForm(weir, {topic, onstored = () => {}}) {
  // Others who try this page begin with other ids.
  const first = "try-" + Math.random().toString(36).slice(2, 5);
  let number = 1;
  const fields = {
    topic: html("input", {name: "topic", "aria-label": "Topic", value: topic, required: true, spellcheck: "false"}),
    id: html("input", {
      name: "id",
      "aria-label": "Id",
      value: `${first}-${number}`,
      placeholder: "no id",
      spellcheck: "false",
    }),
    data: html("textarea", {name: "data", "aria-label": "Data", rows: 1, spellcheck: "false"}, '{"sku":"A1","n":2}'),
  };
  const again = html("button", {type: "button", class: "plain", disabled: true}, "Send again");
  const said = html("p", {class: "answer", role: "status"});
  /** @type {Asked | null} */
  let last = null;

  const path = (/** @type {Asked} */ asked) =>
    // In the URL, not in a header: those hold no letters beyond Latin-1.
    pathOf(asked.topic) + (asked.id === "" ? "" : "?id=" + encodeURIComponent(asked.id));

  /** @param {Asked} asked */
  async function send(asked) {
    last = asked;
    again.disabled = false;
    // The broker looks at the data: JSON, text, or bytes.
    const headers = {"Content-Type": "application/x-www-form-urlencoded", "Weir-Trace": "1"};
    try {
      const answer = await weir.request("POST", path(asked), {body: asked.data, headers});
      const stored = /** @type {Stored} */ (JSON.parse(answer.text));
      const place = `${inText(stored.topic)} ${offsetOf(stored)}`;
      said.className = "answer good";
      put(
        said,
        stored.duplicate
          ? `Known: id ${stored.id} is ${place} since ${clock(stored.time)}. Nothing was stored twice.`
          : `Stored as ${place}, on disk on a majority.`,
      );
      if (!stored.duplicate && fields.id.value === `${first}-${number}`) fields.id.value = `${first}-${++number}`;
      onstored(stored);
    } catch (error) {
      said.className = "answer bad";
      if (!(error instanceof Refusal)) return put(said, String(error));
      // Without a response, or with a proxy's, the outcome is unknown too.
      const isUnknown = [0, 502, 504].includes(error.status);
      put(said, `${isUnknown ? "Perhaps stored, perhaps not" : "Not stored"}: ${error.message}`);
    }
  }

  const form = html(
    "form",
    {class: "publish"},
    fields.topic,
    fields.id,
    fields.data,
    html("button", {}, "Publish"),
    again,
    copyButton("Copy as curl", () => curl(weir, path(value()), "-d", quoted(fields.data.value))),
  );
  const value = () => ({topic: fields.topic.value.trim(), id: fields.id.value, data: fields.data.value});
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    send(value());
  });
  again.addEventListener("click", () => last && send(last));
  return {element: html("div", {}, form, said), fields};
}

// One event as a row of a table, and all of it in a dialog.
import {html, keepFocus, say, showDialog} from "./draw.js";
import {removeEvent} from "./event_removal.js";
import {indented, memberText, members} from "./json.js";
import {copyButton} from "./publish.js";
import {clock, count, inText, offsetOf} from "./text.js";
import {failure} from "./weir.js";

/** @typedef {import("./weir.js").Weir} Weir */

/** The heads of a row's cells. */
export const kColumns = ["Time", "Topic", "Offset", "Id", "Key", "Source", "Data"];

const kTombstone = "tombstone: the key is deleted";
const kReason = "dead-letter-reason";
const kRowCharactersMax = 400;

/** @param {string} text */
const shortened = (text) =>
  text.length <= kRowCharactersMax ? text : `${text.slice(0, kRowCharactersMax)}… (${count(text.length)} characters)`;

/** @param {any} event */
const nameOf = (event) => `${inText(event.topic)} ${offsetOf(event)}`;

/** @param {any} event @param {string} line  its text, in which no number is rounded @param {() => void} open */
export function eventRow(event, line, open) {
  let data = event.data;
  if (typeof data !== "string") data = "data" in event ? memberText(line, "data") : "base64 " + event.data_base64;
  const key = event.key ?? (event.key_base64 ? "base64 " + event.key_base64 : null);
  const headers = event.raw_headers ?? event.headers;
  const reason = event.headers?.[kReason];
  const labelled = (/** @type {string} */ name, /** @type {string | null} */ text) =>
    html("td", {class: "mono", "data-name": name, title: text}, text && html("bdi", {}, text));
  const {cursor, topic, position} = event;
  const opener = {class: "time mono", tabindex: -1, "aria-haspopup": "dialog", "data-key": "event " + position};
  const row = html(
    "tr",
    {"data-cursor": cursor, "data-topic": topic, "data-position": position, "data-name": nameOf(event)},
    html("td", {}, html("button", opener, clock(event.time))),
    html("td", {title: event.topic}, event.topic),
    labelled("offset", offsetOf(event)),
    labelled("id", event.id),
    labelled("key", key),
    labelled("source", event.source),
    html(
      "td",
      {class: "mono value"},
      event.tombstone ? html("i", {class: "soft"}, kTombstone) : html("div", {class: "data"}, shortened(data)),
      event.last && html("div", {class: "soft"}, "last event: it closed the topic"),
      event.ttl && html("div", {class: "soft"}, `time to live: ${event.ttl}`),
      reason && html("div", {class: "bad"}, "dead letter: ", html("bdi", {}, reason)),
      headers && html("div", {class: "soft"}, shortened("headers: " + JSON.stringify(headers))),
    ),
  );
  row.addEventListener("click", () => {
    const selection = getSelection();
    const endsSelection = selection?.type === "Range" && selection.containsNode(row, true);
    if (!endsSelection) open();
  });
  return row;
}

/**
 * Leaves nothing of the event in its row, but the cursor by which pages are turned.
 * @param {HTMLTableRowElement} row
 */
export function showRemoved(row) {
  const text = html("td", {class: "soft", colspan: kColumns.length}, `${row.dataset.name} was removed.`);
  const gone = html("tr", {class: "removed", "data-cursor": row.dataset.cursor}, text);
  keepFocus(row.parentElement ?? row, () => row.replaceWith(gone));
}

/**
 * Every member that the broker has sent, under its name in the API. A dialog stays while new events push the row out.
 * @param {Weir} weir
 * @param {any} event
 * @param {string} line
 * @param {() => void} removed
 */
export function showEvent(weir, event, line, removed) {
  const fields = members(line).flatMap(({name, text}) => [
    html("dt", {}, name),
    html("dd", {class: "mono data"}, text.startsWith('"') ? JSON.parse(text) : indented(text)),
  ]);
  const close = html("button", {type: "button", autofocus: true, onclick: () => dialog.close()}, "Close");
  const copy = copyButton("Copy as JSON", () => line);
  const said = html("p", {class: "bad", role: "status"});
  const remove = async () => {
    try {
      if (await removeEvent(weir, event)) removed();
    } catch (error) {
      say(said, failure("The removal", error));
    }
  };
  const mayRemove = Boolean(weir.rights?.within("topic", event.topic).length);
  const removal = mayRemove && html("button", {type: "button", class: "plain", onclick: remove}, "Remove…");
  const dialog = showDialog(
    nameOf(event),
    html("div", {class: "buttons"}, close, copy, removal),
    said,
    html("dl", {tabindex: 0}, ...fields),
  );
  dialog.classList.add("event");
  return dialog;
}

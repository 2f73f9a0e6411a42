// One event as a row of a table.
import {html} from "./draw.js";
import {memberText, shown, shownText} from "./json.js";
import {clock, offsetOf} from "./text.js";

const kTombstone = "tombstone: the key is deleted";
const kReason = "dead-letter-reason";

/** @param {any} event @param {string} line  its text, in which no number is rounded */
export function eventRow(event, line) {
  let data = shownText(String(event.data));
  if (typeof event.data !== "string")
    data = "data" in event ? shown(memberText(line, "data") ?? "") : shownText("base64 " + event.data_base64);
  const key = event.key ?? (event.key_base64 ? "base64 " + event.key_base64 : null);
  const headers = event.raw_headers ?? event.headers;
  const reason = event.headers?.[kReason];
  return html(
    "tr",
    {"data-cursor": event.cursor},
    html("td", {class: "mono soft", title: event.time}, clock(event.time)),
    html("td", {class: "topic", title: event.topic}, event.topic),
    html("td", {class: "mono"}, offsetOf(event)),
    html("td", {class: "mono id", title: event.id}, event.id ?? ""),
    html("td", {class: "mono key", title: key}, key),
    html(
      "td",
      {class: "mono value"},
      event.tombstone ? html("i", {class: "soft"}, kTombstone) : data,
      event.last && html("div", {class: "soft"}, "last event: it closed the topic"),
      event.ttl && html("div", {class: "soft"}, `time to live: ${event.ttl}`),
      reason && html("div", {class: "bad"}, "dead letter: ", html("bdi", {}, reason)),
      headers && shown(JSON.stringify(headers), "headers"),
    ),
  );
}

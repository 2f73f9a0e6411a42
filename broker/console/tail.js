// Shows events as they are stored. Only what is shown is taken apart, so a busy topic costs the page little; the broker
// waits for a page that is paused, and nothing is missed.
import {copyButton, curl, pathOf} from "./publish.js";
import {drawnLater, html, put, say} from "./draw.js";
import {memberText, shown, shownText} from "./json.js";
import {Stream} from "./stream.js";
import {clock, count, list, offsetOf, things} from "./text.js";

/** @typedef {import("./weir.js").Weir} Weir */

const kRowsMax = 200;
const kDrawEveryMs = 100;
const kTombstone = "tombstone: the key is deleted";

export class Tail {
  #weir;
  #pattern = "";
  /**
   * The parts of it that the token may read.
   * @type {string[]}
   */
  #readable = [];
  #limits = html("p", {class: "note"});
  /** @type {Stream | null} */
  #stream = null;
  /**
   * Lines that are not drawn yet.
   * @type {string[]}
   */
  #lines = [];
  #count = 0;
  #missed = 0;
  /** Compaction has removed tombstones that were not read. Nobody knows how many. */
  #missedDeletions = false;
  #isHeld = false;

  #from = html("input", {"aria-label": "From", value: "-20", list: "places", size: 12, spellcheck: "false"});
  #hold = html(
    "button",
    {type: "button", class: "plain", "aria-pressed": "false", onclick: () => this.#pause(!this.#isHeld)},
    "Pause",
  );
  #state = html("p", {class: "note", role: "status"});
  #read = html("span", {class: "soft read"});
  #rows = html("tbody", {id: "events"});
  #reading;

  /** @param {Weir} weir */
  constructor(weir) {
    this.#weir = weir;
    const places = [
      ["-20", "the last 20"],
      ["earliest", "the first that is kept"],
      ["state", "the latest of each key"],
      ["latest", "only new ones"],
      ["1h", "the last hour"],
    ];
    const form = html(
      "form",
      {class: "seek"},
      html("label", {}, "From ", this.#from),
      html("datalist", {id: "places"}, ...places.map(([value, label]) => html("option", {value}, label))),
      html("button", {class: "plain"}, "Go"),
      this.#hold,
      copyButton("Copy as curl", () => curl(weir, this.#path(this.#from.value), "-N")),
      this.#read,
    );
    form.addEventListener("submit", (event) => {
      event.preventDefault();
      this.follow(this.#pattern, this.#from.value);
    });
    const heads = ["Time", "Topic", "Offset", "Id", "Key", "Data"].map((name) => html("th", {scope: "col"}, name));
    this.#reading = html(
      "div",
      {},
      form,
      this.#state,
      html(
        "div",
        {class: "scrolls", tabindex: 0, role: "group", "aria-label": "Events"},
        html("table", {class: "events"}, html("thead", {}, html("tr", {}, ...heads)), this.#rows),
      ),
    );
    this.element = html("div", {class: "tail"}, this.#limits, this.#reading);
  }

  /** @param {string} from */
  #path(from) {
    const query = `follow=1&from=${encodeURIComponent(from.trim() || "latest")}`;
    if (this.#readable.length === 1) return `${pathOf(this.#readable[0])}?${query}`;
    return `/v1/events?${this.#readable.map((part) => `topic=${encodeURIComponent(part)}&`).join("")}${query}`;
  }

  /** @param {string} pattern @param {string} [from] */
  follow(pattern, from = "-20") {
    this.stop();
    this.#pattern = pattern;
    this.#from.value = from;
    [this.#lines, this.#count, this.#missed, this.#missedDeletions] = [[], 0, 0, false];
    put(this.#rows);
    say(this.#read, "");
    this.#pause(false);
    this.#readable = this.#weir.rights?.within("sub", pattern) ?? [];
    this.#reading.hidden = this.#readable.length === 0;
    if (this.#reading.hidden) return say(this.#limits, "This token may not read these events.");
    say(this.#limits, this.#readable[0] === pattern ? "" : `This token may read only ${list(this.#readable)}.`);
    // The last line that says where to resume.
    let last = "";
    this.#stream = new Stream({
      path: () => this.#path(last === "" ? from : "after:" + (JSON.parse(last).resume ?? JSON.parse(last).cursor)),
      headers: {...this.#weir.credentials, Prefer: "full-cursors"},
      take: (line) => {
        if (line.includes('"cursor":"') || line.includes('"resume":"')) last = line;
        this.#lines.push(line);
        if (this.#lines.length > 2 * kRowsMax) this.#lines = this.#lines.slice(-kRowsMax);
        this.#follow(line);
        this.#draw();
      },
      tell: (state, why) => {
        const said = state === "open" ? "" : state === "broken" ? `${why}; it is asked again` : why;
        this.#tell(said, state !== "open");
      },
    });
  }

  stop() {
    this.#stream?.stop();
    this.#stream = null;
  }

  /**
   * Counts events, and those that a gap names. Holes in offsets are no loss: compaction leaves them.
   * @param {string} line
   */
  #follow(line) {
    if (line.startsWith('{"topic":')) this.#count++;
    if (!line.startsWith('{"control":"gap"')) return;
    const gap = JSON.parse(line);
    if (gap.cause === "compaction") this.#missedDeletions = true;
    else this.#missed += gone(gap).count;
  }

  /** @param {boolean} isHeld */
  #pause(isHeld) {
    this.#isHeld = isHeld;
    this.#hold.setAttribute("aria-pressed", String(isHeld));
    say(this.#hold, isHeld ? "Go on" : "Pause");
    if (isHeld) this.#stream?.hold();
    else this.#stream?.go();
  }

  /** @param {string} text @param {boolean} isBad */
  #tell(text, isBad) {
    this.#state.className = isBad ? "note bad" : "note";
    say(this.#state, text);
  }

  #draw = drawnLater(() => {
    const lines = this.#lines.slice(-kRowsMax);
    this.#lines = [];
    const rows = lines.map((line) => this.#row(line)).reverse();
    this.#rows.prepend(...rows.flatMap((row) => row ?? []));
    while (this.#rows.children.length > kRowsMax) this.#rows.lastChild?.remove();
    const missed = this.#missedDeletions ? `at least ${count(this.#missed + 1)}` : count(this.#missed);
    say(this.#read, `${count(this.#count)} read · ${missed} missed`);
  }, kDrawEveryMs);

  /** @param {string} line */
  #row(line) {
    const event = JSON.parse(line);
    if (event.control) return this.#control(event);
    let data = shownText(String(event.data));
    if (typeof event.data !== "string")
      data = "data" in event ? shown(memberText(line, "data") ?? "") : shownText("base64 " + event.data_base64);
    const key = event.key ?? (event.key_base64 ? "base64 " + event.key_base64 : null);
    return html(
      "tr",
      {},
      html("td", {class: "mono soft", title: event.time}, clock(event.time)),
      html("td", {class: "topic", title: event.topic}, event.topic),
      html("td", {class: "mono"}, offsetOf(event)),
      html("td", {class: "mono id", title: event.id}, event.id ?? ""),
      html("td", {class: "mono key", title: key}, key),
      html("td", {class: "mono value"}, event.tombstone ? html("i", {class: "soft"}, kTombstone) : data),
    );
  }
  /** @param {any} message */
  #control(message) {
    if (message.control === "caught-up") this.#tell("", false);
    if (message.control === "problem") this.#tell(message.detail ?? message.title, true);
    if (message.control !== "gap") return null;
    const text =
      message.cause === "compaction"
        ? "Compaction has removed tombstones that were not read here. Read from “state” to see which keys exist."
        : (message.detail ?? `${gone(message).what} are gone.`);
    return html("tr", {class: "missing"}, html("td", {colspan: 6}, text));
  }
}

/**
 * What a gap leaves out.
 * @param {any} message
 */
function gone({missing = {}}) {
  const {from, to, from_position, to_position} = missing;
  if (from_position === undefined) return {count: to - from + 1 || 0, what: `Offsets ${count(from)} to ${count(to)}`};
  const events = to_position - from_position + 1;
  return {count: events, what: things(events, "event")};
}

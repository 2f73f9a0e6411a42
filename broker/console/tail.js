// Shows events as they are stored, or a page of older ones. Only what is shown is taken apart, so a busy topic costs the
// page little; the broker waits for a page that is paused, and nothing is missed.
import {copyButton, curl} from "./publish.js";
import {drawnLater, html, put, say} from "./draw.js";
import {eventRow, kColumns} from "./event_row.js";
import {FilterFields, field} from "./filter_fields.js";
import {Search, isFollowed} from "./search.js";
import {Stream} from "./stream.js";
import {count, list, things} from "./text.js";

/** @typedef {import("./weir.js").Weir} Weir */
/** @typedef {import("./search.js").Page} Page */

const kRowsMax = 200;
const kDrawEveryMs = 100;

export class Tail {
  #weir;
  #pattern = "";
  #search;
  /** A page that arrives after a later request is dropped. */
  #requests = 0;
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

  #from = html("input", {"aria-label": "From", value: "-20", list: "places", size: 14, spellcheck: "false"});
  #keys = new FilterFields("key");
  #headers = new FilterFields("header", "header: value");
  #id = field("id");
  #source = field("source of the id");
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
    this.#search = new Search(weir, []);
    const cursors = () => [...this.#rows.rows].flatMap((row) => row.dataset.cursor ?? []);
    const turn = (/** @type {string} */ name, /** @type {() => Promise<Page>} */ find) =>
      html("button", {type: "button", class: "plain", onclick: () => this.#showPage(find)}, name);
    const places = [
      ["-20", "the last 20"],
      ["earliest", "the first that is kept"],
      ["state", "the latest of each key"],
      ["latest", "only new ones"],
      ["1h", "an hour ago"],
    ];
    const form = html(
      "form",
      {class: "seek"},
      html("label", {}, "From ", this.#from),
      html("datalist", {id: "places"}, ...places.map(([value, label]) => html("option", {value}, label))),
      this.#keys.element,
      this.#headers.element,
      this.#id,
      this.#source,
      html("button", {class: "plain"}, "Go"),
      turn("Older", () => this.#search.older(cursors().at(-1))),
      turn("Newer", () => this.#search.newer(cursors()[0])),
      this.#hold,
      copyButton("Copy as curl", () => curl(weir, this.#search.lastPath, "-N")),
      this.#read,
    );
    form.addEventListener("submit", (event) => {
      event.preventDefault();
      this.#go();
    });
    const heads = kColumns.map((name) => html("th", {scope: "col"}, name));
    this.#reading = html(
      "div",
      {},
      form,
      this.#state,
      html(
        "div",
        {class: "scrolls", tabindex: 0, role: "group", "aria-label": "Events"},
        html("table", {class: "events"}, html("thead", {class: "unseen"}, html("tr", {}, ...heads)), this.#rows),
      ),
    );
    this.element = html("div", {class: "tail"}, this.#limits, this.#reading);
  }

  /** @param {string} pattern @param {string} [from] */
  open(pattern, from = "-20") {
    this.#pattern = pattern;
    this.#from.value = from;
    this.#keys.clear();
    this.#headers.clear();
    this.#id.value = this.#source.value = "";
    this.#go();
  }

  #go() {
    this.stop();
    const [id, source] = [this.#id, this.#source];
    const shown = [...this.#rows.rows]
      .filter((row) => row.dataset.id === id.value)
      .map(({dataset}) => ({topic: dataset.topic ?? "", source: dataset.source ?? ""}));
    [this.#lines, this.#count, this.#missed, this.#missedDeletions] = [[], 0, 0, false];
    put(this.#rows);
    say(this.#read, "");
    this.#pause(false);
    const readable = this.#weir.rights?.within("sub", this.#pattern) ?? [];
    this.#reading.hidden = readable.length === 0;
    if (this.#reading.hidden) return say(this.#limits, "This token may not read these events.");
    say(this.#limits, readable[0] === this.#pattern ? "" : `This token may read only ${list(readable)}.`);
    const from = this.#from.value.trim();
    // As in the form that publishes, blanks around the colon are no part of the name or the value.
    const headers = this.#headers.values.map((header) => header.trim().replace(/\s*:\s*/, ":"));
    this.#search = new Search(this.#weir, readable, {keys: this.#keys.values, headers});
    if (id.value !== "") this.#showPage(() => this.#search.byId(id.value, source.value, shown));
    else if (source.value !== "") this.#tell("A source is a part of an id: enter that too.", true);
    else if (/^-0*[1-9]\d*$/.test(from) && !this.#search.countsBack) this.#followLast(-Number(from));
    else if (isFollowed(from)) this.#openStream(from || "latest");
    else this.#showPage(() => this.#search.at(from));
  }

  /** @param {() => Promise<Page>} find */
  async #showPage(find) {
    this.stop();
    const request = this.#requests;
    this.#lines = [];
    say(this.#read, "");
    try {
      const {lines, note, isFound} = await find();
      if (request !== this.#requests) return;
      if (lines.length > 0) put(this.#rows, ...lines.map((line) => this.#row(line)));
      if (isFound) this.#rows.rows[0].classList.add("found");
      this.#rows.closest(".scrolls")?.scrollTo(0, 0);
      this.#tell(note || "A page of stored events. From -20 follows new ones.", false);
    } catch (error) {
      if (request === this.#requests) this.#tell(/** @type {Error} */ (error).message, true);
    }
  }

  /** @param {number} count */
  async #followLast(count) {
    const request = this.#requests;
    try {
      const {lines, from} = await this.#search.last(Math.min(count, kRowsMax));
      if (request !== this.#requests) return;
      [this.#lines, this.#count] = [lines, lines.length];
      this.#openStream(from);
      this.#draw();
    } catch (error) {
      if (request === this.#requests) this.#tell(/** @type {Error} */ (error).message, true);
    }
  }

  /** @param {string} from */
  #openStream(from) {
    this.#hold.disabled = false;
    // The last line that says where to resume.
    let last = "";
    const place = () => (last === "" ? from : "after:" + (JSON.parse(last).resume ?? JSON.parse(last).cursor));
    this.#stream = new Stream({
      path: () => this.#search.path({follow: "1", from: place(), until: this.#search.isOneTopic ? "last" : ""}),
      headers: {...this.#weir.credentials, Prefer: "full-cursors, finished"},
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
    this.#search.stop();
    this.#hold.disabled = true;
    this.#requests++;
  }

  /**
   * Counts events, and those that a gap names. Holes in offsets are no loss: compaction leaves them.
   * @param {string} line
   */
  #follow(line) {
    if (line.startsWith('{"topic":')) this.#count++;
    if (line.startsWith('{"control":"finished"')) {
      this.#stream?.stop();
      this.#hold.disabled = true;
    }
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
    if (!this.#stream) return;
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
    return event.control ? this.#control(event) : eventRow(this.#weir, event, line);
  }
  /** @param {any} message */
  #control(message) {
    if (message.control === "caught-up") this.#tell("", false);
    if (message.control === "problem") this.#tell(message.detail ?? message.title, true);
    if (message.control === "finished") this.#tell("The topic is closed: no more events follow.", false);
    if (message.control === "removed") {
      return noticeRow(`${message.topic} ${message.cause === "expired" ? "has expired" : "was deleted"}.`);
    }
    if (message.control !== "gap") return null;
    const text =
      message.cause === "compaction"
        ? "Compaction has removed tombstones that were not read here. Read from “state” to see which keys exist."
        : (message.detail ?? `${gone(message).what} are gone.`);
    return noticeRow(text);
  }
}

/** @param {string} text */
const noticeRow = (text) => html("tr", {class: "missing"}, html("td", {colspan: kColumns.length}, text));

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

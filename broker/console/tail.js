// Shows events as they are stored, or a page of older ones. Only what is shown is taken apart, so a busy topic costs the
// page little; the broker waits for a page that is paused, and nothing is missed. Removed events leave the page.
import {address, remember} from "./address.js";
import {drawnLater, html, keepFocus, put, say, scrolling} from "./draw.js";
import {removeMatches} from "./event_removal.js";
import {eventRow, kColumns, showEvent, showRemoved} from "./event_row.js";
import {copyButton, curl, pathOf} from "./publish.js";
import {Search, isFollowed} from "./search.js";
import {SearchFields, askedIn, filterOf, kFromDefault} from "./search_form.js";
import {Stream} from "./stream.js";
import {count, list, offsetIn, offsetOf, things} from "./text.js";
import {failure} from "./weir.js";

/** @typedef {import("./weir.js").Weir} Weir */
/** @typedef {import("./search.js").Page} Page */
/** @typedef {import("./search_form.js").Asked} Asked */

const kRowsMax = 200;
const kDrawEveryMs = 100;
/** Filters do not apply to removals, so a stream with this one has nothing else. */
const kNoEvents = {header: ["weir-console:no-events"]};
const kStale = "This node is stale: newer events may be missing.";

const messageOf = (/** @type {unknown} */ error) => /** @type {Error} */ (error).message;

export class Tail {
  #weir;
  #pattern = "";
  /** The search that is shown, as JSON. */
  #shown = "";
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
  /** The positions of removed events, for as long as a line or a page may be on its way that has them. */
  #retracted = new Set();
  #count = 0;
  #missed = 0;
  /** Compaction has removed tombstones that were not read. Nobody knows how many. */
  #missedDeletions = false;
  #isHeld = false;
  #isStale = false;
  #awaitsPage = false;
  /**
   * The event in the dialog. `place` is how the address names it.
   * @type {{place: string, event?: any, dialog?: HTMLDialogElement}}
   */
  #opened = {place: ""};

  #fields = new SearchFields();
  #hold = html(
    "button",
    {type: "button", class: "plain", "aria-pressed": "false", onclick: () => this.#pause(!this.#isHeld)},
    "Pause",
  );
  #remove = html("button", {type: "button", class: "plain", onclick: () => this.#removeMatches()}, "Remove matches…");
  #state = html("p", {class: "note", role: "status"});
  #removal = html("p", {class: "note removal", role: "status"});
  #read = html("span", {class: "soft read"});
  #rows = html("tbody", {id: "events"});
  #list;
  #reading;

  /** @param {Weir} weir */
  constructor(weir) {
    this.#weir = weir;
    this.#search = new Search(weir, []);
    const button = (/** @type {string} */ name, /** @type {() => void} */ onclick) =>
      html("button", {type: "button", class: "plain", onclick}, name);
    const onsubmit = (/** @type {Event} */ event) => {
      event.preventDefault();
      this.#go(this.#fields.value);
    };
    const form = html(
      "form",
      {class: "seek", onsubmit},
      ...this.#fields.elements,
      html("button", {class: "plain"}, "Go"),
      button("Older", () => this.#turn("before")),
      button("Newer", () => this.#turn("after")),
      this.#hold,
      copyButton("Copy as curl", () => curl(weir, this.#search.lastPath, "-N")),
      this.#remove,
      this.#read,
    );
    const heads = html("tr", {}, ...kColumns.map((name) => html("th", {scope: "col"}, name)));
    const table = html("table", {class: "events"}, html("thead", {class: "unseen"}, heads), this.#rows);
    this.#list = scrolling("Events", table);
    this.#reading = html("div", {}, form, this.#state, this.#removal, this.#list);
    this.element = html("div", {class: "tail"}, this.#limits, this.#reading);
  }

  /**
   * Shows what the address asks for.
   * @param {string} pattern
   */
  open(pattern) {
    const {query} = address();
    const asked = askedIn(query);
    if (pattern !== this.#pattern || JSON.stringify(asked) !== this.#shown) {
      this.#pattern = pattern;
      this.#fields.value = asked;
      put(this.#rows);
      this.#show(asked);
    }
    this.#reopen(query.get("event") ?? "");
  }

  stop() {
    this.#stream?.stop();
    this.#stream = null;
    this.#search.stop();
    this.#hold.disabled = true;
    this.#awaitsPage = false;
    this.#requests++;
  }

  /** Brings the newest row into view. */
  reveal() {
    this.#list.scrollTo(0, 0);
    if (this.#list.getBoundingClientRect().top < 0) this.#list.scrollIntoView();
  }

  // --- what is asked for

  /** @param {Asked} asked */
  #go(asked) {
    const filterIn = (/** @type {Asked} */ {key, header, source}) => JSON.stringify([key, header, source]);
    // Beyond the first or last event, the page before stays.
    if (asked.page === "" || filterIn(asked) !== filterIn(JSON.parse(this.#shown))) put(this.#rows);
    remember("topics", asked, "push");
    this.#show(asked);
  }

  /** @param {"before" | "after"} side */
  #turn(side) {
    const cursors = [...this.#rows.rows].flatMap((row) => row.dataset.cursor ?? []);
    const cursor = cursors.at(side === "before" ? -1 : 0);
    const page = cursor ? `${side}:${cursor}` : side === "before" ? "latest" : "earliest";
    const asked = {...this.#fields.value, id: "", page, partition: this.#search.partition};
    this.#fields.value = asked;
    this.#go(asked);
  }

  /** @param {Asked} asked */
  #show(asked) {
    this.stop();
    this.#shown = JSON.stringify(asked);
    [this.#lines, this.#count, this.#missed, this.#missedDeletions, this.#isStale] = [[], 0, 0, false, false];
    this.#retracted.clear();
    for (const text of [this.#read, this.#state, this.#removal]) say(text, "");
    this.#pause(false);
    const readable = this.#readable;
    this.#reading.hidden = readable.length === 0;
    if (this.#reading.hidden) return say(this.#limits, "This token may not read these events.");
    say(this.#limits, readable[0] === this.#pattern ? "" : `This token may read only ${list(readable)}.`);
    this.#remove.hidden = true;
    try {
      pathOf(this.#pattern);
      this.#search = new Search(this.#weir, readable, filterOf(asked));
    } catch (error) {
      return this.#tell(messageOf(error), true);
    }
    const search = this.#search;
    const mayRemove = this.#weir.rights?.within("topic", this.#pattern)[0] === this.#pattern;
    this.#remove.hidden = !mayRemove || search.filtered.length === 0 || asked.id !== "";
    search.partition = asked.partition;
    const from = asked.from || kFromDefault;
    if (asked.page !== "") this.#showPage(() => search.turn(asked.page));
    else if (asked.id !== "") this.#showPage(() => search.byId(asked.id));
    else if (/^-0*[1-9]\d*$/.test(from) && !search.countsBack) this.#followLast(-Number(from));
    else if (isFollowed(from)) this.#followEvents(from);
    else this.#showPage(() => search.at(from));
  }

  get #readable() {
    return this.#weir.rights?.within("sub", this.#pattern) ?? [];
  }

  /** @param {() => Promise<Page>} find */
  async #showPage(find) {
    const request = this.#requests;
    this.#tell("Reading…", false);
    this.#awaitsPage = true;
    try {
      // A hidden tab opens its stream late, and must not miss what is removed until then.
      const end = await new Search(this.#weir, this.#readable).end();
      if (request !== this.#requests) return;
      this.#followRemovals(`after:${end.cursor}`);
      const {lines, note, found = 0} = await find();
      const partition = await this.#describePartition();
      if (request !== this.#requests) return;
      this.#awaitsPage = false;
      if (lines.length > 0) put(this.#rows, ...lines.flatMap((line) => this.#row(line) ?? []));
      for (const row of [...this.#rows.rows].slice(0, found)) row.classList.add("found");
      this.#dropRetracted();
      this.#list.scrollTo(0, 0);
      this.#tell((note || `A page of stored events. From ${kFromDefault} follows new ones.`) + partition, false);
    } catch (error) {
      if (request !== this.#requests) return;
      this.#awaitsPage = false;
      this.#tell(messageOf(error), true);
    }
  }

  async #describePartition() {
    const {partition} = this.#search;
    if (partition === "") return "";
    const topic = await this.#weir.get(pathOf(this.#readable[0]).replace("events", "topics"));
    return topic.in_force.partitions > 1 ? ` Only partition ${partition} is shown, also by Older and Newer.` : "";
  }

  async #removeMatches() {
    this.#removal.classList.remove("bad");
    say(this.#removal, "");
    try {
      say(this.#removal, await removeMatches(this.#weir, this.#pattern, filterOf(JSON.parse(this.#shown))));
    } catch (error) {
      this.#removal.classList.add("bad");
      say(this.#removal, failure("The removal", error));
    }
  }

  // --- streams

  /** @param {number} count */
  async #followLast(count) {
    const request = this.#requests;
    try {
      const {lines, from} = await this.#search.last(Math.min(count, kRowsMax));
      if (request !== this.#requests) return;
      [this.#lines, this.#count] = [lines, lines.length];
      this.#followEvents(from);
      this.#draw();
    } catch (error) {
      if (request === this.#requests) this.#tell(messageOf(error), true);
    }
  }

  /** @param {string} from */
  #followEvents(from) {
    this.#hold.disabled = false;
    const take = (/** @type {string} */ line) => {
      this.#lines.push(line);
      if (this.#lines.length > 2 * kRowsMax) this.#lines = this.#lines.slice(-kRowsMax);
      this.#tally(line);
      this.#draw();
    };
    this.#openStream(this.#search, from, this.#search.isOneTopic ? "last" : "", take, (state, why) => {
      if (this.#isStale && state !== "refused") return;
      this.#tell(state === "open" ? "" : state === "broken" ? `${why}; it is asked again` : why, state !== "open");
    });
  }

  /**
   * For rows that no stream of events looks after.
   * @param {string} from
   */
  #followRemovals(from) {
    const nothing = () => {};
    this.#openStream(new Search(this.#weir, this.#readable, kNoEvents), from, "", nothing, nothing);
  }

  /**
   * @param {Search} search
   * @param {string} from
   * @param {string} until
   * @param {(line: string) => void} take
   * @param {import("./stream.js").Wanted["tell"]} tell
   */
  #openStream(search, from, until, take, tell) {
    this.#stream?.stop();
    // The last line that says where to resume.
    let last = "";
    const place = () => (last === "" ? from : "after:" + (JSON.parse(last).resume ?? JSON.parse(last).cursor));
    // The console cannot follow a goaway to another node, so it falls back to the data of this one.
    let wasSentAway = false;
    const consistency = () => (wasSentAway || this.#weir.lacksLeader ? "stale" : "linear");
    this.#stream = new Stream({
      path: () =>
        search.path({follow: "1", from: place(), until, removals: "1", consistency: consistency(), timeout: "1s"}),
      headers: {...this.#weir.credentials, Prefer: "full-cursors, finished"},
      take: (line) => {
        if (line.includes('"cursor":"') || line.includes('"resume":"')) last = line;
        take(line);
        const message = line.startsWith('{"control":') ? JSON.parse(line) : {};
        wasSentAway = message.control === "goaway";
        if (message.control === "retracted") this.#retract(message.positions);
        if (message.control === "removed") this.#retractTopic(message.topic);
        if (message.cause === "removals") say(this.#removal, "Some of these may have been removed. Go reads again.");
        if (message.control === "finished") this.#followRemovals(place());
      },
      tell,
    });
  }

  /**
   * Counts events, and those that a gap names. Holes in offsets are no loss: compaction leaves them.
   * @param {string} line
   */
  #tally(line) {
    if (line.startsWith('{"topic":')) this.#count++;
    if (line.startsWith('{"control":"finished"')) this.#hold.disabled = true;
    if (!line.startsWith('{"control":"gap"')) return;
    const gap = JSON.parse(line);
    if (gap.cause === "compaction") this.#missedDeletions = true;
    else if (gap.cause !== "removals") this.#missed += gone(gap).count;
  }

  /** @param {boolean} isHeld */
  #pause(isHeld) {
    this.#isHeld = isHeld;
    this.#hold.setAttribute("aria-pressed", String(isHeld));
    say(this.#hold, isHeld ? "Go on" : "Pause");
    if (isHeld) this.#stream?.hold();
    else this.#stream?.go();
  }

  // --- removals

  /** @param {number[]} positions */
  #retract(positions) {
    for (const position of positions) this.#retracted.add(position);
    if (this.#retracted.has(this.#opened.event?.position)) this.#opened.dialog?.close();
    this.#drawLines();
  }

  /** @param {string} topic */
  #retractTopic(topic) {
    this.#drawLines();
    if (this.#opened.event?.topic === topic) this.#opened.dialog?.close();
    for (const row of [...this.#rows.rows]) if (row.dataset.topic === topic) showRemoved(row);
  }

  #dropRetracted() {
    if (this.#retracted.size === 0) return;
    for (const row of [...this.#rows.rows]) if (this.#retracted.has(Number(row.dataset.position))) showRemoved(row);
    if (!this.#awaitsPage) this.#retracted.clear();
  }

  // --- one event in a dialog

  /** @param {any} event @param {string} line */
  #openEvent(event, line) {
    const place = `${offsetOf(event).replaceAll(",", "")} ${event.topic}`;
    const dialog = showEvent(this.#weir, event, line, () => this.#retract([event.position]));
    this.#opened = {place, event, dialog};
    remember("topics", {event: place}, "push");
    dialog.addEventListener("close", () => {
      if (this.#opened.dialog !== dialog) return;
      this.#opened = {place: ""};
      remember("topics", {event: ""});
    });
  }

  /** @param {string} place  `OFFSET TOPIC`, or empty for no event */
  async #reopen(place) {
    if (place === this.#opened.place) return;
    this.#opened.dialog?.close();
    const opened = (this.#opened = {place});
    const [, offset = "", topic] = /^(\S+) (.+)$/.exec(place) ?? [];
    const wanted = offsetIn(offset);
    if (!wanted) return;
    try {
      const {lines, note, found} = await new Search(this.#weir, [topic]).event(wanted);
      if (opened !== this.#opened || !this.element.isConnected) return;
      if (found) this.#openEvent(JSON.parse(lines[0]), lines[0]);
      else say(this.#removal, note);
    } catch (error) {
      say(this.#removal, messageOf(error));
    }
  }

  // --- drawing

  /** @param {string} text @param {boolean} isBad */
  #tell(text, isBad) {
    this.#state.className = isBad ? "note bad" : "note";
    say(this.#state, text);
  }

  #draw = drawnLater(() => this.#drawLines(), kDrawEveryMs);

  #drawLines() {
    const lines = this.#lines.slice(-kRowsMax);
    this.#lines = [];
    const rows = lines.flatMap((line) => this.#row(line) ?? []).reverse();
    keepFocus(this.#rows, () => {
      this.#rows.prepend(...rows);
      while (this.#rows.children.length > kRowsMax) this.#rows.lastChild?.remove();
    });
    this.#dropRetracted();
    if (lines.length === 0) return;
    if (this.#count > 0 && this.#state.textContent === this.#noMatch) this.#tell("", false);
    const missed = this.#missedDeletions ? `at least ${count(this.#missed + 1)}` : count(this.#missed);
    say(this.#read, `${count(this.#count)} read · ${missed} missed`);
  }

  get #noMatch() {
    const {filtered} = this.#search;
    return `No event${filtered.length > 0 ? ` with this ${list(filtered)}` : ""} so far. New ones will appear here.`;
  }

  /** @param {string} line */
  #row(line) {
    const event = JSON.parse(line);
    return event.control ? this.#control(event) : eventRow(event, line, () => this.#openEvent(event, line));
  }
  /** @param {any} message */
  #control(message) {
    if (message.control === "caught-up") {
      this.#isStale = message.stale === true;
      this.#tell(this.#isStale ? kStale : this.#count === 0 ? this.#noMatch : "", this.#isStale);
    }
    if (message.control === "problem") this.#tell(message.detail ?? message.title, true);
    if (message.control === "finished") this.#tell("The topic is closed: no more events follow.", false);
    if (message.control === "removed") {
      return noticeRow(`${message.topic} ${message.cause === "expired" ? "has expired" : "was deleted"}.`);
    }
    if (message.control !== "gap" || message.cause === "removals") return null;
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

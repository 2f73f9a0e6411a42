// Finds stored events by id, key, offset or time, and the pages before and after them.
import {memberText, members} from "./json.js";
import {pathOf} from "./publish.js";
import {clock, fromClock, isPattern, list, offsetIn, offsetOf, things} from "./text.js";
import {Refusal} from "./weir.js";

/** @typedef {{lines: string[], note: string, found?: number}} Page  newest first; so many at the top were sought */
/** @typedef {{key: string[], header: string[], source: string[]}} Filter  each header as NAME:VALUE */

const kPageEvents = 50;
/** A search for an id reads up to 20,000 events, or 20 MiB: a page has at most 1 MiB. */
const kScanPageEvents = 1000;
const kScanPagesMax = 20;
/** Each source that is tried costs a linearizable read. */
const kSourcesMax = 8;

/**
 * Whether events from there are followed as they are stored. All other places are shown as a page.
 * @param {string} from
 */
export const isFollowed = (from) => /^(|latest|state|-\d+|(after|group):.*)$/i.test(from);

/** @param {Filter} filter */
export const termsOf = (filter) =>
  Object.entries(filter).flatMap(([name, values]) => values.map((value) => [name, value]));

/** @param {string[][]} parameters  those without a value are left out */
export const queryOf = (parameters) =>
  parameters.flatMap(([name, value]) => (value === "" ? [] : `${name}=${encodeURIComponent(value)}`)).join("&");

export class Search {
  #weir;
  #patterns;
  #filter;
  #stops = 0;
  /** An offset counts in one partition, so the pages around it do too. Empty: all. */
  partition = "";
  /** That of the last request. */
  lastPath = "";

  /** @param {import("./weir.js").Weir} weir @param {string[]} patterns @param {Partial<Filter>} filter */
  constructor(weir, patterns, filter = {}) {
    this.#weir = weir;
    this.#patterns = patterns;
    this.#filter = {key: [], header: [], source: [], ...filter};
  }

  get isOneTopic() {
    return this.#patterns.length === 1 && !isPattern(this.#patterns[0]);
  }

  /** Whether the broker can begin a stream with the last few events that pass the filter. */
  get countsBack() {
    return termsOf(this.#filter).length === Math.min(this.#filter.key.length, 1);
  }

  /** What events must have, in words. */
  get filtered() {
    return [...new Set(termsOf(this.#filter).map(([name]) => name))];
  }

  /** @param {{[name: string]: string}} parameters */
  path(parameters) {
    const isOne = this.#patterns.length === 1;
    const topics = isOne ? [] : this.#patterns.map((pattern) => ["topic", pattern]);
    const own = Object.entries({...parameters, partition: this.partition});
    const query = queryOf([...topics, ...own, ...termsOf(this.#filter)]);
    return (this.lastPath = `${isOne ? pathOf(this.#patterns[0]) : "/v1/events"}?${query}`);
  }

  /** @param {string} from  an offset, a time, or `earliest` @returns {Promise<Page>} */
  async at(from) {
    const wanted = offsetIn(from);
    if (!wanted) return this.#page(fromClock(from), "asc", "There is no event from then on.");
    const page = this.event(wanted);
    if (!/^\d\d?:\d\d$/.test(from)) return page;
    const place = `Offset ${wanted.offset} of partition ${wanted.partition}`;
    const note = `${place} was not found. For a time, add the seconds: ${from}:00`;
    const result = await page.catch((error) => {
      if (error instanceof Refusal && error.status !== 400 && error.status !== 404) throw error;
    });
    if (result?.found) return result;
    this.partition = "";
    return {lines: [], note};
  }

  /**
   * All events with this id among the latest ones, and the older ones that the broker can look up. For that it needs
   * the topic and the source, so without a source in the filter, those of the latest events are tried.
   * @param {string} id
   * @returns {Promise<Page>}
   */
  async byId(id) {
    const {source} = this.#filter;
    const isUnique = this.isOneTopic && source.length > 0;
    const known = isUnique ? await this.#lookUp(id, source) : null;
    if (known?.lines.length || known?.note) return {...known, found: known.lines.length};
    const {lines, scanned, sources, isEnd} = await this.#scan(id);
    const unseen = sources.filter((each) => !lines.some((line) => (JSON.parse(line).source ?? "") === each));
    const isSettled = isUnique || !this.isOneTopic || (isEnd && lines.length > 0);
    const older = isSettled ? {lines: [], note: ""} : await this.#lookUp(id, unseen);
    const all = [...lines, ...older.lines];
    const among = `among the latest ${things(scanned, "event")}`;
    const note = `${things(all.length, "event")} with this id` + (isEnd ? "." : `; others are not ${among}.`);
    if (all.length > 0) return {lines: all, found: all.length, note};
    if (older.note) return older;
    if (isEnd) throw new Error(`No stored event has this ${list(["id", ...this.filtered])}.`);
    const remedy = !this.isOneTopic ? "choose its topic" : isUnique ? "page from its time" : "enter its source too";
    throw new Error(`This id is not ${among}. For an older one, ${remedy}.`);
  }

  /** @param {string} id */
  async #scan(id) {
    const stops = this.#stops;
    const [lines, sources] = [/** @type {string[]} */ ([]), new Set([""])];
    let [from, scanned, isEnd] = ["latest", 0, false];
    for (let pages = 0; pages < kScanPagesMax && !isEnd && stops === this.#stops; pages++) {
      const page = await this.#read(from, "desc", kScanPageEvents, "empty");
      for (const line of page.lines) {
        const event = JSON.parse(line);
        if (event.id === id && lines.length < kScanPageEvents) lines.push(line);
        if (sources.size < kSourcesMax) sources.add(event.source ?? "");
      }
      scanned += page.lines.length;
      [from, isEnd] = [`before:${page.cursor}`, page.isEnd || page.lines.length === 0];
    }
    return {lines, scanned, sources: [...sources], isEnd};
  }

  /** @param {string} id @param {string[]} sources @returns {Promise<Page>} */
  async #lookUp(id, sources) {
    const page = /** @type {Page} */ ({lines: [], note: ""});
    const path = pathOf(this.#patterns[0]).replace("events", "ids");
    for (const source of sources) {
      const known = await this.#weir.get(`${path}?${queryOf(Object.entries({id, source}))}`).catch((error) => {
        if (!(error instanceof Refusal && error.status === 404)) throw error;
      });
      if (known?.state === "published") {
        const {lines, found} = await new Search(this.#weir, this.#patterns, this.#filter).event(known);
        const other = this.filtered.some((name) => name !== "source") ? ", or does not pass the filter" : "";
        if (found) page.lines.push(lines[0]);
        else page.note = `The event with this id, at offset ${offsetOf(known)}, was removed${other}.`;
      } else if (known?.state === "scheduled") {
        page.note = `This id belongs to an event that is due at ${clock(known.deliver_at, "s")}.`;
      } else if (known) {
        page.note = known.state === "replaced" ? "Its delayed event was replaced or removed." : "This id is claimed.";
      }
    }
    return page;
  }

  /** Where the log ends now. */
  end() {
    return this.#read("latest", "asc", 1, "empty");
  }

  /**
   * The last events, oldest first, and the `from` of a stream that follows them.
   * @param {number} count
   */
  async last(count) {
    // Asked first, so that no event falls between an empty page and the stream.
    const end = await this.end();
    const {lines} = await this.#read("latest", "desc", count, "empty");
    const newest = lines.length > 0 ? JSON.parse(lines[0]) : null;
    const cursor = newest?.position > end.applied ? newest.cursor : end.cursor;
    return {lines: lines.reverse(), from: cursor ? `after:${cursor}` : "earliest"};
  }

  /** @param {string} place  `before:CURSOR` or `latest` for older events, `after:CURSOR` or `earliest` for newer ones */
  turn(place) {
    const isOlder = /^(before:|latest)/.test(place);
    return this.#page(place, isOlder ? "desc" : "asc", `There are no ${isOlder ? "older" : "newer"} events.`);
  }

  /** Ends the search for an id or a rare key that is under way. */
  stop() {
    this.#stops++;
  }

  /** @param {{partition?: number, offset: number}} wanted @returns {Promise<Page>} */
  async event(wanted) {
    if (!this.isOneTopic) throw new Error("An offset belongs to one topic: choose it first.");
    this.partition = String(wanted.partition ?? "");
    const {lines} = await this.#page(String(wanted.offset), "desc", "");
    const isFound = lines.length > 0 && JSON.parse(lines[0]).offset === wanted.offset;
    const which = this.filtered.length > 0 ? ` with this ${list(this.filtered)}` : "";
    const note = `There is no event${which} at offset ${offsetOf(wanted)}.`;
    return {lines, found: isFound ? 1 : 0, note: isFound ? "" : note};
  }

  /** @param {string} from @param {"asc" | "desc"} order @param {string} ifEmpty @returns {Promise<Page>} */
  async #page(from, order, ifEmpty) {
    const stops = this.#stops;
    const {lines, cursor, isEnd} = await this.#read(from, order, kPageEvents);
    if (lines.length > 0) return {lines: order === "asc" ? lines.reverse() : lines, note: ""};
    // Forward, a page can end before it has met a rare key.
    return isEnd || stops !== this.#stops ? {lines, note: ifEmpty} : this.#page(`after:${cursor}`, order, ifEmpty);
  }

  /** @param {string} from @param {"asc" | "desc"} order @param {number} limit @param {"empty" | ""} [missing] */
  async #read(from, order, limit, missing = "") {
    const headers = {Accept: "application/json", Prefer: "full-cursors"};
    const path = this.path({from, order, limit: String(limit), missing});
    const {text, headers: given} = await this.#weir.request("GET", path, {headers});
    const {cursor, up_to_date} = JSON.parse(text);
    const lines = members(memberText(text, "events") ?? "[]").map((member) => member.text);
    return {lines, cursor, isEnd: Boolean(up_to_date || !cursor), applied: Number(given.get("Weir-Applied"))};
  }
}

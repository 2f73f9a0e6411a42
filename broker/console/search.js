// Finds stored events by id, key, offset or time, and the pages before and after them.
import {memberText, members} from "./json.js";
import {pathOf} from "./publish.js";
import {clock, fromClock, isPattern, list, offsetOf, things} from "./text.js";
import {Refusal} from "./weir.js";

/** @typedef {{lines: string[], note: string, isFound?: boolean}} Page  newest first; `isFound`: the first is the one */
/** @typedef {{keys: string[], headers: string[]}} Filter  each header as NAME:VALUE */
/** @typedef {{topic: string, source: string}} Place  where an id is unique */

const kPageEvents = 50;
/** A search for an id reads up to 20,000 events, or 20 MiB: a page has at most 1 MiB. */
const kScanPageEvents = 1000;
const kScanPagesMax = 20;
/** Each source that is tried costs a linearizable read. */
const kSourcesMax = 8;
/** As the console writes them, or with other separators: 2468, 2,468, or 3:2,468 in partition 3. */
const kOffset = /^(?:(\d+):)?(\d+|\d{1,3}(?:[,.'’_\s]\d{3})+)$/;

/**
 * Whether events from there are followed as they are stored. All other places are shown as a page.
 * @param {string} from
 */
export const isFollowed = (from) => /^(|latest|state|-\d+|(after|group):.*)$/i.test(from);

export class Search {
  #weir;
  #patterns;
  #filter;
  /** An offset counts in one partition, so the pages around it do too. */
  #partition = "";
  #stops = 0;

  /** @param {import("./weir.js").Weir} weir @param {string[]} patterns @param {Filter} filter */
  constructor(weir, patterns, filter = {keys: [], headers: []}) {
    this.#weir = weir;
    this.#patterns = patterns;
    this.#filter = filter;
    /** That of the last request. */
    this.lastPath = "";
  }

  get isOneTopic() {
    return this.#patterns.length === 1 && !isPattern(this.#patterns[0]);
  }

  /** Whether the broker can begin a stream with the last few events that pass the filter. */
  get countsBack() {
    return this.#filter.keys.length <= 1 && this.#filter.headers.length === 0;
  }

  /** What events must have, in words. */
  get #filtered() {
    const {keys, headers} = this.#filter;
    return [...(keys.length > 0 ? ["key"] : []), ...(headers.length > 0 ? ["header"] : [])];
  }

  /** @param {{[name: string]: string}} parameters */
  path(parameters) {
    const isOne = this.#patterns.length === 1;
    const topics = isOne ? [] : this.#patterns.map((pattern) => ["topic", pattern]);
    const {keys, headers} = this.#filter;
    const terms = [...keys.map((key) => ["key", key]), ...headers.map((header) => ["header", header])];
    const query = [...topics, ...Object.entries({...parameters, partition: this.#partition}), ...terms]
      .filter(([, value]) => value !== "")
      .map(([name, value]) => `${name}=${encodeURIComponent(value)}`);
    return (this.lastPath = `${isOne ? pathOf(this.#patterns[0]) : "/v1/events"}?${query.join("&")}`);
  }

  /** @param {string} from  an offset, a time, or `earliest` */
  async at(from) {
    const [, partition = 0, offset] = kOffset.exec(from) ?? [];
    if (offset === undefined) return this.#page(fromClock(from), "asc", "There is no event from then on.");
    const page = this.#event({partition: Number(partition), offset: Number(offset.replace(/\D/g, ""))});
    if (!/^\d\d?:\d\d$/.test(from)) return page;
    const note = `Offset ${offset} of partition ${partition} was not found. For a time, add the seconds: ${from}:00`;
    const found = await page.catch((error) => {
      if (error instanceof Refusal && error.status !== 400 && error.status !== 404) throw error;
    });
    return found?.isFound ? found : {lines: [], note};
  }

  /**
   * The broker looks an id up only with its topic and source. What is not given is taken from events that are shown,
   * and then from the latest ones, among which the id is also searched for.
   * @param {string} id
   * @param {string} source  empty for any
   * @param {Place[]} shown  of the events on the screen that have this id
   * @returns {Promise<Page>}
   */
  async byId(id, source, shown) {
    const stops = this.#stops;
    const own = this.isOneTopic ? [{topic: this.#patterns[0], source}] : [];
    const known = await this.#lookUp(id, [...shown.filter((place) => !source || place.source === source), ...own]);
    if (known) return known;
    let [from, scanned] = ["latest", 0];
    for (let pages = 0; pages < kScanPagesMax && stops === this.#stops; pages++) {
      const {lines, cursor, isEnd} = await this.#read(from, "desc", kScanPageEvents);
      const events = lines.map((line) => JSON.parse(line));
      scanned += events.length;
      const found = lines.filter((_, at) => events[at].id === id && (!source || events[at].source === source));
      const among = `among the latest ${things(scanned, "event")}`;
      if (found.length > 0) return {lines: found, isFound: true, note: `Found ${among}.`};
      const filters = list(["id", ...(source ? ["source"] : []), ...this.#filtered]);
      if (isEnd || lines.length === 0) throw new Error(`No stored event has this ${filters}.`);
      const sources = pages === 0 && !source ? [...new Set(events.flatMap((event) => event.source ?? []))] : [];
      const guessed = await this.#lookUp(
        id,
        own.flatMap(({topic}) => sources.map((each) => ({topic, source: each}))),
      );
      if (guessed) return guessed;
      from = `before:${cursor}`;
    }
    const remedy = own.length === 0 ? "choose its topic" : source ? "page from its time" : "enter its source too";
    throw new Error(`This id is not among the latest ${things(scanned, "event")}. For an older one, ${remedy}.`);
  }

  /** @param {string} id @param {Place[]} places @returns {Promise<Page | null>} */
  async #lookUp(id, places) {
    for (const {topic, source} of places.slice(0, kSourcesMax)) {
      const query = `?id=${encodeURIComponent(id)}` + (source && `&source=${encodeURIComponent(source)}`);
      const known = await this.#weir.get(pathOf(topic).replace("events", "ids") + query).catch((error) => {
        if (!(error instanceof Refusal && error.status === 404)) throw error;
      });
      if (!known) continue;
      if (known.state === "published") {
        const page = await (this.isOneTopic ? this : new Search(this.#weir, [topic], this.#filter)).#event(known);
        return this.isOneTopic ? page : {...page, lines: page.lines.slice(0, page.isFound ? 1 : 0)};
      }
      const due = known.deliver_at && `belongs to an event that is due at ${clock(known.deliver_at, "s")}`;
      return {lines: [], note: `This id ${due || "is claimed"}.`};
    }
    return null;
  }

  /**
   * The last events, oldest first, and the `from` of a stream that follows them.
   * @param {number} count
   */
  async last(count) {
    // Asked first, so that no event falls between an empty page and the stream.
    const end = await this.#read("latest", "asc", 1, "empty");
    const {lines} = await this.#read("latest", "desc", count, "empty");
    const cursor = lines.length > 0 ? JSON.parse(lines[0]).cursor : end.cursor;
    return {lines: lines.reverse(), from: cursor ? `after:${cursor}` : "earliest"};
  }

  /** @param {string | undefined} cursor  of the oldest event that is shown */
  older(cursor) {
    return this.#page(cursor ? `before:${cursor}` : "latest", "desc", "There are no older events.");
  }

  /** @param {string | undefined} cursor  of the newest event that is shown */
  newer(cursor) {
    return this.#page(cursor ? `after:${cursor}` : "earliest", "asc", "There are no newer events.");
  }

  /** Ends the search for an id or a rare key that is under way. */
  stop() {
    this.#stops++;
  }

  /** @param {{partition?: number, offset: number}} wanted @returns {Promise<Page>} */
  async #event(wanted) {
    if (!this.isOneTopic) throw new Error("An offset belongs to one topic: choose it first.");
    this.#partition = String(wanted.partition ?? 0);
    const {lines} = await this.#page(String(wanted.offset), "desc", "");
    const isFound = lines.length > 0 && JSON.parse(lines[0]).offset === wanted.offset;
    const which = this.#filtered.length > 0 ? ` with this ${list(this.#filtered)}` : "";
    const note = `There is no event${which} at offset ${offsetOf(wanted)}.`;
    return {lines, isFound, note: isFound ? "" : note};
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
    const {text} = await this.#weir.request("GET", this.path({from, order, limit: String(limit), missing}), {headers});
    const {cursor, up_to_date} = JSON.parse(text);
    const lines = members(memberText(text, "events") ?? "[]").map((member) => member.text);
    return {lines, cursor, isEnd: Boolean(up_to_date || !cursor)};
  }
}

// What has happened: who led when, how it stood at a moment, and each step in words. It can be replayed, saved, and
// opened elsewhere; a file is what `weir raft watch --json` prints.
import {address, remember} from "../address.js";
import {card, drawnLater, html, put, say, scrolling, set} from "../draw.js";
import {Ring} from "../drawings/ring.js";
import {Timeline, kMarks} from "../drawings/timeline.js";
import {History, words} from "../history.js";
import {Past, Replay} from "../past.js";
import {clock, count, things} from "../text.js";

export const title = "Timeline";

/** @typedef {import("../weir.js").Weir} Weir */

const kSecond = 1_000_000;
/**
 * Seconds; 0: everything.
 * @type {[string, number][]}
 */
const kLengths = [
  ["10 s", 10],
  ["1 min", 60],
  ["10 min", 600],
  ["1 h", 3600],
  ["All", 0],
];
const kLength = 600;
const kLeast = kSecond;
const kRowsMax = 200;
const kEveryMs = 1000;
const kAddressEveryMs = 400;
const kStepButton = {class: "time mono", tabindex: -1};
/** A pointer that moves less than this has clicked. */
const kClickPixels = 4;

/**
 * @param {HTMLElement} root
 * @param {Weir} weir
 * @returns {() => void}
 */
export function start(root, weir) {
  const view = new TimelineView(weir);
  root.append(...view.cards());
  return view.begin();
}

class TimelineView {
  #weir;
  #timeline = new Timeline();
  #ring;
  #past;
  #replay;
  /** The file that is shown; empty: this cluster. */
  #file = "";
  #length = kLength;
  /**
   * The right end of the picture; null: it moves with the time.
   * @type {number | null}
   */
  #end = null;
  /**
   * What the ring shows; null: the latest.
   * @type {number | null}
   */
  #moment = null;

  #when = html("p", {class: "since soft"});
  #note = html("span");
  #rows = html("tbody");
  #said = html("p", {class: "bad", role: "status"});
  #place = html(
    "div",
    {class: "times", role: "slider", tabindex: 0, "aria-label": "Moment", "aria-valuenow": 0},
    this.#timeline.element,
  );
  #play = html("button", {type: "button", onclick: () => this.#setSpeed(this.#replay.speed > 0 ? 0 : 1)}, "Replay");
  #back = html(
    "button",
    {type: "button", class: "plain", hidden: true, onclick: () => this.#use(this.#weir.raft.history, "")},
    "Back to this cluster",
  );
  #lengths = kLengths.map(([name, seconds]) =>
    html("button", {type: "button", class: "plain small", onclick: () => this.#setLength(seconds)}, name),
  );

  /** @param {Weir} weir */
  constructor(weir) {
    this.#weir = weir;
    this.#ring = new Ring(weir.raft);
    this.#past = new Past(weir.raft.history);
    this.#replay = new Replay(weir.raft.history, (time) => this.#goTo(time));
    const {query} = address();
    const numberOf = (/** @type {string} */ name) =>
      /^\d+$/.test(query.get(name) ?? "") ? Number(query.get(name)) : null;
    [this.#length, this.#end, this.#moment] = [numberOf("seconds") ?? kLength, numberOf("end"), numberOf("moment")];
  }

  cards() {
    const lengths = html("div", {class: "buttons", role: "group", "aria-label": "Length"}, ...this.#lengths);
    const legend = html(
      "p",
      {class: "legend signs"},
      html("span", {}, html("i", {class: "warn"}, "duration"), " without a leader"),
      ...Object.values(kMarks).map((mark) =>
        html("span", {}, html("i", {class: mark.kind}, mark.sign), " ", mark.name),
      ),
    );
    const picked = html("input", {type: "file", hidden: true, accept: ".ndjson,.jsonl,.json,.txt"});
    picked.addEventListener("change", () => this.#open(picked));
    const button = (/** @type {string} */ name, /** @type {() => void} */ onclick) =>
      html("button", {type: "button", class: "plain", onclick}, name);
    const buttons = html(
      "div",
      {class: "buttons"},
      this.#play,
      button("Ten times slower", () => this.#setSpeed(0.1)),
      html("span", {class: "gap"}),
      button("Save", () => this.#save()),
      button("Open a file", () => picked.click()),
      picked,
      this.#back,
    );
    const heads = ["Time", "Node", "Step"].map((name) => html("th", {scope: "col"}, name));
    const table = html(
      "table",
      {class: "steps"},
      html("thead", {class: "unseen"}, html("tr", {}, ...heads)),
      this.#rows,
    );
    const steps = card(
      "What happened",
      `The latest first, at most ${count(kRowsMax)}, without pre-votes.`,
      scrolling("Steps", table),
    );
    steps.classList.add("wide");
    this.#listen();
    return [
      card("How it stood", null, this.#ring.element, this.#when),
      card("Who led when", this.#note, lengths, this.#place, legend, buttons, this.#said),
      steps,
    ];
  }

  begin() {
    const {raft} = this.#weir;
    const resized = new ResizeObserver(this.#draw);
    resized.observe(this.#place);
    const again = setInterval(() => !document.hidden && this.#draw(), kEveryMs);
    const stops = [
      this.#weir.listen(this.#draw),
      () => resized.disconnect(),
      () => clearInterval(again),
      () => this.#replay.stop(),
      raft.listen((event) => {
        if (!this.#isLive) return;
        this.#ring.happened(event);
        if (event.event === "role") this.#draw();
      }),
    ];
    return () => stops.forEach((stop) => stop());
  }

  get #isLive() {
    return this.#file === "" && this.#moment === null;
  }
  get #history() {
    return this.#past.history;
  }
  get #now() {
    if (this.#file !== "") return (this.#history.events.at(-1)?.time ?? 0) + kSecond / 10;
    // Nothing is known of the time since this page has lost its broker.
    return ((this.#weir.access === "unreachable" && this.#weir.watchEnded) || Date.now()) * 1000;
  }
  get #first() {
    return this.#history.events[0]?.time ?? this.#now;
  }
  get #range() {
    const to = this.#end ?? this.#now;
    // There is nothing to see before the first step.
    const all = (this.#now - this.#first) * 1.05;
    const length = this.#length === 0 ? all : Math.min(this.#length * kSecond, all);
    return {from: to - Math.max(length, kLeast), to};
  }

  // --- drawing

  #draw = drawnLater(() => {
    const time = this.#moment ?? this.#now;
    const live = this.#file === "" ? [...this.#weir.raft.nodes.keys()] : [];
    const names = [...new Set([...live, ...this.#history.events.map((event) => event.node)])];
    this.#timeline.draw(
      this.#history,
      names.sort((a, b) => a.localeCompare(b, "en", {numeric: true})),
      this.#range,
      time,
    );
    const happened = this.#replay.speed > 0 ? this.#ring.happened.bind(this.#ring) : undefined;
    this.#ring.show(this.#isLive ? this.#weir.raft : this.#past.at(time, happened));
    say(this.#when, this.#isLive ? "now" : clock(time));
    say(
      this.#note,
      this.#file === ""
        ? "Drag to look back. Click to see how it stood; the arrow keys go from step to step."
        : `From the file ${this.#file}: ${things(this.#history.events.length, "step")}.`,
    );
    this.#lengths.forEach((button, i) => set(button, {"aria-pressed": String(kLengths[i][1] === this.#length)}));
    say(this.#play, this.#replay.speed > 0 ? "Stop" : "Replay");
    this.#drawRows(time);
    this.#remember();
  });

  /** Browsers allow only a few changes of the address a second. A file has no address. */
  #remember = drawnLater(() => {
    if (!this.#place.isConnected) return;
    const text = (/** @type {number | null} */ value) => (value === null || this.#file ? "" : String(Math.round(value)));
    const seconds = text(this.#length === kLength ? null : this.#length);
    remember("timeline", {seconds, end: text(this.#end), moment: text(this.#moment)});
  }, kAddressEveryMs);

  /** @param {number} time */
  #drawRows(time) {
    const {from, to} = this.#range;
    const isShown = (/** @type {import("../raft.js").RaftEvent} */ event) =>
      event.time >= from && event.time <= to && event.ballot !== "pre-vote";
    const shown = this.#history.events.filter(isShown).slice(-kRowsMax).reverse();
    const current = shown.find((event) => event.time <= time);
    const rows = shown.map((event) =>
      html(
        "tr",
        {class: event === current && this.#moment !== null ? "current" : null},
        html(
          "td",
          {},
          html(
            "button",
            {...kStepButton, "data-key": event.node + event.seq, onclick: () => this.#goTo(event.time)},
            clock(event.time),
          ),
        ),
        html("td", {}, event.node),
        html("td", {}, words(event)),
      ),
    );
    const key = shown.map((event) => event.node + event.seq).join() + shown.indexOf(current ?? shown[0]) + this.#moment;
    if (this.#rows.dataset.key !== key)
      put(
        this.#rows,
        ...(rows.length > 0 ? rows : [html("tr", {}, html("td", {class: "soft"}, "Nothing in this time."))]),
      );
    if (this.#rows.dataset.key !== key && this.#moment !== null) this.#scroll();
    this.#rows.dataset.key = key;
    set(this.#place, {
      "aria-valuetext": current ? `${clock(current.time)}: ${current.node} ${words(current)}` : "nothing yet",
      "aria-valuemin": Math.round(from / kSecond),
      "aria-valuemax": Math.round(to / kSecond),
      "aria-valuenow": Math.round(time / kSecond),
    });
  }

  #scroll() {
    const row = /** @type {HTMLElement | null} */ (this.#rows.querySelector(".current"));
    const box = this.#rows.closest(".scrolls");
    if (row && box) box.scrollTop = row.offsetTop - box.clientHeight / 2;
  }

  // --- going through time

  /** @param {number | null} time */
  #goTo(time) {
    const {from, to} = this.#range;
    if (time !== null && (time < from || time > to)) this.#end = time + (to - from) / 2;
    this.#moment = time;
    this.#draw();
  }
  /** @param {number} seconds */
  #setLength(seconds) {
    [this.#length, this.#end] = [seconds, null];
    this.#draw();
  }
  /** @param {number} speed */
  #setSpeed(speed) {
    const {events} = this.#history;
    if (speed === 0 || events.length === 0) this.#replay.stop();
    else {
      const isOver = this.#moment === null || this.#moment >= events[events.length - 1].time;
      const first = events.find((event) => event.time >= this.#range.from) ?? events[0];
      this.#end ??= this.#now;
      this.#replay.start(isOver ? first.time - kSecond / 5 : (this.#moment ?? 0), speed);
    }
    this.#draw();
  }

  #listen() {
    const place = this.#place;
    /** @type {{x: number, to: number, moved: boolean} | null} */
    let drag = null;
    place.addEventListener("pointerdown", (event) => {
      drag = {x: event.clientX, to: this.#range.to, moved: false};
      place.setPointerCapture(event.pointerId);
    });
    place.addEventListener("pointermove", (event) => {
      if (!drag || (!drag.moved && Math.abs(event.clientX - drag.x) < kClickPixels)) return;
      drag.moved = true;
      const {from, to} = this.#range;
      const end = drag.to - ((event.clientX - drag.x) * (to - from)) / place.clientWidth;
      this.#end = end >= this.#now ? null : Math.max(end, this.#first + kLeast);
      this.#draw();
    });
    place.addEventListener("pointerup", (event) => {
      if (drag && !drag.moved) this.#goTo(Math.min(this.#timeline.timeAt(event), this.#now));
      drag = null;
    });
    place.addEventListener("keydown", (event) => {
      const {events} = this.#history;
      const time = this.#moment ?? this.#now;
      const before = () => events.filter((one) => one.time < time).at(-1)?.time ?? this.#moment;
      const after = () => events.find((one) => one.time > time)?.time ?? null;
      const go = {
        ArrowLeft: before,
        ArrowDown: before,
        ArrowRight: after,
        ArrowUp: after,
        Home: () => events[0]?.time ?? null,
        End: () => null,
        Escape: () => null,
      }[event.key];
      if (!go) return;
      event.preventDefault();
      const next = go();
      if (next === null) this.#end = null;
      this.#goTo(next);
    });
  }

  // --- files

  #save() {
    const lines = this.#history.events.map((event) => JSON.stringify(event) + "\n");
    const address = URL.createObjectURL(new Blob(lines, {type: "application/x-ndjson"}));
    const name = `weir-${new Date().toISOString().slice(0, 19).replaceAll(":", "")}.ndjson`;
    html("a", {href: address, download: name}).click();
    setTimeout(() => URL.revokeObjectURL(address), 10_000);
  }
  /** @param {HTMLInputElement} picked */
  async #open(picked) {
    const file = picked.files?.[0];
    if (!file) return;
    const history = read(await file.text());
    picked.value = "";
    say(
      this.#said,
      history ? "" : `${file.name} has no steps of a timeline. Save one here, or with 'weir raft watch --json'.`,
    );
    if (history) this.#use(history, file.name);
  }
  /** @param {History} history @param {string} file */
  #use(history, file) {
    this.#replay.stop();
    this.#replay = new Replay(history, (time) => this.#goTo(time));
    this.#past = new Past(history);
    [this.#file, this.#end, this.#moment, this.#length] = [file, null, null, file === "" ? kLength : 0];
    this.#back.hidden = file === "";
    this.#draw();
  }
}

/**
 * The steps in a saved timeline; null if there are none.
 * @param {string} text
 */
function read(text) {
  const history = new History();
  for (const line of text.split("\n")) {
    try {
      const event = JSON.parse(line);
      if (event.event && event.node && Number.isFinite(event.time)) history.add(event);
    } catch (error) {
      // The last line of a copy may be cut.
    }
  }
  return history.events.length > 0 ? history : null;
}

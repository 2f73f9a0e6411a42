// The last entries of each node's log: one line a node, one cell an entry, tinted by term.
// The window moves on by several entries at a time, so a cell stays where it is while somebody points at it.
// On a narrow page the lines stand upright, and an entry is a row that says what it is.
import {set, svg} from "../draw.js";
import {count, inText} from "../text.js";

/** @typedef {import("../raft.js").Raft} Raft */
/** @typedef {import("../raft.js").RaftNode} RaftNode */
/** @typedef {{group: SVGGElement, cells: SVGRectElement[], name: SVGTextElement, end: SVGTextElement}} Lane */

const kCellsMax = 60;
const kNarrow = 520;
/** Space for the node's name before the cells, for its last entry after them, and for the line's label above. */
const kBefore = 36;
const kAfter = 58;
const kAbove = 26;
const kCell = {pitch: 14, height: 30, row: 50, step: 10};
const kUpright = {pitch: 20, rows: 15, column: 38, label: 56, step: 5, texts: 20};

export class Lanes {
  element = svg("svg", {class: "lanes", "aria-hidden": "true"});
  /**
   * The entry that is pointed at.
   * @type {number | null}
   */
  chosen = null;
  /** Entries that will be dropped stay in the picture, however far the others are. */
  staysAtSplit = false;
  #raft;
  #layout = "";
  #count = 0;
  #isUpright = false;
  #start = 0;
  /** @type {Map<string, Lane>} */
  #lanes = new Map();
  /** @type {{label: SVGTextElement, tick: number}[]} */
  #ticks = [];
  /**
   * What the entries are, on a narrow page.
   * @type {SVGTextElement[]}
   */
  #texts = [];
  #line = svg("line", {class: "commit"});
  #said = svg("text", {class: "soft"});
  #frame = svg("rect", {class: "chosen", rx: 4});

  /** @param {Raft} raft */
  constructor(raft) {
    this.#raft = raft;
  }

  get first() {
    return Math.max(1, this.#start);
  }
  get last() {
    return Math.max(0, ...[...this.#raft.nodes.values()].map((node) => node.last));
  }
  /** The terms that are in the picture, ascending. */
  get terms() {
    const terms = new Set();
    for (const node of this.#raft.nodes.values()) {
      for (let index = this.first; index <= node.last; index++) terms.add(node.terms.at(index));
    }
    terms.delete(0);
    return [...terms].sort((a, b) => a - b);
  }

  draw() {
    const width = Math.round(this.element.parentElement?.clientWidth ?? 0);
    if (width === 0) return;
    const names = [...this.#raft.nodes.keys()];
    const layout = width + " " + names.join();
    if (layout !== this.#layout) this.#lay(width, names);
    this.#layout = layout;
    const step = this.#isUpright ? kUpright.step : kCell.step;
    const commit = this.#raft.commit;
    const split = this.staysAtSplit ? this.#split(commit) : Infinity;
    const latest = Math.min(this.last, split + this.#count / 2);
    this.#start = Math.max(0, Math.ceil((latest + 1 - this.#count) / step) * step);
    for (const node of this.#raft.nodes.values()) this.#drawNode(node, commit);
    this.#drawCommit(commit);
    for (const {label, tick} of this.#ticks) {
      const index = this.#start + tick;
      label.textContent = index === 0 ? "" : count(index);
    }
    this.#texts.forEach((text, slot) => (text.textContent = this.#textOf(this.#start + slot)));
    const slot = this.chosen === null ? -1 : this.chosen - this.#start;
    set(this.#frame, {visibility: slot >= 0 && slot < this.#count ? "visible" : "hidden"});
    set(
      this.#frame,
      this.#isUpright
        ? {
            x: kUpright.label - 3,
            y: kAbove + slot * kUpright.pitch - 3,
            width: names.length * kUpright.column - 1,
            height: kUpright.pitch + 3,
          }
        : {
            x: kBefore + slot * kCell.pitch - 2,
            y: kAbove - 4,
            width: kCell.pitch + 1,
            height: (names.length - 1) * kCell.row + kCell.height + 8,
          },
    );
  }

  /** @param {number} width @param {string[]} names */
  #lay(width, names) {
    this.#isUpright = width < kNarrow;
    const fits = Math.floor((width - kBefore - kAfter) / kCell.pitch);
    this.#count = this.#isUpright ? kUpright.rows : Math.min(kCellsMax, fits);
    const height = this.#isUpright
      ? kAbove + kUpright.rows * kUpright.pitch
      : kAbove + (names.length - 1) * kCell.row + kCell.height + 26;
    set(this.element, {
      viewBox: `0 0 ${width} ${height}`,
      width,
      height,
      class: this.#isUpright ? "lanes upright" : "lanes",
    });
    this.#lanes = new Map(names.map((name, row) => [name, this.#lane(name, row)]));
    this.#ticks = [];
    for (let tick = 0; tick < this.#count; tick += this.#isUpright ? kUpright.step : kCell.step) {
      const place = this.#isUpright
        ? {x: kUpright.label - 10, y: kAbove + tick * kUpright.pitch + 13, class: "soft mono right"}
        : {x: kBefore + tick * kCell.pitch, y: height - 4, class: "soft mono"};
      this.#ticks.push({label: svg("text", place), tick});
    }
    const right = kUpright.label + names.length * kUpright.column + 2;
    this.#texts = Array.from({length: this.#isUpright ? this.#count : 0}, (_, slot) =>
      svg("text", {class: "soft", x: right, y: kAbove + slot * kUpright.pitch + 13}),
    );
    const lanes = [...this.#lanes.values()].map((lane) => lane.group);
    this.element.replaceChildren(
      ...lanes,
      ...this.#texts,
      ...this.#ticks.map((tick) => tick.label),
      this.#frame,
      this.#line,
      this.#said,
    );
  }

  /** @param {string} name @param {number} row @returns {Lane} */
  #lane(name, row) {
    const cells = Array.from({length: this.#count}, (_, slot) =>
      svg(
        "rect",
        this.#isUpright
          ? {
              x: kUpright.label + row * kUpright.column,
              y: kAbove + slot * kUpright.pitch,
              width: kUpright.column - 7,
              height: kUpright.pitch - 3,
              rx: 3,
            }
          : {
              x: kBefore + slot * kCell.pitch,
              y: kAbove + row * kCell.row,
              width: kCell.pitch - 3,
              height: kCell.height,
              rx: 2.5,
            },
      ),
    );
    const label = this.#isUpright
      ? {x: kUpright.label + row * kUpright.column + 15, y: 15, class: "middle"}
      : {x: 0, y: kAbove + row * kCell.row + 20};
    const [title, end] = [svg("text", label, name), svg("text", {class: "soft mono"})];
    return {group: svg("g", {"data-node": name}, ...cells, title, end), cells, name: title, end};
  }

  /** @param {RaftNode} node @param {number} commit */
  #drawNode(node, commit) {
    const lane = this.#lanes.get(node.name);
    if (!lane) return;
    const leader = this.#raft.leader;
    lane.cells.forEach((cell, slot) => {
      const index = this.#start + slot;
      const term = node.terms.at(index);
      let state = "applied";
      if (index === 0 || index > node.last) state = "none";
      else if (this.#isDropped(node, index, commit)) state = "dropped";
      else if (index > node.disk) state = "memory";
      else if (index > node.commit) state = "disk";
      else if (index > node.applied) state = "committed";
      set(cell, {class: `cell ${state}` + (term === 0 ? "" : ` tint${term % 4}`)});
    });
    set(lane.name, {
      class: (leader === node ? "leads" : node.away !== null ? "soft" : "") + (this.#isUpright ? " middle" : ""),
    });
    if (this.#isUpright) return;
    const end = Math.min(this.#count, Math.max(0, node.last + 1 - this.#start));
    set(lane.end, {x: kBefore + end * kCell.pitch + 3, y: Number(lane.name.getAttribute("y")) - 1});
    lane.end.textContent =
      node.away !== null ? node.absence : leader === node ? "" : node.disk === 0 ? "unknown" : count(node.disk);
  }

  /**
   * Whether another leader has committed something else in this place.
   * @param {RaftNode} node @param {number} index @param {number} commit
   */
  #isDropped(node, index, commit) {
    const {leader} = this.#raft;
    if (!leader || index <= node.commit || index > Math.min(node.last, commit)) return false;
    return leader.terms.at(index) !== node.terms.at(index);
  }

  /**
   * The first entry that will be dropped; Infinity: there is none.
   * @param {number} commit
   */
  #split(commit) {
    const firsts = [...this.#raft.nodes.values()].map((node) => {
      for (let index = node.commit + 1; index <= Math.min(node.last, node.commit + kCellsMax); index++)
        if (node.away === null && this.#isDropped(node, index, commit)) return index;
      return Infinity;
    });
    return Math.min(...firsts);
  }

  /** @param {number} commit */
  #drawCommit(commit) {
    const slots = Math.min(this.#count, Math.max(0, commit + 1 - this.#start));
    this.#said.textContent = "committed " + count(commit);
    if (this.#isUpright) {
      const y = kAbove + slots * kUpright.pitch - 1.5;
      const right = kUpright.label + this.#lanes.size * kUpright.column;
      set(this.#line, {x1: kUpright.label - 8, x2: this.element.clientWidth, y1: y, y2: y});
      set(this.#said, {x: right + 2, y: 15, "text-anchor": "start"});
      return;
    }
    const x = kBefore + slots * kCell.pitch - 1.5;
    set(this.#line, {x1: x, x2: x, y1: 8, y2: kAbove + (this.#lanes.size - 1) * kCell.row + kCell.height + 8});
    set(this.#said, {x: slots > 10 ? x - 6 : x + 6, y: 14, "text-anchor": slots > 10 ? "end" : "start"});
  }

  /** @param {number} index */
  #textOf(index) {
    const entry = index > 0 && index <= this.last ? this.#raft.entries.get(index) : undefined;
    if (!entry) return "";
    const [first] = entry.events;
    const more = entry.event_count > 1 ? " +" + (entry.event_count - 1) : "";
    if (!first) return entry.command + more + (entry.detail ? " " + entry.detail.split(" ")[0] : "");
    const offset = first.offset === null ? "" : " " + count(first.offset);
    const letters = [...first.topic];
    const room = kUpright.texts - offset.length;
    return inText(letters.length > room ? "…" + letters.slice(1 - room).join("") : first.topic) + offset + more;
  }

  /**
   * The entry at a place of the page, or null.
   * @param {MouseEvent} event
   */
  at(event) {
    const box = this.element.getBoundingClientRect();
    const slot = this.#isUpright
      ? (event.clientY - box.top - kAbove) / kUpright.pitch
      : (event.clientX - box.left - kBefore) / kCell.pitch;
    const index = this.#start + Math.floor(slot);
    return index >= this.first && index <= this.last ? index : null;
  }
}

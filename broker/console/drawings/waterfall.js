// The way of one event through the cluster: what took how long, from the request to the first reader.
import {html, put, svg} from "../draw.js";
import {clock, count, duration} from "../text.js";

/** @typedef {import("../raft.js").RaftEvent} RaftEvent */
/** @typedef {{text: string, from: number, to: number, kind: "node" | "disk" | "late" | "done"}} Bar  microseconds */
/** @typedef {{bars: Bar[], began: number, topic: string, offset: number, index: number, committed: number | null,
 *   delivered: number | null}} Way */
/** @typedef {{step: string, us: number, node?: string}} Step */

const kRow = 19;
const kBar = 11;
const kNarrow = 620;
/** A text is about this wide for each letter. It may go to the left of a bar that ends too far right. */
const kLetter = 6.6;

/**
 * Joins the traces of the node that was asked and of the leader.
 * @param {RaftEvent[]} traces  those of one event
 * @returns {Way | null}
 */
export function wayOf(traces) {
  const lead = traces.find((trace) => trace.index !== null);
  const asked = traces.find((trace) => trace.index === null);
  // Without the leader's part, it is not known what happened in between.
  if (!lead || (lead.from !== null && !asked)) return null;
  /** @type {Bar[]} */
  const bars = [];
  const at = (/** @type {RaftEvent} */ trace, /** @type {string} */ name) =>
    /** @type {Step[]} */ (trace.steps).find((step) => step.step === name)?.us;
  const shift = asked ? shiftOf(asked, lead) : 0;
  const appended = shift + (at(lead, "appended") ?? 0);
  const [committed, applied] = [at(lead, "committed"), at(lead, "applied")].map((us) =>
    us === undefined ? null : shift + us,
  );
  const forwarded = asked && at(asked, "forwarded");
  bars.push({text: `received by ${(asked ?? lead).node}`, from: 0, to: forwarded ?? appended, kind: "node"});
  if (forwarded !== undefined)
    bars.push({text: `forwarded to ${lead.node}`, from: forwarded, to: appended, kind: "node"});
  for (const step of /** @type {Step[]} */ (lead.steps)) {
    if (step.step !== "on-disk") continue;
    const to = shift + step.us;
    bars.push({
      text: `on the disk of ${step.node}`,
      from: appended,
      to,
      kind: committed === null || to <= committed ? "disk" : "late",
    });
  }
  if (committed !== null)
    bars.push({text: "committed and applied", from: committed, to: applied ?? committed, kind: "done"});
  const answered = asked && at(asked, "answered");
  if (answered !== undefined && applied !== null)
    bars.push({text: `answered by ${asked?.node}`, from: applied, to: answered, kind: "node"});
  const readers = [at(lead, "delivered") ?? NaN, asked ? (at(asked, "delivered") ?? NaN) : NaN].map(
    (us, i) => us + (i === 0 ? shift : 0),
  );
  const delivered = readers.filter((us) => !Number.isNaN(us)).sort((a, b) => a - b)[0] ?? null;
  if (delivered !== null && applied !== null)
    bars.push({text: "first reader", from: Math.min(applied, delivered), to: delivered, kind: "done"});
  const {topic, offset} = lead;
  return {bars, began: (asked ?? lead).began, topic, offset, index: lead.index, committed, delivered};
}

/**
 * How long after the node that was asked the leader began, by the first one's clock. The clocks of two nodes differ,
 * but the leader's part lies between the forwarding and the answer.
 * @param {RaftEvent} asked @param {RaftEvent} lead
 */
function shiftOf(asked, lead) {
  const us = (/** @type {RaftEvent} */ trace, /** @type {string} */ name) =>
    /** @type {Step[]} */ (trace.steps).find((step) => step.step === name)?.us ?? 0;
  const [earliest, latest] = [us(asked, "forwarded"), us(asked, "answered") - us(lead, "applied")];
  const shift = lead.began - asked.began;
  return shift >= earliest && shift <= latest ? shift : Math.max(earliest, (earliest + latest) / 2);
}

/**
 * In words.
 * @param {Way} way
 * @param {string} id
 */
export function summary(way, id) {
  const parts = [`${way.topic} ${count(way.offset)}${id === "" ? "" : `, id ${id}`}: `];
  parts.push(way.committed === null ? "not committed" : `stored on a majority after ${duration(way.committed)}`);
  parts.push(
    way.delivered === null ? "; no reader was seen." : `, seen by its first reader after ${duration(way.delivered)}.`,
  );
  return parts.join("");
}

/**
 * Draws it as wide as its place is.
 * @param {HTMLElement} place
 * @param {Way} way
 * @param {string} entry  what else is known of the log entry
 */
export function draw(place, way, entry) {
  const width = Math.round(place.clientWidth);
  const isNarrow = width < kNarrow;
  const left = isNarrow ? 0 : 165;
  const end = Math.max(...way.bars.map((bar) => bar.to), 1);
  const step = tickOf(end / (isNarrow ? 3 : 5));
  const right = Math.ceil(end / step) * step;
  const room = width - left - (isNarrow ? 20 : 55);
  const x = (/** @type {number} */ us) => left + (us / right) * room;
  const rowHeight = isNarrow ? 32 : kRow;
  const bottom = 8 + way.bars.length * rowHeight;
  const parts = [];
  for (let us = 0; us <= right + step / 2; us += step) {
    parts.push(svg("line", {class: "grid", x1: x(us), x2: x(us), y1: 4, y2: bottom}));
    const anchor = isNarrow && us === 0 ? "start" : "middle";
    parts.push(svg("text", {class: "soft mono", x: x(us), y: bottom + 16, "text-anchor": anchor}, tickText(us, step)));
  }
  way.bars.forEach((bar, row) => {
    const y = 8 + row * rowHeight + (isNarrow ? 16 : 0);
    const wide = Math.max(3, x(bar.to) - x(bar.from));
    parts.push(svg("rect", {class: "bar " + bar.kind, x: x(bar.from), y, width: wide, height: kBar, rx: 3}));
    const fits = x(bar.from) + wide + 8 + bar.text.length * kLetter < width;
    const label = isNarrow
      ? {x: 0, y: y - 5}
      : fits
        ? {x: x(bar.from) + wide + 8, y: y + 10}
        : {x: x(bar.from) - 8, y: y + 10, "text-anchor": "end"};
    parts.push(svg("text", {class: "soft", ...label}, isNarrow ? `${bar.text} · ${duration(bar.to)}` : bar.text));
  });
  const facts = [`asked ${clock(way.began)}`, entry];
  if (!isNarrow)
    facts.forEach((fact, row) => parts.push(svg("text", {class: row > 0 ? "soft" : "", x: 0, y: 18 + row * 19}, fact)));
  const label = way.bars.map((bar) => `${bar.text}: ${duration(bar.from)} to ${duration(bar.to)}`).join("; ");
  put(
    place,
    isNarrow && html("p", {class: "note"}, facts.join(" · ")),
    svg(
      "svg",
      {
        class: "waterfall",
        role: "img",
        "aria-label": label,
        viewBox: `0 0 ${width} ${bottom + 22}`,
        width,
        height: bottom + 22,
      },
      ...parts,
    ),
  );
}

/**
 * 1, 2 or 5 with zeros, not below this.
 * @param {number} least
 */
function tickOf(least) {
  const power = 10 ** Math.floor(Math.log10(Math.max(least, 1)));
  return power * /** @type {number} */ ([1, 2, 5, 10].find((digit) => digit * power >= least));
}
/** @param {number} us @param {number} step */
const tickText = (us, step) => (us / 1000).toFixed(step >= 1000 ? 0 : step >= 100 ? 1 : 2) + " ms";

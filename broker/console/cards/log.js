// The card that shows the log of each node. An entry opens when it is pointed at, or chosen with the arrow keys.
import {card, drawnLater, html, put, say, set} from "../draw.js";
import {Lanes} from "../drawings/lanes.js";
import {clock, count, inText, offsetOf, size} from "../text.js";
import {Refusal} from "../weir.js";

/** @typedef {import("../weir.js").Weir} Weir */

/** What the latest entries are is asked so often, and only while there are new ones. */
const kAskEveryMs = 1000;
/** If there are more, the picture has moved on before anybody could read them. The nodes are spared the work. */
const kReadableMax = 60;
const kNote =
  "One cell an entry, tinted by term. Beyond the line nothing is served to anybody yet. Point at a cell to open it.";

export class LogCard {
  #weir;
  #lanes;
  #open = html("p", {class: "mono open"});
  #legend = html("p", {class: "legend"});
  #place = html("div", {class: "log", role: "slider", tabindex: 0, "aria-label": "Log entry", "aria-valuenow": 0});
  #pause = html("button", {type: "button", class: "plain small", "aria-pressed": "false"}, "Pause");
  #isPaused = false;
  /** A token may allow the page but not the log. */
  #mayAsk = true;
  #askedAt = 0;
  /**
   * Up to where entries were committed a second ago.
   * @type {number | null}
   */
  #before = null;
  #stops;

  /** @param {Weir} weir */
  constructor(weir) {
    this.#weir = weir;
    this.#lanes = new Lanes(weir.raft);
    this.#place.append(this.#lanes.element);
    this.element = card(
      "The log on every node",
      kNote,
      this.#place,
      html("div", {class: "under"}, this.#legend, this.#pause),
      this.#open,
    );
    this.#listen();
    const resized = new ResizeObserver(this.#draw);
    resized.observe(this.#place);
    const again = setInterval(() => this.#askAgain(), kAskEveryMs);
    this.#stops = [
      weir.listen(this.#draw),
      weir.raft.listen(this.#draw),
      () => resized.disconnect(),
      () => clearInterval(again),
    ];
    this.#ask(`limit=${kReadableMax}`, "tail");
  }

  stop() {
    this.#stops.forEach((stop) => stop());
  }

  #draw = drawnLater(() => {
    if (this.#isPaused) return;
    this.#lanes.draw();
    const terms = this.#lanes.terms
      .slice(-4)
      .map((term) => html("span", {class: `tint${term % 4}`}, `term ${count(term)}`));
    const states = ["in memory", "on disk", "committed"];
    // The states are shown in the tint of the newest cells, which are the ones that pass through them.
    const tint = `tint${(this.#lanes.terms.at(-1) ?? 0) % 4}`;
    const swatches = states.map((state) => html("span", {class: `${state.split(" ").at(-1)} ${tint}`}, state));
    put(this.#legend, ...terms, ...swatches);
    this.#showEntry();
  });

  #showEntry() {
    const index = this.#lanes.chosen ?? this.#weir.raft.commit;
    const text = this.#describe(index);
    say(this.#open, text);
    const last = Math.max(this.#lanes.last, this.#lanes.first);
    set(this.#place, {
      "aria-valuemin": this.#lanes.first,
      "aria-valuemax": last,
      "aria-valuenow": index,
      "aria-valuetext": text,
    });
  }

  /**
   * What is known of an entry, on one line.
   * @param {number} index
   */
  #describe(index) {
    const {raft} = this.#weir;
    if (index === 0) return "no entries yet";
    const on = [...raft.nodes.values()].filter((node) => node.disk >= index).map((node) => node.name);
    const where = on.length === 0 ? "on no disk yet" : "on " + on.join(" ");
    const entry = raft.entries.get(index);
    if (!entry) return [count(index), where].join("   ");
    const {topic, offset, id} = entry.events[0] ?? {topic: "", offset: null, id: null};
    const event = topic === "" || offset === null ? inText(topic) : `${inText(topic)} ${offsetOf(entry.events[0])}`;
    const more = entry.event_count > 1 ? `and ${count(entry.event_count - 1)} more` : "";
    const time = entry.time && clock(entry.time);
    const facts = [
      count(index),
      `term ${count(entry.term)}`,
      entry.command,
      entry.detail,
      event,
      id && `id ${id}`,
      more,
      size(entry.bytes),
      time,
      where,
    ];
    return facts.filter(Boolean).join("   ");
  }

  // --- what the entries are

  #askAgain() {
    const {commit} = this.#weir.raft;
    const fresh = Math.abs(commit - (this.#before ?? commit));
    this.#before = commit;
    if (document.hidden || this.#isPaused || this.#weir.access !== "open" || !this.#mayAsk) return;
    const isBlur = fresh > kReadableMax;
    // The watch tells the terms of new entries.
    if (commit === this.#askedAt || (isBlur && this.#weir.unwatched === "")) return;
    this.#askedAt = commit;
    this.#ask(`limit=${isBlur ? 1 : kReadableMax}`, "tail");
  }
  /** @param {string} query @param {"tail" | "part"} what */
  async #ask(query, what) {
    try {
      this.#weir.raft.takeLog(await this.#weir.get("/v1/raft/log?" + query), what);
      this.#draw();
    } catch (error) {
      if (error instanceof Refusal && error.status === 403) this.#mayAsk = false;
    }
  }

  // --- pointing at an entry

  /** @param {number | null} index */
  #choose(index) {
    this.#lanes.chosen = index;
    this.#lanes.draw();
    this.#showEntry();
    if (index !== null && !this.#weir.raft.entries.has(index)) this.#ask(`from=${index}&limit=1`, "part");
  }

  #listen() {
    const place = this.#place;
    place.addEventListener("pointermove", (event) => this.#choose(this.#lanes.at(event)));
    place.addEventListener("pointerdown", (event) => this.#choose(this.#lanes.at(event)));
    place.addEventListener("pointerleave", (event) => event.pointerType === "mouse" && this.#choose(null));
    place.addEventListener("keydown", (event) => {
      const {first, last, chosen} = this.#lanes;
      const now = chosen ?? this.#weir.raft.commit;
      const steps = {
        ArrowLeft: now - 1,
        ArrowUp: now - 1,
        ArrowRight: now + 1,
        ArrowDown: now + 1,
        Home: first,
        End: last,
        Escape: null,
      };
      if (!(event.key in steps)) return;
      event.preventDefault();
      const next = steps[/** @type {keyof typeof steps} */ (event.key)];
      this.#choose(next === null ? null : Math.min(Math.max(next, first), last));
    });
    this.#pause.addEventListener("click", () => {
      this.#isPaused = !this.#isPaused;
      set(this.#pause, {"aria-pressed": String(this.#isPaused)});
      this.#draw();
    });
  }
}

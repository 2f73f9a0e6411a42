// The card that follows one event through the cluster: one that was published here, or else a sample of all.
import {card, drawnLater, html, say} from "../draw.js";
import * as waterfall from "../drawings/waterfall.js";
import {publishForm} from "../publish.js";
import {count} from "../text.js";

/** @typedef {import("../weir.js").Weir} Weir */
/** @typedef {import("../raft.js").Entry} Entry */

/** How long a sampled event stays in the picture, so that it can be read. */
const kSampleMs = 4000;

export class WayCard {
  #weir;
  #note = html("p", {class: "note"}, "Publish an event, and see its way through the cluster.");
  #place = html("div", {class: "way"});
  /**
   * The event that this page has published. It stays until the next one.
   * @type {{topic: string, offset: number} | null}
   */
  #own = null;
  #shownAt = -kSampleMs;
  /** @type {waterfall.Way | null} */
  #way = null;
  /**
   * Its log entry.
   * @type {Entry | undefined}
   */
  #entry;
  #stops;

  /** @param {Weir} weir */
  constructor(weir) {
    this.#weir = weir;
    const form = publishForm(weir, {
      onstored: (stored) => {
        if (stored.duplicate) return;
        this.#own = stored;
        // The traces may have come before the answer.
        this.#look(stored);
      },
    });
    this.element = card("Follow one event", null, this.#note, this.#place, form.element);
    this.element.classList.add("wide");
    const resized = new ResizeObserver(this.#draw);
    resized.observe(this.#place);
    this.#stops = [
      () => resized.disconnect(),
      weir.raft.listen((event) => {
        if (event.event !== "trace") return;
        const isOwn = event.topic === this.#own?.topic && event.offset === this.#own?.offset;
        const isTimeUp = this.#own === null && performance.now() - this.#shownAt >= kSampleMs;
        if (isOwn || isTimeUp) this.#look({topic: event.topic, offset: event.offset});
      }),
    ];
  }

  stop() {
    this.#stops.forEach((stop) => stop());
  }

  /**
   * Shows the way of this event once all of it is known.
   * @param {{topic: string, offset: number}} event
   */
  async #look({topic, offset}) {
    const {raft} = this.#weir;
    const way = waterfall.wayOf(raft.traces.filter((trace) => trace.topic === topic && trace.offset === offset));
    if (!way) return;
    [this.#way, this.#entry, this.#shownAt] = [way, raft.entries.get(way.index), performance.now()];
    this.#draw();
    if (this.#entry) return;
    const log = await this.#weir.get(`/v1/raft/log?from=${way.index}&limit=1`).catch(() => null);
    if (log && this.#way === way) this.#entry = log.entries.find((/** @type {Entry} */ one) => one.index === way.index);
    this.#draw();
  }

  #draw = drawnLater(() => {
    const [way, entry] = [this.#way, this.#entry];
    if (!way) return;
    const event = entry?.events.find((one) => one.topic === way.topic && one.offset === way.offset);
    say(this.#note, waterfall.summary(way, event?.id ?? ""));
    const term = entry ? ` of term ${count(entry.term)}` : "";
    const others = entry && entry.event_count > 1 ? `, with ${count(entry.event_count - 1)} more` : "";
    waterfall.draw(this.#place, way, `entry ${count(way.index)}${term}${others}`);
  });
}

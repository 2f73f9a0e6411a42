// The topics level by level, the events of one of them or of a branch, and a form that publishes.
import {address, decoded} from "../address.js";
import {LevelCard} from "../cards/level.js";
import {card, html, say} from "../draw.js";
import {publishForm} from "../publish.js";
import {Tail} from "../tail.js";
import {clock, count, isPattern, things} from "../text.js";

export const title = "Topics";
export const followsAddress = true;

/** @typedef {import("../weir.js").Weir} Weir */
/**
 * @typedef {{topic: string, first_offset: number, next_offset: number, events: number, last_time: string | null,
 *   bytes: number, in_force: {retention: {age: string, bytes: string, count: string | number}, dedup: string,
 *   compact?: boolean, partitions?: number, expire?: string}, closed?: boolean, delayed?: number}} Topic
 */

const kEveryMs = 2000;
/** For this, a node goes through much more than is shown. */
const kDuplicatesEveryMs = 10_000;

/**
 * @param {HTMLElement} root
 * @param {Weir} weir
 * @returns {() => void}
 */
export function start(root, weir) {
  const name = html("h2");
  const facts = html("p", {class: "note"});
  const duplicates = html("span");
  const countDuplicates = async () => say(duplicates, await describeDuplicates(weir));
  const level = new LevelCard(weir, duplicates);
  const tail = new Tail(weir);
  const events = html("section", {"aria-label": "Events"}, name, facts, tail.element);
  const writable = weir.rights?.patterns("pub") ?? [];
  const form = publishForm(weir, {
    onstored: () => {
      tail.reveal();
      countDuplicates();
    },
  });

  let chosen = "";
  async function showFacts() {
    const pattern = chosen;
    const text = await describeChosen(weir, pattern);
    if (pattern === chosen) say(facts, text);
  }
  function open() {
    const pattern = decoded(address().name) || "**";
    tail.open(pattern);
    level.choose(pattern);
    if (pattern === chosen) return;
    // On a phone, the events are below the topics.
    if (!isPattern(pattern) && events.offsetTop > level.element.offsetTop) events.scrollIntoView();
    chosen = pattern;
    say(name, pattern === "**" ? "All events" : pattern);
    if (!isPattern(pattern) && weir.rights?.within("pub", pattern).length) form.fields.topic.value = pattern;
    showFacts();
  }
  const onhash = () => ["topics", ""].includes(address().view) && open();
  addEventListener("hashchange", onhash);
  const timers = [
    setInterval(() => !document.hidden && showFacts(), kEveryMs),
    setInterval(() => !document.hidden && countDuplicates(), kDuplicatesEveryMs),
  ];

  root.append(level.element, events);
  if (writable.length > 0) {
    const note = "An id makes a repeat safe: send the same event again, and see that it is known.";
    root.appendChild(card("Publish", note, form.element)).classList.add("wide");
  }
  open();
  countDuplicates();
  return () => {
    removeEventListener("hashchange", onhash);
    timers.forEach((timer) => clearInterval(timer));
    tail.stop();
    level.stop();
  };
}

/** @param {Topic} topic */
function describe(topic) {
  const {retention, dedup, compact, partitions, expire} = topic.in_force;
  const limits = [retention.age, retention.bytes, retention.count].filter((limit) => limit !== "off");
  const ids =
    dedup === "retained"
      ? "Ids are remembered as long as their events, and at least five minutes"
      : dedup === "off"
        ? "Ids are ignored"
        : dedup === "forever"
          ? "Ids are remembered for ever"
          : `Ids are remembered for ${dedup}`;
  const which = compact ? "Compacted: the latest event of each key is" : "Events are";
  const kept = `${which} kept ${limits.length === 0 ? "for ever" : "up to " + limits.join(", ")}`;
  const [first, last] = [topic.first_offset, topic.next_offset - 1].map(count);
  const within = partitions ? ` in ${things(partitions, "partition")}` : "";
  const held = partitions ? (compact ? "At most " : "") + things(topic.events, "event") + within : `Offsets ${first} to ${last}`;
  const range = topic.events === 0 ? `Empty${within}.` : `${held}, the last at ${clock(topic.last_time)}.`;
  const closed = topic.closed ? " Closed: it takes no new events." : "";
  const delayed = topic.delayed ? ` Scheduled for later: ${things(topic.delayed, "event")}.` : "";
  const expiry = expire && expire !== "off" ? ` The whole topic expires after ${expire} without an event.` : "";
  return `${range}${closed}${delayed} ${kept}. ${ids}.${expiry}`;
}

/**
 * Empty unless the token may see the metrics.
 * @param {Weir} weir
 */
async function describeDuplicates(weir) {
  const duplicates = (await weir.metrics())("weir_events_duplicate_total");
  return Number.isNaN(duplicates) ? "" : `${things(duplicates, "duplicate")} seen since this node started.`;
}

/** @param {Weir} weir @param {string} pattern */
async function describeChosen(weir, pattern) {
  if (isPattern(pattern)) return "All topics that match, in one order.";
  if (!weir.rights?.sees(pattern)) return "";
  const listing = await weir.get("/v1/topics?limit=1&prefix=" + encodeURIComponent(pattern)).catch(() => null);
  if (!listing) return "";
  return listing.topics[0]?.topic === pattern ? describe(listing.topics[0]) : "This topic does not exist yet.";
}

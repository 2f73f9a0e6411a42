// The two ways to give a group events again: seek, and replay of its dead letters. Both ask first.
import {ask, card, html, say} from "../draw.js";
import {count, fromClock, isPattern, offsetIn, offsetOf, things} from "../text.js";
import {failure} from "../weir.js";

/** @typedef {import("../weir.js").Weir} Weir */
/** @typedef {import("../progress.js").Group} Group */

/** @param {string} name */
const groupPath = (name) => "/v1/groups/" + encodeURIComponent(name);

/** @param {string} name @param {string} placeholder */
const input = (name, placeholder) => html("input", {name, placeholder, spellcheck: "false", autocomplete: "off"});

/**
 * A form that runs one action at a time, and shows the text that it returns or its error.
 * @param {string} verb
 * @param {(report: (text: string) => void) => Promise<string>} act
 * @param {HTMLElement[]} fields
 */
function actionForm(verb, act, ...fields) {
  const said = html("p", {class: "answer", role: "status"});
  const submit = async (/** @type {Event} */ event) => {
    event.preventDefault();
    said.classList.remove("bad");
    say(said, "");
    try {
      say(said, await act((text) => say(said, text)));
    } catch (error) {
      said.classList.add("bad");
      say(said, failure(verb, error));
    }
  };
  const form = html("form", {class: "stacked", onsubmit: submit}, ...fields, html("button", {}, verb + "…"));
  return html("div", {class: verb.toLowerCase() + "-form"}, form, said);
}

/** @param {Weir} weir @param {string} name  of the group */
export function seekCard(weir, name) {
  const to = input("to", "earliest, latest, 1h, time, cursor, offset");
  to.required = true;
  const topic = input("topic", "orders/new");
  const topicField = html("label", {hidden: true}, "Topic, for an offset", topic);

  async function seek() {
    const wanted = to.value.trim();
    const at = offsetIn(wanted);
    const named = (at && !topicField.hidden && topic.value.trim()) || undefined;
    const place = at ? `offset ${offsetOf(at)}${named ? ` of ${named}` : ""}` : wanted;
    const effect =
      "All leases are cancelled. Events before that point are skipped, even if they are unfinished. " +
      "Events after it are delivered, even if they were finished.";
    if (!(await ask(`Move ${name} to ${place}?`, effect, `Move ${name}`))) return "";
    const change = at ? {...at, topic: named} : {cursor: fromClock(wanted)};
    return `Moved to the cursor ${(await weir.send("PUT", groupPath(name), change)).cursor}.`;
  }

  /** @param {Group} group */
  function draw({patterns}) {
    const isOneTopic = patterns.length === 1 && !isPattern(patterns[0]);
    // Naming a topic needs the right to read it.
    topicField.hidden = isOneTopic || !patterns.some((pattern) => weir.rights?.within("sub", pattern).length);
  }
  const form = actionForm("Seek", seek, html("label", {}, "Continue at", to), topicField);
  return {element: card("Seek", "Rewinds the whole group, or skips ahead.", form), draw};
}

/** @param {Weir} weir @param {string} name  of the group */
export function replayCard(weir, name) {
  const filters = [input("topic", "any topic or pattern"), input("key", "any key"), input("reason", "any reason")];

  /** @param {(text: string) => void} report */
  async function replay(report) {
    const filter = Object.fromEntries(filters.filter((one) => one.value !== "").map((one) => [one.name, one.value]));
    let found = {matched: 0, replayed: 0, duplicates: 0, until: 0};
    for await (found of replayPages(weir, name, {...filter, dry_run: true})) {
      if (!form.isConnected) return "";
      report(`Counting: ${count(found.matched)}…`);
    }
    if (found.matched === 0) return "No dead letter matches.";
    const fresh = found.matched - found.duplicates;
    if (fresh === 0) return "All dead letters that match were replayed before.";
    report("");
    const effect = `Only the workers of ${name} get these events again.`;
    if (!(await ask(`Replay ${things(fresh, "dead letter")}?`, effect, "Replay"))) return "";
    // `until` leaves out what has died since it was counted.
    for await (found of replayPages(weir, name, {...filter, until: found.until})) {
      report(`Replaying: ${count(found.replayed)}…`);
    }
    const skipped = found.duplicates > 0 ? ` Skipped ${count(found.duplicates)}, replayed before.` : "";
    return `Replayed ${things(found.replayed, "event")}.${skipped}`;
  }

  const note = html("p", {class: "note"});
  const labels = ["Original topic", "Key", "Reason contains"].map((text, i) => html("label", {}, text, filters[i]));
  const form = actionForm("Replay", replay, ...labels);

  /** @param {Group} group */
  function draw({dead_letter}) {
    form.hidden = !dead_letter;
    const none = `The group has no dead-letter topic: weir group set ${name} --max-deliveries 5 --dead-letter TOPIC`;
    say(note, dead_letter ? `Gives the group its dead letters in ${dead_letter} again, each once.` : none);
  }
  return {element: card("Replay", null, note, form), draw};
}

/**
 * Goes through the dead-letter topic page by page, and yields the totals so far.
 * @param {Weir} weir
 * @param {string} name
 * @param {{[name: string]: string | number | boolean}} parameters
 */
async function* replayPages(weir, name, parameters) {
  let [matched, replayed, duplicates] = [0, 0, 0];
  for (let range = {}; ; ) {
    const query = Object.entries({...parameters, ...range}).map((pair) => pair.map(encodeURIComponent).join("="));
    const page = await weir.send("POST", `${groupPath(name)}/replay?${query.join("&")}`);
    matched += page.matched;
    replayed += page.replayed;
    duplicates += page.duplicates;
    yield {matched, replayed, duplicates, until: page.until};
    if (page.next === null) return;
    range = {from: page.next, until: page.until};
  }
}

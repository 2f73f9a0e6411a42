// Breaks a real cluster, and shows what consensus makes of it. Only `weir dev --playground` has this view: a process
// between its nodes stops them, cuts their links, and counts what a publisher and a subscriber find. All that is shown
// comes from there, so the view goes on when the node that serves the page is the one that is stopped.
import {faults} from "../cards/faults.js";
import {guide} from "../cards/guide.js";
import {reign} from "../cards/leader.js";
import {card, drawnLater, html, say} from "../draw.js";
import {Lanes} from "../drawings/lanes.js";
import {Ring} from "../drawings/ring.js";
import {Playground} from "../playground.js";
import {count} from "../text.js";

export const title = "Playground";

const kLogEveryMs = 1000;

/**
 * @param {HTMLElement} root
 * @param {import("../weir.js").Weir} weir
 * @returns {() => void}
 */
export function start(root, weir) {
  const playground = new Playground(weir);
  const left = [cluster(playground, weir.raft.history), faults(playground)];
  const right = [log(playground), guide(playground)];
  for (const column of [left, right])
    root.append(html("div", {class: "column"}, ...column.map((part) => part.element)));
  return () => {
    [...left, ...right].forEach((part) => part.stop());
    playground.stop();
  };
}

/**
 * The ring, the checker and the way back, always in sight.
 * @param {Playground} playground
 * @param {import("../history.js").History} history  of all that the nodes have kept
 */
function cluster(playground, history) {
  const ring = new Ring(playground.raft);
  const since = html("p", {class: "since soft"});
  // A number that changes all the time must not be read out each time.
  const checked = html("output", {"aria-live": "off"});
  const trouble = html("p", {class: "bad", role: "status"});
  const onclick = () => playground.order({do: "mend"}).catch(() => {});
  const mend = html("button", {type: "button", class: "plain mend", onclick}, "Mend everything");
  const draw = drawnLater(() => {
    ring.draw();
    say(since, reign(playground.raft, history));
    const {acknowledged, lost, doubled} = playground.state.checker;
    checked.className = lost + doubled === 0 ? "good" : "bad";
    say(checked, `${count(acknowledged)} acknowledged · ${count(lost)} lost · ${count(doubled)} doubled`);
    mend.disabled = playground.isWhole;
    say(trouble, playground.trouble);
  });
  const stop = playground.listen((event) => {
    if (event) ring.happened(event);
    draw();
  });
  draw();
  const note = "A publisher and a subscriber go on all the time, and count what they miss.";
  return {element: card("A real cluster", note, ring.element, since, checked, mend, trouble), stop};
}

/**
 * The logs of all nodes, where an entry that never commits can be seen.
 * @param {Playground} playground
 */
function log(playground) {
  const lanes = new Lanes(playground.raft);
  lanes.staysAtSplit = true;
  const place = html("div", {}, lanes.element);
  const draw = drawnLater(() => playground.names.length > 0 && lanes.draw());
  // Events tell the terms of new entries, and this those of earlier ones.
  const ask = async () => {
    const leader = playground.raft.leader;
    if (!leader || document.hidden) return;
    const unknown = {status: 0, answer: null};
    const {status, answer} = await playground.order({do: "log", node: leader.name}).catch(() => unknown);
    if (status === 200) playground.raft.takeLog(answer, "tail");
    draw();
  };
  const again = setInterval(ask, kLogEveryMs);
  const resized = new ResizeObserver(draw);
  resized.observe(place);
  const stops = [playground.listen(draw), () => resized.disconnect(), () => clearInterval(again)];
  const note =
    "One cell an entry, tinted by term. Beyond the line nothing is committed. " +
    "A dashed cell will be dropped: another leader has replaced it.";
  return {element: card("The log on every node", note, place), stop: () => stops.forEach((stop) => stop())};
}

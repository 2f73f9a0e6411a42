// The pictures with which Raft is explained, on the real nodes of a playground: each step does something to them, and
// shows what they tell of it.
import {html, put} from "./draw.js";
import {words} from "./history.js";
import {kSkewMs} from "./playground.js";
import {clock, count, duration, list} from "./text.js";

/** @typedef {import("./playground.js").Playground} Playground */
/** @typedef {import("./playground.js").Order} Order */
/** @typedef {import("./raft.js").RaftEvent} RaftEvent */
/** @typedef {import("./raft.js").RaftNode} RaftNode */

/** Followers wait 150 to 300 ms. With this delay, none hears of another's candidacy before its own begins. */
const kSplitMs = 160;
const kTriesMax = 5;
const kPatienceMs = 10_000;
const kTopic = "playground/steps";
const kTooFew = "this takes three nodes, as in weir dev --playground --nodes 3";

/** One showing of a step: what is done to the cluster, and what the nodes tell of it. */
export class Showing {
  /** @type {RaftEvent[]} */
  events = [];
  #began = Date.now() * 1000;
  /** @type {{time: number, node: string, text: string}[]} */
  #told = [];
  #body = html("tbody");

  /** @param {Playground} playground @param {HTMLElement} place @param {string[]} kinds  events that are shown */
  constructor(playground, place, kinds) {
    this.playground = playground;
    this.place = place;
    put(place, html("table", {}, this.#body));
    this.stop = playground.listen((event) => {
      if (!event || event.time < this.#began) return;
      this.events.push(event);
      const isPreVote = event.event === "vote" && event.ballot !== "vote";
      if (kinds.includes(event.event) && !isPreVote) this.tell(event.node, words(event), event.time);
    });
  }

  /** @param {string} node @param {string} text @param {number} [time]  microseconds */
  tell(node, text, time = Date.now() * 1000) {
    this.#told.push({time, node, text});
    this.#told.sort((a, b) => a.time - b.time);
    const first = this.#told[0].time;
    put(
      this.#body,
      ...this.#told.map((one) =>
        html(
          "tr",
          {},
          html("td", {class: "soft"}, one.time === first ? "0 ms" : "+" + duration(one.time - first)),
          html("td", {}, one.node),
          html("td", {}, one.text),
        ),
      ),
    );
  }
  /** @param {string} node @param {string} why  what was told before is of no interest */
  again(node, why) {
    this.#told = [];
    this.tell(node, why + ". Once more");
  }
  conclude(/** @type {string} */ text, kind = "good") {
    this.place.append(html("p", {class: kind, role: "status"}, text));
  }
  act(/** @type {Order} */ order, /** @type {string} */ node, /** @type {string} */ text) {
    this.tell(node, text);
    return this.playground.order(order);
  }
  // Waits until it is there.
  /** @template T @param {string} what @param {() => T | null | undefined | false} find @returns {Promise<T>} */
  until(what, find) {
    return new Promise((done, fail) => {
      const look = () => {
        const found = find();
        if (!found) return;
        end();
        done(found);
      };
      const end = this.playground.listen(look);
      setTimeout(() => {
        end();
        fail(new Error(`${what}: not within ${kPatienceMs / 1000} s`));
      }, kPatienceMs);
      look();
    });
  }

  // Waits until all nodes run and follow one leader, and begins to count from there.
  /** @returns {Promise<RaftNode>} */
  async ready() {
    const {playground} = this;
    if (!playground.isWhole) await playground.order({do: "mend"});
    const leader = await this.until("a leader that all follow", () => {
      const {leader: first, nodes} = playground.raft;
      return (
        playground.isWhole &&
        first &&
        [...nodes.values()].every((node) => node.leader === first.name && node.term === first.term) &&
        first
      );
    });
    this.#began = Date.now() * 1000;
    return leader;
  }
  // The election that a node wins after this term.
  elected(/** @type {number} */ term) {
    return this.until("a new leader", () =>
      this.events.find((event) => event.event === "election" && event.won && event.term > term),
    );
  }
}

export async function election(/** @type {Showing} */ show) {
  const old = await show.ready();
  const {name, term} = old;
  await show.act({do: "stop", node: name}, name, "is stopped. It led term " + count(term));
  const won = await show.elected(term);
  await show.act({do: "start", node: name}, name, "is started again");
  await show.until(`${name} follows`, () => old.away === null && old.role === "follower" && old.leader === won.node);
  show.conclude(
    `${won.node} leads term ${count(won.term)} after ${duration(won.leaderless_us)} without a leader. ${name} follows.`,
  );
}

export async function splitVote(/** @type {Showing} */ show) {
  for (let tries = 1; tries <= kTriesMax; tries++) {
    const {name, term} = await show.ready();
    const others = show.playground.names.filter((other) => other !== name);
    if (others.length < 2) throw new Error(kTooFew);
    await show.act({do: "delay", among: others, ms: kSplitMs}, list(others), `hear each other ${kSplitMs} ms late`);
    await show.act({do: "stop", node: name}, name, "is stopped. It led term " + count(term));
    const refusal = await show.until("a vote", () =>
      show.events.find(
        (event) =>
          (event.term > term &&
            event.event === "vote" &&
            event.ballot === "vote" &&
            !event.granted &&
            event.node !== event.candidate) ||
          (event.event === "election" && event.won && event.term > term),
      ),
    );
    await show.act({do: "heal", among: others}, list(others), "hear each other at once again");
    const won = await show.elected(term);
    await show.act({do: "start", node: name}, name, "is started again");
    const split = refusal.term;
    const stood = new Set(
      show.events
        .filter((event) => event.event === "role" && event.role === "candidate" && event.term === split)
        .map((event) => event.node),
    );
    if (stood.size > 1 && won.term > split) {
      return show.conclude(
        `In term ${count(split)}, ${list([...stood])} each voted for themselves, and nobody won. ` +
          `${won.node} won term ${count(won.term)}.`,
      );
    }
    show.again(won.node, "was faster than the others");
  }
  show.conclude("The vote was never split. Random timers do their work well: try again.", "bad");
}

/** @type {{[step: string]: string}} */
const kTraced = {
  received: "has the request",
  appended: "puts it into its log",
  "on-disk": "has it on disk",
  committed: "knows that a majority has it: it is committed",
  applied: "applies it, and the publisher gets the answer",
  delivered: "gives it to the first reader",
};

export async function replication(/** @type {Showing} */ show) {
  const leader = await show.ready();
  const others = show.playground.names.filter((name) => name !== leader.name);
  let last = 0;
  for (const data of ["sally", "bob"]) {
    const id = data + "-" + Date.now();
    const {status, answer} = await show.playground.order({do: "publish", node: leader.name, topic: kTopic, id, data});
    if (status !== 201) throw new Error(answer.detail);
    const trace = await show.until("its trace", () =>
      show.events.find((event) => event.event === "trace" && event.topic === kTopic && event.offset === answer.offset),
    );
    for (const step of trace.steps)
      show.tell(step.node ?? trace.node, `${kTraced[step.step] ?? step.step} (${data})`, trace.began + step.us);
    for (const name of others) {
      const told = await show.until(`${name} is told`, () =>
        show.events.find((event) => event.event === "commit" && event.node === name && event.index >= trace.index),
      );
      show.tell(name, `hears that it is committed (${data})`, told.time);
    }
    last = trace.index;
  }
  show.conclude(`Both are in every log, the second as entry ${count(last)}.`);
}

// The entry that a leader without a majority has taken.
/** @typedef {{name: string, index: number, term: number, id: string}} Doomed */

/** @param {Showing} show @returns {Promise<Doomed>} */
export async function cutOff(show, tries = kTriesMax) {
  const {name, term} = await show.ready();
  const {names} = show.playground;
  if (names.length < 3) throw new Error(kTooFew);
  const others = names.filter((other) => other !== name);
  // With five nodes, one follower is cut off with its leader, and takes the entry too.
  const minority = [name, ...others.slice(0, Math.floor((names.length - 1) / 2) - 1)];
  const cut = show.act({do: "cut", around: minority}, list(minority), "cannot reach the majority any more");
  const id = "doomed-" + Date.now();
  // It leads for a moment only, so nothing waits for the first answer.
  const published = show.act(
    {do: "publish", node: name, topic: kTopic, id, data: "never"},
    name,
    "is asked to store an event, and still believes that it leads",
  );
  await cut;
  const won = await show.elected(term);
  const {status, answer} = await published;
  const {answer: shown} = await show.playground.order({do: "log", node: name});
  const entry = shown.entries.find((/** @type {any} */ one) =>
    one.events.some((/** @type {any} */ event) => event.id === id),
  );
  if (!entry || status === 201) {
    if (tries === 1) throw new Error(`${name} is always too fast or too slow`);
    const what = status === 201 ? "stored it before the links were cut" : "had given up before it took the event";
    show.again(name, what);
    return cutOff(show, tries - 1);
  }
  show.tell(
    name,
    `has it as entry ${count(entry.index)} of term ${count(entry.term)}, ` +
      `and its commit index stays ${count(shown.commit_index)}`,
  );
  show.tell(name, `answers the publisher: ${answer.title ?? answer.detail}`);
  const places = minority.filter((one) => show.playground.raft.node(one).disk >= entry.index);
  show.conclude(
    `Entry ${count(entry.index)} is only on ${list(places)}, and never commits. ${won.node} leads the others ` +
      `in term ${count(won.term)}, and they go on.`,
  );
  return {name, index: entry.index, term: entry.term, id};
}

/** @param {Showing} show @param {Doomed} doomed */
export async function healing(show, {name, index, term, id}) {
  await show.act({do: "heal"}, "", "All links work again");
  const dropped = await show.until(`${name} drops its entry`, () =>
    show.events.find((event) => event.event === "truncated" && event.node === name && event.from <= index),
  );
  await show.until("the entry that took its place", () => show.playground.raft.node(name).commit >= index);
  const entry = (await show.playground.order({do: "log", node: name, from: index})).answer.entries[0];
  if (entry.term === term || entry.events.some((/** @type {any} */ event) => event.id === id))
    throw new Error(`entry ${index} of ${name} is still the old one`);
  show.conclude(
    `${name} has dropped its entries from ${count(dropped.from)} on. Its entry ${count(index)} is now one ` +
      `of term ${count(entry.term)}, as everywhere. ` +
      "Nobody was told that the dropped event was stored, so nothing is lost.",
  );
}

export async function wrongClock(/** @type {Showing} */ show) {
  const {name} = await show.ready();
  if (show.playground.names.length < 3) throw new Error(kTooFew);
  await show.act({do: "skew", node: name, ms: kSkewMs}, name, "leads, and its clock is set a minute ahead");
  const id = "clock-" + Date.now();
  const order = {do: "publish", node: name, topic: kTopic, id, data: "what time is it?"};
  const {status, answer} = await show.playground.order(order);
  const now = Date.now();
  if (status !== 201) throw new Error(answer.detail);
  show.tell(
    name,
    `gives an event the time ${clock(answer.time)}. Its own clock shows ${clock((now + kSkewMs) * 1000)}`,
  );
  await show.act({do: "skew", node: name, ms: 0}, name, "has the right time again");
  const ahead = Date.parse(answer.time) - now;
  if (ahead < kSkewMs / 60) return show.conclude("The event has the right time: the middle one of all clocks counts.");
  show.conclude(
    `Most clocks were ahead before. Time never goes back, so it runs at half speed for ${duration(ahead * 2000)}.`,
  );
}

// What is known of the consensus, built from the events of /v1/raft/watch (docs/watching.md): live ones, or a file's.
import {History} from "./history.js";

/** @typedef {{time: number, seq: number, node: string, event: string, [member: string]: any}} RaftEvent */
/** @typedef {{index: number, term: number, command: string, bytes: number, time: string | null, state: string,
 *   detail?: string, event_count: number, events: {topic: string, offset: number | null, id: string | null}[]}} Entry */

const kTracesMax = 40;
const kEntriesMax = 500;

/** Which term the entries of a node's log are of. */
class Terms {
  /** @type {{from: number, term: number}[]} ascending; each ends where the next begins */
  #runs = [];

  /**
   * 0: unknown
   * @param {number} index
   */
  at(index) {
    return this.#runs.filter((run) => run.from <= index).at(-1)?.term ?? 0;
  }
  /**
   * The entries from here on are of this term.
   * @param {number} from
   * @param {number} term
   */
  set(from, term) {
    this.cut(from);
    if (this.at(from) !== term) this.#runs.push({from, term});
  }
  /** @param {number} from */
  cut(from) {
    this.#runs = this.#runs.filter((run) => run.from < from);
  }
  /**
   * The entries from here on are those of another log.
   * @param {number} from
   * @param {Terms} other
   */
  follow(from, other) {
    this.set(from, other.at(from));
    this.#runs.push(...other.#runs.filter((run) => run.from > from));
  }
  /**
   * The entries up to here are those of another log.
   * @param {number} to
   * @param {Terms} other
   */
  agree(to, other) {
    const next = {from: to + 1, term: this.at(to + 1)};
    const later = this.#runs.filter((run) => run.from > next.from);
    this.#runs = [
      ...other.#runs.filter((run) => run.from <= to),
      ...(next.term === other.at(to) ? [] : [next]),
      ...later,
    ];
  }
}

/** One member, as far as it is known. */
export class RaftNode {
  role = "";
  term = 0;
  /** @type {string | null} */
  leader = null;
  isLearner = false;
  /**
   * Why it seems to be down or cut off; null while it does not.
   * @type {string | null}
   */
  away = null;
  /** Why its events cannot be had, which a proxy or a firewall may cause as well; empty while they can. */
  unwatched = "";
  /** `away` in one word. */
  get absence() {
    return this.away !== null && /^[a-z]+$/.test(this.away) ? this.away : "away";
  }
  /** All that it had kept has arrived: its events are live. */
  isLive = false;
  isDiskStalled = false;
  seq = 0;
  /** How long after an event it arrives here, clocks included. */
  lag_ms = 0;
  // Places in its log: the last entry, and up to where they are on its disk, committed to its knowledge, and applied.
  last = 0;
  disk = 0;
  commit = 0;
  applied = 0;
  terms = new Terms();
  /** How long its latest writes took at most. */
  flush_us = 0;
  /**
   * A snapshot that it is being sent.
   * @type {{sent: number, size: number} | null}
   */
  snapshot = null;
  /**
   * Nodes to which it has no connection.
   * @type {Set<string>}
   */
  cut = new Set();

  /** @param {string} name */
  constructor(name) {
    this.name = name;
  }
}

export class Raft {
  /**
   * By name.
   * @type {Map<string, RaftNode>}
   */
  nodes = new Map();
  history = new History();
  /**
   * The latest publishes that were followed.
   * @type {RaftEvent[]}
   */
  traces = [];
  /**
   * Outlines of log entries.
   * @type {Map<number, Entry>}
   */
  entries = new Map();
  /** @type {Set<(event: RaftEvent) => void>} */
  #listeners = new Set();

  /**
   * Calls back after each event has been taken in.
   * @param {(event: RaftEvent) => void} listener
   * @returns {() => void} ends it
   */
  listen(listener) {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** @param {string} name */
  node(name) {
    const known = this.nodes.get(name) ?? new RaftNode(name);
    if (this.nodes.has(name)) return known;
    this.nodes.set(name, known);
    this.nodes = new Map([...this.nodes].sort(([a], [b]) => a.localeCompare(b, "en", {numeric: true})));
    return known;
  }

  /** The node that leads the latest term, unless the others have given it up. */
  get leader() {
    const nodes = [...this.nodes.values()];
    const leads = nodes.filter((node) => node.role === "leader").sort((a, b) => b.term - a.term)[0];
    const isFollowed = () => nodes.some((node) => node.away === null && node.leader === leads.name);
    return leads && (leads.away === null || isFollowed()) ? leads : null;
  }
  get commit() {
    return Math.max(0, ...[...this.nodes.values()].map((node) => node.commit));
  }

  /**
   * Takes in a line of a watch.
   * @param {any} line
   */
  take(line) {
    if (line.control) this.#control(line);
    else this.#event(line);
  }

  /** @param {any} line */
  #control(line) {
    if (!line.node) return;
    const node = this.node(line.node);
    if (line.control === "member") {
      node.unwatched = line.state === "lost" ? (line.why ?? "it does not answer") : "";
      // Only a watch that breaks off is a sign of a failure. For one that never began, takeCluster() decides.
      if (node.unwatched === "") node.away = null;
      else if (node.isLive) [node.away, node.isLive] = [node.unwatched, false];
    } else if (line.control === "caught-up") {
      node.away = null;
      node.isLive = true;
      // What came while nobody watched may be of any term.
      if (line.last_index > node.last) node.terms.set(node.last + 1, 0);
      [node.role, node.term, node.leader] = [line.role, line.term, line.leader];
      [node.last, node.disk] = [line.last_index, line.durable_index ?? line.applied_index];
      [node.commit, node.applied] = [line.commit_index, line.applied_index];
    }
    this.#tell({time: 0, seq: 0, event: "control", ...line});
  }

  /** @param {RaftEvent} event */
  #event(event) {
    this.history.add(event);
    const node = this.node(event.node);
    // The part of a stream that a reconnect repeats is known.
    if (event.seq <= node.seq) return;
    node.seq = event.seq;
    if (node.isLive) node.lag_ms = Date.now() - event.time / 1000;
    if (!this.#election(node, event)) this.#replication(node, event);
    this.#tell(event);
  }

  /** @param {RaftEvent} event */
  #tell(event) {
    for (const listener of this.#listeners) listener(event);
  }

  /** @param {RaftNode} node @param {RaftEvent} event */
  #election(node, event) {
    switch (event.event) {
      case "role":
        if (event.role === "leader" && node.role !== "leader") node.terms.set(node.last + 1, event.term);
        [node.role, node.term, node.leader] = [event.role, event.term, event.leader];
        return true;
      case "peer":
        if (event.connected) node.cut.delete(event.peer);
        else node.cut.add(event.peer);
        return true;
      case "disk":
        node.isDiskStalled = event.stalled;
        return true;
      case "configuration":
        for (const name of event.voters) this.node(name).isLearner = false;
        for (const name of event.learners) this.node(name).isLearner = true;
        return true;
      default:
        return false;
    }
  }

  /** @param {RaftNode} node @param {RaftEvent} event */
  #replication(node, event) {
    switch (event.event) {
      case "append":
        this.#extend(node, event.last);
        this.#extend(this.node(event.to), event.last);
        break;
      case "acknowledged":
        this.#written(this.node(event.from), event.match_index);
        break;
      case "flush":
        node.flush_us = event.longest_us;
        this.#written(node, event.last);
        break;
      case "commit":
        node.commit = Math.max(node.commit, event.index);
        break;
      case "apply":
        node.applied = Math.max(node.applied, event.index);
        break;
      case "truncated":
        node.terms.cut(event.from);
        [node.last, node.disk] = [Math.min(node.last, event.from - 1), Math.min(node.disk, event.from - 1)];
        break;
      case "snapshot-sent":
        this.node(event.to).snapshot = event.sent < event.size ? {sent: event.sent, size: event.size} : null;
        break;
      case "snapshot-installed":
        [node.last, node.disk, node.commit] = [event.index, event.index, event.index].map((index) =>
          Math.max(index, node.commit),
        );
        node.snapshot = null;
        break;
      case "trace":
        this.traces = [...this.traces.slice(1 - kTracesMax), event];
        break;
    }
  }

  /** @param {RaftNode} node @param {number} last */
  #written(node, last) {
    this.#extend(node, last);
    node.disk = Math.max(node.disk, last);
  }

  /**
   * A follower has the entries of its leader. A leader adds those of its own term.
   * @param {RaftNode} node
   * @param {number} last
   */
  #extend(node, last) {
    if (last <= node.last) return;
    const leader = this.nodes.get(node.leader ?? "");
    if (leader === node) node.terms.set(node.last + 1, node.term);
    else if (leader) node.terms.follow(node.last + 1, leader.terms);
    node.last = last;
  }

  /**
   * Takes in the answer of /v1/raft/log.
   * @param {{node: string, commit_index: number, entries: Entry[]}} log
   * @param {"tail" | "part"} what  whether it ends with the last entry
   */
  takeLog(log, what) {
    for (const entry of log.entries) {
      this.entries.delete(entry.index);
      this.entries.set(entry.index, entry);
    }
    for (const index of this.entries.keys()) {
      if (this.entries.size <= kEntriesMax) break;
      this.entries.delete(index);
    }
    if (what === "part") return;
    const own = this.node(log.node);
    for (const entry of log.entries) {
      if (own.terms.at(entry.index) !== entry.term) own.terms.set(entry.index, entry.term);
    }
    for (const node of this.nodes.values()) {
      // What both know to be committed is the same in both logs.
      if (node !== own) node.terms.agree(Math.min(node.commit, log.commit_index), own.terms);
    }
  }

  /**
   * Takes in the answer of /v1/cluster: what a node knows without being watched.
   * @param {any} cluster
   */
  takeCluster(cluster) {
    const names = cluster.members.map((/** @type {any} */ member) => member.node);
    for (const name of [...this.nodes.keys()]) if (!names.includes(name)) this.nodes.delete(name);
    for (const member of cluster.members) {
      const node = this.node(member.node);
      node.isLearner = member.role === "learner";
      if (node.isLive) continue;
      // Only a member itself knows its uptime, so it has responded.
      if (member.uptime_ms !== null || member.healthy) node.away = null;
      else if (member.connected === false) node.away ??= `${cluster.node} has no connection to it`;
      else if (member.healthy === false) node.away ??= member.why ?? "the leader does not hear it";
      else if (member.node === cluster.leader) node.away = null;
      if (node.away !== null) continue;
      node.role = member.role ?? "";
      node.leader = cluster.leader;
      node.term = member.term ?? (node.name === cluster.leader ? cluster.term : node.term);
      node.last = Math.max(node.last, member.match_index ?? member.last_index ?? 0);
      node.disk = Math.max(node.disk, member.match_index ?? 0);
      node.commit = Math.max(node.commit, member.commit_index ?? 0);
      node.applied = Math.max(node.applied, member.applied_index ?? 0);
    }
  }

  /** The watch has ended: nothing is live any more. */
  stale() {
    for (const node of this.nodes.values()) node.isLive = false;
  }
}

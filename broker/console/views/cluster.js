// The members with their logs and disks, whether all have the same data, and what people do to run them.
import {bucketCard} from "../cards/bucket.js";
import {ask, card, drawnLater, html, put, say} from "../draw.js";
import {age, count, duration, list, size} from "../text.js";
import {consoleOf, failure, isDrained} from "../weir.js";

export const title = "Cluster";

/** @typedef {import("../weir.js").Weir} Weir */
/** @typedef {import("../raft.js").RaftNode} RaftNode */
/**
 * @typedef {{node: string, role: string | null, match_index: number | null, healthy: boolean | null, why?: string,
 *   http: string | null, raft: string | null, fsync_p99_us: number | null, disk_bytes: number | null,
 *   packs?: number | null, pack_bytes?: number | null, uptime_ms: number | null, phase?: string,
 *   bucket?: import("../cards/bucket.js").Bucket}} Member
 */

/**
 * @param {HTMLElement} root
 * @param {Weir} weir
 * @returns {() => void}
 */
export function start(root, weir) {
  const parts = [members(weir), bucketCard(weir), service(weir)];
  root.append(...parts.map((part) => part.element));
  if (weir.rights?.isAdmin) root.append(digests(weir));
  const draw = drawnLater(() => weir.cluster && parts.forEach((part) => part.draw()), 500);
  weir.showsCluster = true;
  const stops = [weir.watchClosely(), weir.listen(draw), weir.raft.listen(draw)];
  draw();
  return () => {
    weir.showsCluster = false;
    stops.forEach((stop) => stop());
  };
}

/**
 * Says how a change went.
 * @param {HTMLElement} place
 * @param {Promise<any>} change
 * @param {(response: any) => string} done
 */
async function report(place, change, done) {
  try {
    const response = await change;
    place.className = "answer good";
    say(place, done(response));
  } catch (error) {
    place.className = "answer bad";
    say(place, failure("The change", error));
  }
}

/** @param {Weir} weir */
function members(weir) {
  const body = html("tbody");
  const said = html("p", {role: "status", class: "answer"});
  const names = ["Node", "Log", "Disk", "Flush", "Up"];
  const heads = [...names.map((name) => html("th", {scope: "col"}, name)), html("td")];
  const table = html("table", {class: "members cards"}, html("thead", {}, html("tr", {}, ...heads)), body);
  const element = card("Members", "Flush is the 99th percentile of the last 512 writes to the log.", table, said);
  element.classList.add("wide");

  /** @param {string} name */
  async function transfer(name) {
    const leader = weir.cluster?.leader;
    const effect = `${leader} hands over, and publishers wait for some milliseconds. Nothing is lost.`;
    if (!(await ask(`Make ${name} the leader?`, effect, `Make ${name} the leader`))) return;
    const change = weir.send("POST", "/v1/cluster/transfer", {to: name});
    await report(said, change, () => `${leader} was asked to hand over to ${name}.`);
  }

  let before = "";
  const draw = () => {
    const {cluster, raft} = weir;
    const leader = raft.leader?.name ?? cluster.leader;
    const rows = cluster.members.map((/** @type {Member} */ one) =>
      row(one, raft.node(one.node), {
        leader,
        url: consoleOf(one, cluster),
        isOut: isDrained(one, cluster),
        transfer: weir.rights?.isAdmin && transfer,
      }),
    );
    const key = rows.map((/** @type {HTMLElement} */ one) => one.textContent).join();
    if (key !== before) put(body, ...rows);
    before = key;
  };
  return {element, draw};
}

/** @param {Weir} weir */
function service(weir) {
  const state = html("p");
  const said = html("p", {role: "status", class: "answer"});
  const drain = async () => {
    const {node} = weir.cluster;
    const effect =
      "It hands leadership over, takes no more writes, and sends its readers to other nodes. " +
      "It still votes and answers reads.";
    if (!(await ask(`Take ${node} out of service?`, effect, `Take ${node} out`))) return;
    await report(said, weir.send("POST", "/v1/cluster/drain"), (now) => `${now.node} takes no more writes.`);
  };
  const resume = () => report(said, weir.send("DELETE", "/v1/cluster/drain"), (now) => `${now.node} serves again.`);
  // One button, so that the focus stays on it.
  const button = html("button", {type: "button", hidden: true, onclick: () => (isOut ? resume() : drain())});
  let isOut = false;
  const draw = () => {
    const {node, phase} = weir.cluster;
    isOut = phase === "draining";
    say(state, `${node} is ${isOut ? "out of service" : phase}.`);
    say(button, isOut ? "Put it back" : "Take it out of service…");
    button.classList.toggle("plain", !isOut);
    button.hidden = !weir.rights?.isAdmin;
  };
  return {element: card("This node", null, state, button, said), draw};
}

/**
 * @param {Member} member
 * @param {RaftNode} known
 * @param {{leader: string | null, url: string | null, isOut: boolean,
 *   transfer?: false | ((name: string) => Promise<void>)}} around
 */
function row(member, known, {leader, url, isOut, transfer}) {
  const leads = member.node === leader;
  const role =
    known.away !== null ? `away: ${known.away}` : leads ? "leader" : (member.role ?? (known.role || "role unknown"));
  const address = url
    ? html("a", {class: "soft mono", href: url + "#cluster"}, member.http)
    : html("span", {class: "soft mono", title: "its Raft address"}, member.raft);
  const cell = (/** @type {string} */ name, /** @type {any[]} */ ...parts) =>
    html("td", {"data-name": name, class: parts[0] === null ? "soft" : null}, parts[0] ?? "unknown", ...parts.slice(1));
  const flush = member.fsync_p99_us;
  const canLead = !leads && leader !== null && member.role !== "learner" && known.away === null && !isOut;
  const lead = {type: "button", class: "plain small", "data-key": "lead " + member.node};
  return html(
    "tr",
    {},
    html(
      "th",
      {scope: "row"},
      html("b", {class: leads ? "leads" : ""}, member.node),
      " ",
      html("span", {class: known.away === null ? null : "bad"}, role),
      isOut && html("div", {class: "warn"}, "out of service"),
      html("div", {}, address),
    ),
    cell("Log", ...progress(known, member, isOut)),
    cell("Disk", member.disk_bytes === null ? null : size(member.disk_bytes), packsOf(member)),
    cell("Flush", flush === null ? null : duration(flush)),
    cell("Up", member.uptime_ms === null ? null : age(member.uptime_ms)),
    html(
      "td",
      {class: "actions"},
      canLead &&
        transfer &&
        html("button", {...lead, onclick: () => transfer(member.node)}, "Make leader…"),
    ),
  );
}

/** @param {Member} member */
function packsOf({packs, pack_bytes}) {
  if (!packs) return null;
  return html("div", {class: "soft"}, `${size(pack_bytes ?? 0)} in ${count(packs)} ${packs === 1 ? "pack" : "packs"}`);
}

/** @param {RaftNode} node @param {Member} member @param {boolean} isOut */
function progress(node, member, isOut) {
  if (node.snapshot) {
    const {sent, size: all} = node.snapshot;
    return [
      html("progress", {value: sent, max: all, "aria-label": `snapshot for ${node.name}`}),
      ` ${size(sent)} of a snapshot of ${size(all)}`,
    ];
  }
  const disk = Math.max(node.disk, member.match_index ?? 0);
  const isUnhealthy = member.healthy === false && node.away === null && !isOut;
  const health = isUnhealthy ? html("div", {class: "bad"}, member.why ?? "not healthy") : null;
  const behind =
    node.applied > 0 && disk > node.applied ? html("div", {class: "soft"}, `${count(node.applied)} applied`) : null;
  // No member's log is empty: its first entry names the members.
  return disk === 0
    ? [null, health]
    : [node.away === null ? "on disk up to " : "last seen at ", html("b", {}, count(disk)), behind, health];
}

/** @param {Weir} weir */
function digests(weir) {
  const said = html("p", {role: "status"}, "Each node keeps a digest of all that it has applied.");
  const compare = async () => {
    said.className = "";
    say(said, "comparing…");
    try {
      const {index, digest, agree, differ, unreachable} = await weir.send("POST", "/v1/cluster/verify");
      const who = agree.length > 1 ? `${list(agree)} have the same` : `Only ${agree[0] ?? "this node"} has this`;
      const parts = [`${who} data up to entry ${count(index)}: ${digest}.`];
      if (differ.length > 0) parts.push(`${list(differ)} differ!`);
      if (unreachable.length > 0) parts.push(`${list(unreachable)} did not answer.`);
      said.className = differ.length > 0 ? "bad" : unreachable.length > 0 ? "warn" : agree.length > 1 ? "good" : "";
      say(said, parts.join(" "));
    } catch (error) {
      said.className = "bad";
      say(said, `Not compared: ${/** @type {Error} */ (error).message}.`);
    }
  };
  const button = html("button", {type: "button", class: "plain", onclick: compare}, "Compare now");
  return card("Same data everywhere?", null, said, button);
}

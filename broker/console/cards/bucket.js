// The bucket: how much a restore from it would lose, what each member keeps only there, and what is wrong.
import {card, html, put, say} from "../draw.js";
import {age, count, list, size, things} from "../text.js";

/**
 * @typedef {{read_only: boolean, down: boolean, trouble: string | null, bad_packs: number[], stored_packs: number,
 *   waiting_packs: number, waiting_bytes: number, evicted_packs: number, evicted_bytes: number, cache_bytes: number,
 *   safe_index?: number, safe_age_ms?: number}} Bucket
 * @typedef {import("../views/cluster.js").Member} Member
 */

/**
 * Hidden while no member has a bucket.
 * @param {import("../weir.js").Weir} weir
 */
export function bucketCard(weir) {
  const safety = html("p");
  const body = html("tbody");
  const names = ["Node", "State", "Packs on its disk", "Only in the bucket", "Not uploaded yet"];
  const heads = html("tr", {}, ...names.map((name) => html("th", {scope: "col"}, name)));
  const table = html("table", {class: "members cards"}, html("thead", {}, heads), body);
  const element = card("Bucket", null, safety, table);
  element.classList.add("wide");
  element.hidden = true;

  let before = "";
  const draw = () => {
    /** @type {Member[]} */
    const members = weir.cluster.members;
    const buckets = members.flatMap((member) => member.bucket ?? []);
    element.hidden = buckets.length === 0;
    say(safety, safetyOf(buckets));
    const rows = members.map(row);
    const key = rows.map((one) => one.textContent).join();
    if (key !== before) put(body, ...rows);
    before = key;
  };
  return {element, draw};
}

/** @param {Bucket[]} buckets */
function safetyOf(buckets) {
  const {safe_index, safe_age_ms} = buckets.find((bucket) => bucket.safe_index !== undefined) ?? {};
  if (safe_index === undefined) return "No member reports that it writes the log to the bucket.";
  if (safe_index === 0) return "The cluster cannot be restored from the bucket yet.";
  const loss = safe_age_ms ? `and lose the last ${age(safe_age_ms)}` : "the latest";
  return `A restore from the bucket would reach log entry ${count(safe_index)}, ${loss}.`;
}

/** @param {Bucket} bucket */
function stateOf({down, trouble, bad_packs, read_only}) {
  const faults = [];
  if (down) faults.push(html("div", {class: "bad"}, "down: evicted events cannot be read"));
  if (bad_packs.length > 0) {
    const packs = `${bad_packs.length === 1 ? "pack" : "packs"} ${list(bad_packs.map(String))}`;
    faults.push(html("div", {class: "bad"}, `no good object for ${packs}`));
  }
  if (trouble) faults.push(html("div", {class: down ? "soft" : "warn"}, trouble));
  return faults.length > 0 ? faults : [html("span", {class: "good"}, read_only ? "read-only" : "works")];
}

/** @param {Member} member */
function row({node, bucket, pack_bytes, uptime_ms}) {
  const name = html("th", {scope: "row"}, html("b", {}, node));
  const cell = (/** @type {string} */ title, /** @type {any[]} */ ...parts) => html("td", {"data-name": title}, ...parts);
  if (!bucket) {
    // Only the member itself reports how long it has been up.
    const state = uptime_ms === null ? html("span", {class: "soft"}, "unknown") : html("span", {class: "bad"}, "no bucket");
    return html("tr", {}, name, html("td", {"data-name": "State", colspan: 4}, state));
  }
  const amount = (/** @type {number} */ bytes, /** @type {number} */ packs) =>
    packs === 0 ? "nothing" : `${size(bytes)} in ${things(packs, "pack")}`;
  const cached = bucket.cache_bytes > 0 && html("div", {class: "soft"}, `${size(bucket.cache_bytes)} cached`);
  return html(
    "tr",
    {},
    name,
    cell("State", ...stateOf(bucket)),
    cell("Packs on its disk", size(pack_bytes ?? 0)),
    cell("Only in the bucket", amount(bucket.evicted_bytes, bucket.evicted_packs), cached),
    cell("Not uploaded yet", amount(bucket.waiting_bytes, bucket.waiting_packs)),
  );
}

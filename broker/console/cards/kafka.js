// A group of Kafka's clients: its members, and its lag in each partition.
import {card, html, put, say} from "../draw.js";
import {count, things} from "../text.js";

/**
 * The last three members are empty in a list of groups.
 * @typedef {{group: string, group_base64?: string, kind: "kafka", lag: number, state: string, member_count: number,
 *   waiting_since?: string | null, members: {client_id: string, client_host: string}[],
 *   offsets: {topic: string, partition: number, offset: number, lag: number}[],
 *   uncommitted?: {topic: string, partition: number, offset?: undefined, lag: number}[]}} KafkaGroup
 */

/** A group may have 50,000 offsets. Those with the largest lags are shown. */
const kOffsetsMax = 100;
const kMembersMax = 10;

/** @param {string} name  of the group */
export function kafkaCard(name) {
  const table = html("table", {class: "waiting cards"});
  const said = html("p", {class: "note"});
  const element = card(`Offsets of ${name}`, null, said, table);
  element.classList.add("wide");
  let shown = "";

  /** @param {KafkaGroup} group */
  function draw({members, offsets: committed, uncommitted = []}) {
    const offsets = [...committed, ...uncommitted];
    const names = members.slice(0, kMembersMax).map((member) => `${member.client_id} at ${member.client_host}`);
    if (members.length > kMembersMax) names.push(`${count(members.length - kMembersMax)} more`);
    const who = members.length === 0 ? "No member." : `${things(members.length, "member")}: ${names.join(", ")}.`;
    const cut = offsets.length > kOffsetsMax ? ` The ${kOffsetsMax} largest lags of ${count(offsets.length)}.` : "";
    say(said, `${who}${cut} Kafka's tools move its offsets.`);
    table.hidden = offsets.length === 0;
    const heads = ["Topic", "Partition", "Committed offset", "Lag"];
    const rows = offsets
      .sort((a, b) => b.lag - a.lag)
      .slice(0, kOffsetsMax)
      .map(({topic, partition, offset, lag}) => [
        topic,
        String(partition),
        offset === undefined ? "none" : count(offset),
        count(lag),
      ])
      .map((cells) => html("tr", {}, ...cells.map((text, at) => html("td", {"data-name": heads[at]}, text))));
    const body = html("tbody", {}, ...rows);
    const head = html("thead", {}, html("tr", {}, ...heads.map((text) => html("th", {scope: "col"}, text))));
    if (body.innerHTML !== shown) put(table, head, body);
    shown = body.innerHTML;
  }
  return {element, draw};
}

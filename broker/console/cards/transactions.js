// The transactions of Kafka's clients that are open or being published. An open one can be aborted.
import {ask, card, html, keepFocus, put, say} from "../draw.js";
import {age, count, size, things, urlName} from "../text.js";
import {failure} from "../weir.js";

/**
 * @typedef {{id?: string, id_base64?: string, state: string, number: string, age_ms: number, timeout_ms: number,
 *   records: number, bytes: number}} Transaction
 */

/** The rows are redrawn every second. */
const kRowsMax = 100;
const kHeads = ["Transactional id", "State", "Age", "Timeout", "Staged", "Actions"];

/** @param {Transaction} transaction */
const nameOf = ({id, id_base64}) => id ?? urlName(id, id_base64);

/**
 * It appears with the first transaction, and then stays: most last less than a second.
 * @param {import("../weir.js").Weir} weir
 */
export function transactionsCard(weir) {
  const body = html("tbody");
  const heads = kHeads.map((name) => html("th", {scope: "col"}, name));
  const table = html("table", {class: "transactions cards"}, html("thead", {}, html("tr", {}, ...heads)), body);
  const said = html("p", {class: "note"});
  const result = html("p", {class: "answer aborted", role: "status"});
  const note = "Readers see the records of a Kafka transaction only after its commit. The oldest is listed first.";
  const element = card("Transactions", note, table, said, result);
  element.classList.add("wide");
  element.hidden = true;

  /** @param {Transaction} transaction */
  async function abort(transaction) {
    const {id, id_base64, number} = transaction;
    const effect = "Its records and offsets are discarded. Its producer is fenced, and usually has to be restarted.";
    if (!(await ask(`Abort the transaction of ${nameOf(transaction)}?`, effect, "Abort"))) return;
    try {
      await weir.send("DELETE", `/v1/transaction?id=${urlName(id, id_base64)}&number=${number}`);
      put(result, "The transaction of ", html("bdi", {}, nameOf(transaction)), " was aborted.");
    } catch (error) {
      put(result, html("span", {class: "bad"}, failure("Abort", error)));
    }
  }

  /** @param {Transaction} transaction */
  function rowOf(transaction) {
    const {state, number, age_ms, timeout_ms, records, bytes} = transaction;
    // With the number, the button of another transaction never passes for this one.
    const key = `abort ${nameOf(transaction)} ${number}`;
    const button = {class: "plain small", "data-key": key, onclick: () => abort(transaction)};
    const parts = [
      html("bdi", {class: "mono"}, nameOf(transaction)),
      state,
      age(age_ms),
      age(timeout_ms),
      `${things(records, "record")}, ${size(bytes)}`,
      state === "open" ? html("button", button, "Abort…") : "–",
    ];
    return html("tr", {}, ...parts.map((part, i) => html("td", {"data-name": kHeads[i]}, part)));
  }

  /** @param {{transactions: Transaction[], next?: string}} page */
  function draw({transactions, next}) {
    const oldest = transactions.sort((one, other) => other.age_ms - one.age_ms).slice(0, kRowsMax);
    table.hidden = oldest.length === 0;
    element.hidden &&= table.hidden;
    const cut = `The oldest ${kRowsMax} of ${next ? "the first " : ""}${count(transactions.length)}.`;
    if (oldest.length < transactions.length) say(said, `${cut} To list all: weir txn ls`);
    else say(said, table.hidden ? "No transaction is open." : "");
    // Only the cells that differ are replaced, so that a button keeps the focus.
    keepFocus(body, () => {
      oldest.map(rowOf).forEach((row, i) => {
        const old = body.rows[i];
        if (!old) body.append(row);
        else [...row.cells].forEach((cell, k) => old.cells[k].isEqualNode(cell) || old.cells[k].replaceWith(cell));
      });
      while (body.rows.length > oldest.length) body.deleteRow(-1);
    });
  }

  async function load() {
    if (!weir.rights?.patterns("txn").length) return;
    try {
      draw(await weir.get("/v1/transactions"));
    } catch (error) {
      say(said, `The transactions cannot be listed: ${/** @type {Error} */ (error).message}.`);
    }
  }
  return {element, load};
}

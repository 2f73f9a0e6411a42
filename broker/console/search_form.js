// The form that says which events are shown, and its parameters in the address.
import {html} from "./draw.js";
import {FilterFields, field} from "./filter_fields.js";
import {headerIn} from "./text.js";

/**
 * `page` and `partition`: where Older or Newer has led.
 * @typedef {import("./search.js").Filter & {from: string, id: string, page: string, partition: string}} Asked
 */

export const kFromDefault = "-20";
const kPlaces = [
  [kFromDefault, "the last 20"],
  ["earliest", "the first that is kept"],
  ["state", "the latest of each key"],
  ["latest", "only new ones"],
  ["1h", "an hour ago"],
];

/** @param {URLSearchParams} query @returns {Asked} */
export function askedIn(query) {
  const [from, id, page, partition] = ["from", "id", "page", "partition"].map((name) => query.get(name) ?? "");
  const [key, header, source] = ["key", "header", "source"].map((name) => query.getAll(name).filter(Boolean));
  return {from, key, header, source, id, page, partition};
}

/**
 * Throws an error if a header is none.
 * @param {Asked} asked
 * @returns {import("./search.js").Filter}
 */
export const filterOf = ({key, header, source}) => ({
  key,
  header: header.map(headerIn).map(({name, value}) => `${name}:${value}`),
  source,
});

export class SearchFields {
  #from = html("input", {"aria-label": "From", list: "places", size: 14, spellcheck: "false"});
  #keys = new FilterFields("key");
  #headers = new FilterFields("header", "header: value");
  #sources = new FilterFields("source");
  #id = field("id");

  elements = [
    html("label", {}, "From ", this.#from),
    html("datalist", {id: "places"}, ...kPlaces.map(([value, label]) => html("option", {value}, label))),
    this.#keys.element,
    this.#headers.element,
    this.#sources.element,
    this.#id,
  ];

  /** @returns {Asked} */
  get value() {
    const from = this.#from.value.trim() || "latest";
    const filter = {key: this.#keys.values, header: this.#headers.values, source: this.#sources.values};
    return {from: from === kFromDefault ? "" : from, ...filter, id: this.#id.value, page: "", partition: ""};
  }

  set value({from, key, header, source, id}) {
    [this.#from.value, this.#id.value] = [from || kFromDefault, id];
    [this.#keys.values, this.#headers.values, this.#sources.values] = [key, header, source];
  }
}

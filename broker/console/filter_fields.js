// The fields for the keys, the headers or the sources by which events are filtered: one at first, and more on request.
import {html, put} from "./draw.js";

/** @param {string} name @param {string} [placeholder] */
export const field = (name, placeholder = name) =>
  html("input", {"aria-label": `Find by ${name}`, placeholder, size: 12, spellcheck: "false"});

export class FilterFields {
  element = html("span", {class: "terms"});
  #newField;
  #more;

  /** @param {string} name @param {string} [placeholder] */
  constructor(name, placeholder) {
    this.#newField = () => field(name, placeholder);
    const add = () => this.element.insertBefore(this.#newField(), this.#more).focus();
    const label = `Add a ${name}`;
    this.#more = html("button", {type: "button", class: "plain", "aria-label": label, title: label, onclick: add}, "+");
    this.values = [];
  }

  /** Those that are not empty. */
  get values() {
    return [...this.element.querySelectorAll("input")].flatMap((input) => input.value || []);
  }

  set values(values) {
    const filled = (values.length > 0 ? values : [""]).map((value) => Object.assign(this.#newField(), {value}));
    put(this.element, ...filled, this.#more);
  }
}

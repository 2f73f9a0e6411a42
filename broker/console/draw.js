// Makes elements. Text is set as text and never as markup, so no payload can become a part of the page.

/** @typedef {Node | string | number | null | undefined | false} Part  What is null, undefined or false is left out. */
/** @typedef {{[name: string]: any}} Attributes  A function is a listener: `onclick`. True is an empty attribute. */

/**
 * @template {Element} E
 * @param {E} element
 * @param {Attributes} attributes
 * @param {Part[]} parts
 * @returns {E}
 */
function filled(element, attributes, parts) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") element.addEventListener(name.slice(2), value);
    else if (isThere(value)) element.setAttribute(name, value === true ? "" : String(value));
  }
  put(element, ...parts);
  return element;
}

/** @param {any} part */
const isThere = (part) => part !== null && part !== undefined && part !== false;

/**
 * Replaces what is in an element.
 * @param {Element} element
 * @param {Part[]} parts
 */
export function put(element, ...parts) {
  element.replaceChildren(...parts.filter(isThere).map((part) => (part instanceof Node ? part : String(part))));
}

/**
 * @template {keyof HTMLElementTagNameMap} K
 * @param {K} tag
 * @param {Attributes} [attributes]
 * @param {Part[]} parts
 */
export function html(tag, attributes = {}, ...parts) {
  return filled(document.createElement(tag), attributes, parts);
}

/**
 * @template {keyof SVGElementTagNameMap} K
 * @param {K} tag
 * @param {Attributes} [attributes]
 * @param {Part[]} parts
 */
export function svg(tag, attributes = {}, ...parts) {
  return filled(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, parts);
}

/**
 * Sets attributes of a drawing that is there already, but only those that differ: each change costs a new picture.
 * @param {Element} element
 * @param {{[name: string]: string | number}} attributes
 */
export function set(element, attributes) {
  for (const [name, value] of Object.entries(attributes)) {
    if (element.getAttribute(name) !== String(value)) element.setAttribute(name, String(value));
  }
}

/**
 * @param {Node} node
 * @param {string} text
 */
export function say(node, text) {
  if (node.textContent !== text) node.textContent = text;
}

/**
 * A part of a view with its name and what is to be known about it.
 * @param {string} title
 * @param {Part} note
 * @param {Part[]} parts
 */
export function card(title, note, ...parts) {
  return html(
    "section",
    {"aria-label": title},
    html("h2", {}, title),
    note && html("p", {class: "note"}, note),
    ...parts,
  );
}

/**
 * Opens a modal dialog, which leaves the page when it is closed.
 * @param {string} title
 * @param {Part[]} parts
 */
export function showDialog(title, ...parts) {
  const dialog = html("dialog", {"aria-label": title}, html("h2", {}, title), ...parts);
  dialog.addEventListener("close", () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

/**
 * Asks a question before something happens. True if the answer is yes.
 * @param {string} question
 * @param {string} effect  what would happen
 * @param {string} yes  the button that does it
 * @returns {Promise<boolean>}
 */
export function ask(question, effect, yes) {
  return new Promise((answer) => {
    const form = html(
      "form",
      {method: "dialog"},
      html("button", {value: "yes"}, yes),
      html("button", {value: "no", class: "plain", autofocus: true}, "Cancel"),
    );
    const dialog = showDialog(question, html("p", {}, effect), form);
    // The policy of the page allows no form to send anything, not even to its own dialog.
    form.addEventListener("submit", (event) => {
      event.preventDefault();
      const button = /** @type {HTMLButtonElement | null} */ (event.submitter);
      dialog.close(button?.value);
    });
    dialog.addEventListener("close", () => answer(dialog.returnValue === "yes"));
  });
}

/** Whether the reader wants nothing to move. */
export const isCalm = () => matchMedia("(prefers-reduced-motion: reduce)").matches;

/**
 * Calls `draw` with the next picture of the page, once for any number of calls, and at most every `pause_ms`.
 * @param {() => void} draw
 * @param {number} [pause_ms]
 */
export function drawnLater(draw, pause_ms = 50) {
  let waits = false;
  let last = -pause_ms;
  return () => {
    if (waits) return;
    waits = true;
    const picture = () =>
      requestAnimationFrame(() => {
        waits = false;
        last = performance.now();
        draw();
      });
    const rest = last + pause_ms - performance.now();
    if (rest > 0) setTimeout(picture, rest);
    else picture();
  };
}

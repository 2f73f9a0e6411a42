// Makes elements. Text is set as text and never as markup, so no payload can become a part of the page.

/** @typedef {Node | string | number | null | undefined | false} Part  What is null, undefined or false is left out. */
/**
 * @typedef {{[name: string]: any}} Attributes  True is an empty attribute. A function is a listener: `onclick`. If it
 *   returns a promise, the button that was pressed is disabled until that is settled.
 */

/** The keys of the buttons that await a response. One that is drawn again meanwhile stays disabled. */
const busy = new Set();

/**
 * What a link or a button in a list is known by when the list is drawn again.
 * @param {Element} element
 */
const keyOf = (element) => ["data-key", "aria-label", "href"].map((name) => element.getAttribute(name)).find(isThere);

/**
 * The element itself, or the one that has taken its place.
 * @param {Element} element
 * @param {ParentNode} within
 */
function successorOf(element, within) {
  const key = keyOf(element);
  const isSame = (/** @type {Element} */ other) => isThere(key) && keyOf(other) === key;
  const found = element.isConnected ? element : [...within.querySelectorAll(element.tagName)].find(isSame);
  return /** @type {HTMLButtonElement | undefined} */ (found);
}

/** @param {Event} event @param {(event: Event) => unknown} listener */
async function act(event, listener) {
  const button = event instanceof SubmitEvent ? event.submitter : event.currentTarget;
  const hadFocus = button === document.activeElement;
  const response = listener(event);
  if (!(response instanceof Promise && button instanceof HTMLButtonElement)) return;
  const key = keyOf(button);
  if (key) busy.add(key);
  button.disabled = true;
  try {
    await response;
  } finally {
    busy.delete(key);
    const now = successorOf(button, document);
    if (now) now.disabled = false;
    // A button loses the focus when it is disabled.
    if (hadFocus && !document.activeElement?.closest("main, header, nav, dialog[open]")) {
      now?.focus({preventScroll: true});
    }
  }
}

/**
 * @template {Element} E
 * @param {E} element
 * @param {Attributes} attributes
 * @param {Part[]} parts
 * @returns {E}
 */
function filled(element, attributes, parts) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") element.addEventListener(name.slice(2), (event) => act(event, value));
    else if (isThere(value)) element.setAttribute(name, value === true ? "" : String(value));
  }
  if (element instanceof HTMLButtonElement && busy.has(keyOf(element))) element.disabled = true;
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
  const children = parts.filter(isThere).map((part) => (part instanceof Node ? part : String(part)));
  keepFocus(element, () => element.replaceChildren(...children));
}

/**
 * Changes what is in an element. If the focus was in it, it goes to the same link or button again, or else to the
 * list around that.
 * @param {Element} element
 * @param {() => void} change
 */
export function keepFocus(element, change) {
  const focused = document.activeElement;
  const wasInside = focused !== null && element.contains(focused);
  change();
  if (!wasInside || document.activeElement === focused) return;
  const list = /** @type {HTMLElement | null} */ (element.closest(".scrolls"));
  (successorOf(focused, element) ?? list)?.focus({preventScroll: true});
}

/**
 * A long table that is one stop for the Tab key. The arrow keys go through its buttons, which need `tabindex: -1`.
 * @param {string} label
 * @param {HTMLElement} table
 */
export function scrolling(label, table) {
  const onkeydown = (/** @type {KeyboardEvent} */ event) => {
    const buttons = [...table.querySelectorAll("button")];
    const now = buttons.findIndex((button) => button === document.activeElement);
    const next = {ArrowDown: now + 1, ArrowUp: now - 1, Home: 0, End: buttons.length - 1}[event.key];
    if (next === undefined) return;
    event.preventDefault();
    buttons[next]?.focus();
  };
  const hint = "The arrow keys choose a row, and Enter opens it.";
  const named = {role: "group", "aria-label": label, "aria-description": hint};
  return html("div", {class: "scrolls", tabindex: 0, ...named, onkeydown}, table);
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

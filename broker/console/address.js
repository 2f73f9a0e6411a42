// The address holds all that a view shows, so that a reload, Back and a shared link lead there again:
// `#VIEW/NAME?QUERY`, as in `#topics/orders/new?key=A1`.

/** `name` is as it stands in the address, percent-encoded. */
export function address() {
  const [, view, name = "", query = ""] = /^#?([^/?]*)(?:\/([^?]*))?(?:\?(.*))?$/.exec(location.hash) ?? [];
  return {view, name, query: new URLSearchParams(query)};
}

/**
 * Text that a person has typed into the address may have a bare `%`.
 * @param {string} text
 */
export const decoded = (text) => new URLSearchParams("=" + text.replace(/[+&]/g, encodeURIComponent)).get("") ?? "";

/**
 * Changes parameters of the address, without a `hashchange`. Empty values are left out.
 * @param {string} view  whose they are. Nothing changes if the reader has left it.
 * @param {{[name: string]: string | string[]}} changes
 * @param {"replace" | "push"} [how]  "push": Back undoes it
 */
export function remember(view, changes, how = "replace") {
  const now = address();
  if (now.view !== view && now.view !== "") return;
  const before = String(now.query);
  for (const [name, values] of Object.entries(changes)) {
    const wanted = [values].flat().filter((value) => value !== "");
    if (JSON.stringify(wanted) === JSON.stringify(now.query.getAll(name))) continue;
    now.query.delete(name);
    for (const value of wanted) now.query.append(name, value);
  }
  const query = String(now.query);
  if (query === before) return;
  const hash = `#${view}${now.name && "/" + now.name}${query && "?" + query}`;
  history[how === "push" ? "pushState" : "replaceState"](null, "", hash);
}

/**
 * Gives fields their values from the address, and keeps the address up to date with them.
 * @param {string} view
 * @param {{[name: string]: HTMLInputElement | HTMLSelectElement}} fields
 */
export function keepInAddress(view, fields) {
  const {query} = address();
  for (const [name, field] of Object.entries(fields)) {
    const box = field instanceof HTMLInputElement && field.type === "checkbox" ? field : null;
    if (box) box.checked = query.has(name);
    else field.value = query.get(name) ?? field.value;
    field.addEventListener("input", () => remember(view, {[name]: box ? (box.checked ? "1" : "") : field.value}));
  }
}

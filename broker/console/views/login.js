// Asks for a token.
import {card, html, say} from "../draw.js";
import {Refusal} from "../weir.js";

export const title = "Log in";

/**
 * @param {HTMLElement} root
 * @param {import("../weir.js").Weir} weir
 * @returns {() => void}
 */
export function start(root, weir) {
  const token = html("input", {id: "token", type: "password", autocomplete: "current-password", required: true});
  const said = html("p", {id: "login-state", role: "status", class: "bad"}, weir.why && `Logged out: ${weir.why}.`);
  const logIn = async (/** @type {Event} */ event) => {
    event.preventDefault();
    const text = token.value.trim();
    token.value = "";
    say(said, "");
    try {
      await weir.logIn(text);
    } catch (error) {
      const {message} = /** @type {Error} */ (error);
      const isUnknown = error instanceof Refusal && error.status === 401 && !error.isExpired;
      say(said, isUnknown ? "The broker does not know this token." : `Not logged in: ${message.split(";")[0]}.`);
    }
  };
  const form = html(
    "form",
    {id: "login-form", onsubmit: logIn},
    // Password managers file a password under a user name, and Chromium complains about a form that has none.
    html("input", {name: "username", autocomplete: "username", value: "weir", hidden: true}),
    html("label", {}, "Token", token),
    html("button", {}, "Log in"),
  );
  const note = "The browser keeps it until you log out or close the console's last tab.";
  root.append(card("This broker asks for a token", note, form, said));
  token.focus();
  return () => {};
}

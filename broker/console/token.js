// Keeps the token of the login. Not in a cookie: browsers send those to every port of a host, and so to other servers.
// It stays in the tab's session storage, which only pages of this origin can read, and is gone with the last tab.

import {kBroker} from "./stream.js";

// A proxy may serve several clusters under the paths of one origin.
const kKey = "weir-token" + kBroker.slice(location.origin.length);

export class TokenStore {
  #token = storage()?.getItem(kKey) ?? "";
  /** To the console's other tabs. */
  #tabs = new BroadcastChannel(kKey);

  /** @param {() => void} changed  called when another tab has logged in or out */
  constructor(changed) {
    this.#tabs.addEventListener("message", ({data}) => {
      if (data === null) return void (this.#token !== "" && this.#tabs.postMessage(this.#token));
      if (data === this.#token) return;
      this.keep(data);
      changed();
    });
    if (this.#token === "") this.#tabs.postMessage(null);
  }

  /** Empty without a login. */
  get token() {
    return this.#token;
  }
  /**
   * For this tab only.
   * @param {string} token
   */
  keep(token) {
    this.#token = token;
    if (token === "") storage()?.removeItem(kKey);
    else storage()?.setItem(kKey, token);
  }
  /**
   * For all tabs.
   * @param {string} token
   */
  share(token) {
    this.keep(token);
    this.#tabs.postMessage(token);
  }
}

/** @param {string} token @returns {{[name: string]: string}} */
export const bearer = (token) => (token === "" ? {} : {Authorization: "Bearer " + token});

/** Null where the browser blocks cookies and with them all storage. A login then lasts until the page is reloaded. */
function storage() {
  try {
    return sessionStorage;
  } catch (error) {
    return null;
  }
}

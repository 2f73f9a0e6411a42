// One publish of a hold on a shared WebSocket, and what becomes of it. To its socket, it is like a subscription.

import {onPageHide} from "./runtime.js";
import {replyOf} from "./socket_calls.js";

/**
 * @typedef {import("./transports.js").Reply} Reply
 * @typedef {import("./sockets.js").Tenant} Tenant
 * @typedef {{kind: "ended" | "taken"} | {kind: "disconnected", to?: unknown}} Loss `to`: the member that a goaway names
 */

/** @implements {Tenant} */
export class HeldKey {
  #channel;
  #topic;
  #key;
  #members;
  /** @type {"unsent" | "sent" | "held" | "over"} */
  #state = "unsent";
  /** @type {(reply: Reply) => void} */
  respond = () => {};
  /** @type {(error: unknown) => void} */
  #reject = () => {};
  /** @type {(loss: Loss) => void} */
  #lose = () => {};
  #unwatchPage = () => {};
  /** @type {import("./connection.js").Stream["onHealth"]} */
  onHealth = () => {};
  /** The publish was sent, and no response has said whether it is stored. */
  isInDoubt = false;

  /**
   * @param {import("./sockets.js").Channel} channel
   * @param {string} topic
   * @param {string} key
   * @param {string} members of the `pub` besides the topic, as a JSON object
   */
  constructor(channel, topic, key, members) {
    this.#channel = channel;
    this.#topic = topic;
    this.#key = key;
    this.#members = members;
    /** @type {Promise<Reply>} */
    this.reply = new Promise((resolve, reject) => [this.respond, this.#reject] = [resolve, reject]);
    /** @type {Promise<Loss>} */
    this.lost = new Promise((resolve) => this.#lose = resolve);
  }

  begin() {
    const frame = `{"op":"pub","topic":${JSON.stringify(this.#topic)},${this.#members.slice(1)}`;
    if (!this.#channel.request(frame)) return;
    this.#state = "sent";
    this.isInDoubt = true;
    // A page in the back/forward cache keeps its socket, and the browser responds to pings for it.
    this.#unwatchPage = onPageHide(() => this.abandon());
  }

  /**
   * Returns whether more will come.
   * @param {Record<string, any>} message
   */
  receive(message) {
    const {op} = message;
    if (message.rid) this.isInDoubt = Boolean(message.problem?.type.endsWith(":outcome-unknown"));
    if (op === "hold-lost") {
      // Before the ack, it is about an earlier event.
      if (this.#state !== "held" || message.topic !== this.#topic || message.key !== this.#key) return true;
      this.#lose({kind: message.taken ? "taken" : "ended"});
    } else if (op === "ack") {
      this.#state = "held";
      this.respond({...replyOf(message, ""), held: this});
      return true;
    } else {
      if (op === "error") this.respond(replyOf(message, ""));
      this.#lose({kind: "disconnected", to: message.to});
    }
    this.#finish();
    return false;
  }

  /** Without a response, the broker may come to hold a key that nobody releases. */
  end() {
    if (this.#state === "sent") this.abandon();
  }

  /** @param {unknown} error */
  fail(error) {
    this.#finish();
    this.#reject(error);
    this.#lose({kind: "disconnected"});
  }

  /** Call it once a later event of the key is stored. */
  close() {
    this.#channel.close();
  }

  /** Lets the key expire. Only the end of its socket does that, so the other tenants reconnect. */
  abandon() {
    if (this.#state !== "over") this.#channel.disconnect();
  }

  #finish() {
    this.#state = "over";
    this.#unwatchPage();
  }
}

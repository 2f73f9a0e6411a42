// Renews the JWTs of subscriptions and holds before they expire, once for all that have the same one.

import {kTimerMax} from "./span.js";

/**
 * @typedef {import("./identity.js").Identity} Identity
 * @typedef {{token: string, identities: Set<Identity>, timer?: any}} Plan
 */

export class StreamTokens {
  #onChange;
  /** @type {Map<string, Plan>} */
  #byToken = new Map();
  /** @type {Map<Identity, Plan>} */
  #byIdentity = new Map();

  /** @param {() => void} onChange An identity that was in use has another token. */
  constructor(onChange) {
    this.#onChange = onChange;
  }

  /**
   * Plans the renewal of the identity's latest token.
   * @param {Identity} identity
   */
  use(identity) {
    const before = this.#byIdentity.get(identity);
    if (before?.token === identity.last) return;
    this.#plan(identity);
    if (before) this.#onChange();
  }

  /** @param {Identity} identity */
  forget(identity) {
    const plan = this.#byIdentity.get(identity);
    this.#byIdentity.delete(identity);
    if (!plan?.identities.delete(identity) || plan.identities.size > 0) return;
    clearTimeout(plan.timer);
    this.#byToken.delete(plan.token);
  }

  clear() {
    for (const identity of this.#byIdentity.keys()) this.forget(identity);
  }

  /** @param {Identity} identity */
  #plan(identity) {
    this.forget(identity);
    /** @type {Plan} */
    const plan = this.#byToken.get(identity.last) ?? {token: identity.last, identities: new Set()};
    this.#byToken.set(plan.token, plan);
    this.#byIdentity.set(identity, plan);
    if (plan.identities.add(identity).size === 1) this.#renewLater(plan);
  }

  /** @param {Plan} plan */
  #renewLater(plan) {
    const [first] = plan.identities;
    const ms = first?.renewalIn(plan.token) ?? Infinity;
    if (ms > kTimerMax) return;
    plan.timer = setTimeout(() => this.#renew(plan), ms);
    plan.timer.unref?.();
  }

  /**
   * The first signs in. The others may belong to other users, so they ask for their own token, which a callback that
   * caches now has.
   * @param {Plan} plan
   */
  async #renew(plan) {
    const {token, identities: [first, ...others]} = plan;
    await first.renew(token, {expiring: true});
    for (const identity of first.last === token ? [] : others) {
      if (!plan.identities.has(identity)) continue;
      await identity.renew(token, {expiring: false});
      await identity.renew(token, {expiring: true});
    }
    const renewed = [...plan.identities].filter(({last}) => last !== token);
    for (const identity of renewed) this.#plan(identity);
    if (renewed.length > 0) this.#onChange();
    this.#renewLater(plan);
  }
}

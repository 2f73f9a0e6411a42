// Ids without an event: locks and idempotency records for what a program does outside weir.

import {inMs, makeId, textOf} from "./encoding.js";
import {WeirError, isAbsence, unknownAnswer} from "./error.js";
import {escaped} from "./publishing.js";
import {requestOf} from "./request.js";
import {Tries} from "./tries.js";

/**
 * @typedef {import("./requests.js").Requests} Requests
 * @typedef {import("./weir.js").IdInfo} IdInfo
 */

/**
 * @param {Requests} requests
 * @param {string} method
 * @param {string} topic
 * @param {Record<string, unknown>} query
 * @param {import("./weir.js").CallOptions} options
 * @returns {Promise<IdInfo>}
 */
async function ask(requests, method, topic, query, {deadline, signal}) {
  const request = requestOf(method, `/v1/ids/${escaped(topic)}`, {query, repeat: true, deadline, signal});
  const tries = new Tries(request);
  try {
    const {text, body} = await requests.sendRequest(request, tries);
    if (body?.topic !== topic || typeof body.state !== "string") throw unknownAnswer(request.context, text);
    const {deliver_at: deliverAt, ...info} = body;
    return deliverAt ? {...info, deliverAt} : info;
  } catch (error) {
    // After a release whose response was lost, another owner may have claimed the id.
    throw error instanceof WeirError && error.status === 409 && tries.isMaybeDone ? tries.summary() : error;
  }
}

/**
 * @param {Requests} requests
 * @param {string} topic
 * @param {unknown} id
 * @param {import("./weir.js").IdOptions} options
 */
export async function findId(requests, topic, id, options) {
  try {
    return await ask(requests, "GET", topic, {id, source: options.source, consistency: "linear"}, options);
  } catch (error) {
    if (isAbsence(error)) return null;
    throw error;
  }
}

/**
 * Every claim has an owner, by which a retry recognises its first try.
 * @param {Requests} requests
 * @param {string} topic
 * @param {unknown} id
 * @param {import("./weir.js").ClaimIdOptions} options
 */
export async function claimId(requests, topic, id, options) {
  const owner = textOf(options.owner, "owner") || makeId();
  const query = {id, source: options.source, owner, lease: inMs(options.lease)};
  const info = await ask(requests, "PUT", topic, query, options);
  return {...info, isOwn: info.state === "claimed" && info.owner === owner};
}

/**
 * @param {Requests} requests
 * @param {string} topic
 * @param {unknown} id
 * @param {unknown} owner
 * @param {import("./weir.js").IdOptions} options
 */
export async function releaseId(requests, topic, id, owner, options) {
  await ask(requests, "DELETE", topic, {id, source: options.source, owner}, options);
}

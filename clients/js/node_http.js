// Requests through node:http and node:https, which take a third of the processor time of Node's fetch().

import {kIsNode} from "./runtime.js";
import {kOwnTraces} from "./trace.js";

// Shorter than the idle timeouts of brokers and proxies, so that no request meets a connection that is being closed.
const kIdleMs = 4_000;

/**
 * @typedef {import("./transports.js").Transport} Transport
 * @typedef {{request: Function, agent: {destroy: () => void}}} Protocol
 */

/** @param {string} name @returns {Promise<Protocol>} */
async function load(name) {
  // Not a literal, so that bundlers for browsers leave it alone.
  const {request, Agent} = await import(/* webpackIgnore: true */ /* @vite-ignore */ name);
  return {request, agent: new Agent({keepAlive: true, timeout: kIdleMs})};
}

/**
 * Whether this is Node, and fetch() is as Node made it. A program that has replaced fetch(), or has given it a proxy or
 * certificates with undici's setGlobalDispatcher(), expects its requests there.
 */
export function canReplaceFetch() {
  const global = /** @type {any} */ (globalThis);
  if (!kIsNode || !/undici/i.test(String(global.fetch))) return false;
  const [first, second] = [1, 2].map((version) => global[Symbol.for(`undici.globalDispatcher.${version}`)]);
  // From undici 8 on, the first only wraps the second, unless an earlier undici has replaced it.
  return isDefault(second) && (isDefault(first) || (!!second && first.constructor.name === "Dispatcher1Wrapper"));
}

/** @param {any} dispatcher */
function isDefault(dispatcher) {
  if (!dispatcher) return true;
  const options = Object.getOwnPropertySymbols(dispatcher).find(({description}) => description === "options");
  return dispatcher.constructor.name === "Agent" && options !== undefined && !dispatcher[options].connect;
}

/**
 * @param {any} response an IncomingMessage
 * @param {string} text its body
 * @returns {import("./transports.js").Reply}
 */
function replyOf({statusCode: status, headers}, text) {
  const get = (/** @type {string} */ name) => headers[name.toLowerCase()] ?? null;
  return {status, ok: status >= 200 && status < 300, headers: {get}, fields: headers, text: async () => text};
}

/**
 * Returns a transport with its own keep-alive connections. Idle ones do not keep the process alive.
 */
export function nodeTransport() {
  /** @type {Record<string, Promise<Protocol>>} */
  const protocols = {};
  /** @type {Transport} */
  const send = async ({scheme, hostname, port, prefix}, {method, path, headers, body}, span) => {
    const {request, agent} = await (protocols[scheme] ??= load(`node:${scheme}`));
    return new Promise((resolve, reject) => {
      if (span.isOver) throw span.reason;
      // As fetch() does, name the reason as the cause.
      const fail = (/** @type {unknown} */ cause) => reject(new Error("the request failed", {cause}));
      const options = {agent, hostname, port, method, path: prefix + path, headers};
      const sent = request(options, (/** @type {any} */ response) => {
        let text = "";
        span.touch();
        response.setEncoding("utf8").on("error", fail);
        response.on("data", (/** @type {string} */ piece) => {
          text += piece;
          span.touch();
        });
        response.on("end", () => {
          unwatch();
          resolve(replyOf(response, text));
        });
      });
      // A tracer may have added these.
      if (headers.prefer === kOwnTraces) for (const name of ["traceparent", "tracestate"]) sent.removeHeader(name);
      const unwatch = span.onEnd(() => {
        reject(span.reason);
        sent.destroy();
      });
      sent.on("error", fail).end(body, () => span.touch());
    });
  };
  const close = () => Object.values(protocols).forEach(async (protocol) => (await protocol).agent.destroy());
  return {send, close};
}

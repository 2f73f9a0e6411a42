// What differs between browsers, Node, Bun, Deno, workerd and React Native.

const kGlobal = /** @type {any} */ (globalThis);
const kAgent = kGlobal.navigator?.userAgent;

export const kIsBrowser = "document" in globalThis || "importScripts" in globalThis;
export const kIsNode = kGlobal.process?.release?.name === "node" && (kAgent ?? "Node.js").startsWith("Node.js");
/** A real page or web worker has no asynchronous context, and so no other user for each call. */
export const kServesOneUser = kIsBrowser && !kGlobal.process?.versions?.node;
/**
 * In workerd, timers and connections belong to the incoming request that made them, and vanish with it. A client that
 * outlives requests must not let one call depend on what another has begun.
 */
export const kEndsWithRequest = kAgent === "Cloudflare-Workers" || "WebSocketPair" in globalThis;

/**
 * Returns a function that runs a job in the asynchronous context of this call, one job at a time. Every runtime keeps
 * the context of a `then`, while only some offer AsyncLocalStorage.snapshot().
 * @returns {(job: () => unknown) => Promise<unknown>}
 */
export function captureContext() {
  /** @type {(job: () => void) => void} */
  let start;
  /** @type {() => void} */
  const wait = () => void new Promise((resolve) => start = resolve).then((job) => (wait(), job()));
  wait();
  return (job) => new Promise((resolve) => start(() => resolve((async () => job())())));
}

/** Whether fetch() hands out a body before it has ended. React Native's does not. */
export const canStream = () => "ReadableStream" in globalThis && "body" in Response.prototype;

/** Whether the device says that it has no network. A broker on the device itself may be reachable all the same. */
export const isOffline = () => kGlobal.navigator?.onLine === false;

/**
 * Calls back when the device goes online or offline. Returns the function that cancels this.
 * @param {() => void} callback
 */
export function onNetworkChange(callback) {
  const names = "onLine" in (kGlobal.navigator ?? {}) ? ["online", "offline"] : [];
  for (const name of names) kGlobal.addEventListener?.(name, callback);
  return () => names.forEach((name) => kGlobal.removeEventListener?.(name, callback));
}

/**
 * Calls back when the user navigates away from this page. Returns the function that cancels this.
 * @param {() => void} callback
 */
export function onPageHide(callback) {
  if (!("document" in globalThis)) return () => {};
  kGlobal.addEventListener?.("pagehide", callback);
  return () => void kGlobal.removeEventListener?.("pagehide", callback);
}

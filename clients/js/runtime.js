// What differs between browsers, Node, Bun, Deno, workerd and React Native.

const kGlobal = /** @type {any} */ (globalThis);
const kAgent = kGlobal.navigator?.userAgent;

export const kIsBrowser = "document" in globalThis || "importScripts" in globalThis;
export const kIsNode = kGlobal.process?.release?.name === "node" && (kAgent ?? "Node.js").startsWith("Node.js");
/**
 * In workerd, timers and connections belong to the incoming request that made them, and vanish with it. A client that
 * outlives requests must not let one call depend on what another has begun.
 */
export const kEndsWithRequest = kAgent === "Cloudflare-Workers" || "WebSocketPair" in globalThis;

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

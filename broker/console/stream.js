// Follows an answer that does not end, line by line, and goes on where it broke off.

/** The broker's URL, with the path under which a proxy may serve it. The console's files are in its `/ui/`. */
export const kBroker = new URL("..", import.meta.url).href.slice(0, -1);

/** With each request, so that the list of connections can tell the console from clients. */
export const kAgentHeader = {"Weir-Console": "1"};

/** Longer than the pause between the heartbeats of any stream. */
const kSilenceMsMax = 40_000;
const kPauseMs = 500;
const kPauseMsMax = 5000;

/**
 * @typedef {object} Wanted
 * @property {() => string} path  asked before each try: says where to go on
 * @property {{[name: string]: string}} headers
 * @property {(line: string) => void} take
 * @property {(state: "open" | "broken" | "refused", why: string, status: number) => void} tell  "refused" is the end
 */

export class Stream {
  #wanted;
  #isStopped = false;
  #request = new AbortController();
  /**
   * Resolved when the reader wants more.
   * @type {Promise<void>}
   */
  #isWanted = Promise.resolve();
  #go = () => {};

  /** @param {Wanted} wanted */
  constructor(wanted) {
    this.#wanted = wanted;
    document.addEventListener("visibilitychange", this.#look);
    this.#run();
  }

  stop() {
    this.#isStopped = true;
    document.removeEventListener("visibilitychange", this.#look);
    this.#go();
    this.#request.abort();
  }
  /** Takes no more lines. The broker then waits, and nothing is lost. */
  hold() {
    this.#isWanted = new Promise((go) => (this.#go = go));
  }
  go() {
    this.#go();
  }

  // Browsers open six connections to a broker, for all its pages. One that nobody sees keeps none.
  #look = () => {
    if (document.hidden) this.#request.abort();
  };

  async #run() {
    for (let pause = kPauseMs; !this.#isStopped;) {
      await isVisible();
      if (this.#isStopped) return;
      const began = Date.now();
      const {why, status} = await this.#once();
      if (this.#isStopped) return;
      const isFinal = status >= 400 && status < 500 && status !== 408 && status !== 429;
      this.#wanted.tell(isFinal ? "refused" : "broken", why, status);
      if (isFinal) return this.stop();
      pause = Date.now() - began > kPauseMsMax ? kPauseMs : Math.min(pause * 2, kPauseMsMax);
      if (!document.hidden) await new Promise((done) => setTimeout(done, pause));
    }
  }

  /** Returns when the stream has ended. */
  async #once() {
    this.#request = new AbortController();
    const {signal} = this.#request;
    try {
      const headers = {...this.#wanted.headers, ...kAgentHeader, Accept: "application/x-ndjson"};
      const response = await fetch(kBroker + this.#wanted.path(), {headers, signal});
      if (!response.ok || !response.body) return {why: await reason(response), status: response.status};
      this.#wanted.tell("open", "", response.status);
      await this.#read(response.body.getReader());
      return {why: "the broker has ended the stream", status: 0};
    } catch (error) {
      return {why: "the broker does not answer", status: 0};
    }
  }

  /** @param {ReadableStreamDefaultReader<Uint8Array>} reader */
  async #read(reader) {
    const decoder = new TextDecoder();
    let rest = "";
    while (!this.#isStopped) {
      const silence = setTimeout(() => this.#request.abort(), kSilenceMsMax);
      const {done, value} = await reader.read().finally(() => clearTimeout(silence));
      if (done) return;
      const lines = (rest + decoder.decode(value, {stream: true})).split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines) {
        await this.#isWanted;
        if (this.#isStopped) return;
        if (line !== "") this.#wanted.take(line);
      }
    }
  }
}

/** @returns {Promise<void>} */
function isVisible() {
  if (!document.hidden) return Promise.resolve();
  return new Promise((done) => {
    document.addEventListener("visibilitychange", () => done(isVisible()), {once: true});
  });
}

/**
 * What a refusal says.
 * @param {Response} response
 */
export async function reason(response) {
  const text = await response.text();
  try {
    const problem = JSON.parse(text);
    return String(problem.detail ?? problem.title);
  } catch (error) {
    return `the answer is ${response.status} ${text.slice(0, 200)}`;
  }
}

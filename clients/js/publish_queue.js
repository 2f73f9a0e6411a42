// A client's publishes, in the order of the calls. One request is in flight, because a second could overtake a first
// that is retried. It carries as many of the oldest calls as can share it, which
// takes equal tokens.

import {CallTokens} from "./call_tokens.js";
import {WeirError, closedError, copyOf, fromProblem, unknownAnswer} from "./error.js";
import {sharersOf, tooLate} from "./identity.js";
import {KeyOrder} from "./key_order.js";
import {nameOfKey} from "./keys.js";
import {pauseAfter} from "./members.js";
import {Pace} from "./pace.js";
import {explain, pathOf, renameDueTime, resultOf, shareOf, topicWrite} from "./publishing.js";
import {requestOf} from "./request.js";
import {kEndsWithRequest} from "./runtime.js";
import {areResultsOf, bodyOf, canShare, eventCountOf, isAtomic, isRefusal} from "./shared_request.js";
import {Span, kTimerMax, onAbort} from "./span.js";
import {Stalls} from "./stalls.js";
import {Tries} from "./tries.js";

// About what a call takes in memory beside its events.
const kCallBytes = 700;
// A call whose time is up waits for a request that ends this soon after: the request knows more about the failure.
const kSlackMs = 20;
// In workerd, each call shows this often that it still runs. A sender that has missed five times has vanished.
const kAttendMs = 100;
const kVanishedMs = 5 * kAttendMs;
// A program that blocks the event loop during each request would never get a response.
const kStallsMax = 3;

/**
 * @typedef {object} Work
 * @property {string} topic
 * @property {import("./encoding.js").EncodedEvents} events
 * @property {import("./publishing.js").Write} [write] the request of a call that is more than plain events
 * @property {boolean} [isList] Its result is that of publishAll().
 * @property {import("./weir.js").Expectation} [expect] the next offset of its topic
 *
 * @typedef {object} State
 * @property {import("./identity.js").Identity} identity
 * @property {number} size in characters
 * @property {unknown} body of its own request
 * @property {number} began by performance.now()
 * @property {number} seenAt when it last ran attend(), by performance.now()
 * @property {number | undefined} deadline its own
 * @property {AbortSignal | undefined} signal
 * @property {number} callsMax how many calls a request may carry that begins with this one
 * @property {number} stalls how many of its requests ran out of time while the program computed
 * @property {Tries | undefined} tries of the last request that carried it
 * @property {ReturnType<typeof setTimeout> | undefined} timer
 * @property {(() => void) | undefined} unwatch
 * @property {(() => void) | undefined} wake ends its pause in attend()
 * @property {Promise<unknown> | undefined} after its token's load and the earlier holds and removals of its keys,
 *     until they are over
 * @property {Promise<void> | undefined} left settles when it leaves the queue; made for whoever waits for that
 * @property {(() => void) | undefined} onLeave
 * @property {(result: any) => void} resolve
 * @property {(error: unknown) => void} reject
 *
 * @typedef {Work & State} Call
 * @typedef {{waiting: number, end: number, stop?: AbortController, tries: Tries}} Flight
 */

/** @param {Work} call */
const contextOf = ({write, topic}) => write?.request.context ?? `POST ${pathOf(topic)}`;

/** @param {Work} call */
const keysOf = ({topic, events}) => events.names.map((name) => nameOfKey(name.topic ?? topic, name.key));

/** @param {Call} call */
const leaving = (call) => call.left ??= new Promise((resolve) => call.onLeave = resolve);

export class PublishQueue {
  #requests;
  #newIdentity;
  #tokens = new CallTokens({
    has: (call) => this.#calls.has(call),
    timeLeft: (call) => this.#timeLeft(call),
    fail: (call, error) => this.#fail(call, error),
  });
  #bytesMax;
  /**
   * The calls that are not settled, the oldest first.
   * @type {Set<Call>}
   */
  #calls = new Set();
  #bytes = 0;
  #order = new KeyOrder();
  /**
   * The call that found the queue idle. Requests are sent in its asynchronous context, which tracers follow.
   * @type {Call | undefined}
   */
  #opener;
  /** When the opener was last seen to run, by performance.now(). */
  #openerSeenAt = 0;
  #stalls;
  #pace;
  /**
   * The wait for a rate limit.
   * @type {Span | undefined}
   */
  #slowdown;
  /** @type {Flight | undefined} */
  #flight;
  /** When a broker last accepted or refused a request for good, by performance.now(). */
  #progressAt = -Infinity;
  /** Whether a request has failed since then. */
  #hasFailed = false;
  /**
   * Set when the queue is closed.
   * @type {(() => void) | undefined}
   */
  #onEmpty;
  /** @type {Promise<void> | undefined} */
  #ready;
  #becomeReady = () => {};

  /** @param {import("./requests.js").Requests} requests @param {{queueBytes?: number}} options */
  constructor(requests, {queueBytes = 64 * 2 ** 20}) {
    this.#requests = requests;
    this.#newIdentity = sharersOf(requests.newIdentity);
    this.#bytesMax = queueBytes;
    this.#pace = new Pace(requests.answerTimeout);
    this.#stalls = new Stalls(requests.deadline, () => this.#calls.size > 0, (ms) => this.#postpone(ms));
  }

  /**
   * Resolves with the body of the response that the call would get alone.
   * @param {Work} work
   * @param {number | undefined} deadline
   * @param {AbortSignal | undefined} signal
   * @returns {Promise<any>}
   */
  add({topic, events, write, expect, isList}, deadline, signal) {
    return new Promise((resolve, reject) => {
      if (signal?.aborted) throw signal.reason;
      if (this.#onEmpty) throw closedError();
      if (this.#bytes >= this.#bytesMax && (this.#hasFailed || this.#flight?.tries.count)) {
        const detail = `not sent, because requests fail and ${this.#bytes} bytes are queued; await ready() first`;
        const context = contextOf({topic, events, write});
        throw explain(new WeirError("overloaded", detail, {context, safeToRetry: true}), events);
      }
      // A call with its own request holds its events twice.
      const body = write?.request.wishes.body;
      const size = write ? 2 * (body?.length ?? 0) :
        events.lines.reduce((sum, line) => sum + topic.length + line.length + 12, 0);
      const [identity, began] = [this.#newIdentity(), performance.now()];
      /** @type {Call} */
      const call = {topic, events, write, expect, isList, identity, size, body, began, seenAt: began, deadline, signal,
        callsMax: Infinity, stalls: 0, tries: undefined, timer: undefined, unwatch: undefined, wake: undefined,
        after: undefined, left: undefined, onLeave: undefined, resolve, reject};
      const earlier = this.#order.isEmpty ? [] : this.#order.earlier(keysOf(call));
      call.unwatch = signal && onAbort(signal, () => this.#leave(call) && reject(signal.reason));
      this.#calls.add(call);
      this.#bytes += size + kCallBytes;
      this.#expireIn(deadline ?? this.#requests.deadline, call);
      if (identity.isPersonal) earlier.push(this.#tokens.load(call));
      if (earlier.length > 0) call.after = Promise.all(earlier).then(() => call.after = undefined);
      if (this.#calls.size === 1) this.#pace.resume();
      if (kEndsWithRequest) this.#attend(call);
      else if (!this.#opener) this.#sendAll(call);
    });
  }

  /**
   * Makes a call that has its own requests, after the earlier calls of its keys and before later ones. Without keys, it
   * follows all queued calls.
   * @template T
   * @param {string[]} names by nameOfKey()
   * @param {AbortSignal | undefined} signal
   * @param {() => Promise<T>} call
   * @param {KeyOrder} [order] the caller's own, for workerd
   */
  inTurn(names, signal, call, order) {
    // The calls of others may have vanished with their incoming request.
    if (kEndsWithRequest) return (order ?? new KeyOrder()).run(names, [], signal, call);
    const isEarlier = (/** @type {Call} */ one) => names.length === 0 || keysOf(one).some((key) => names.includes(key));
    return this.#order.run(names, [...this.#calls].filter(isEarlier).map(leaving), signal, call);
  }

  /** Takes no more calls. Resolves when all have settled. */
  close() {
    return new Promise((resolve) => {
      this.#onEmpty = () => resolve(undefined);
      if (this.#calls.size === 0) this.#onEmpty();
    });
  }

  /** Resolves when the queue is below its bound. Now and then it lets the event loop send what is queued. */
  async ready() {
    if (this.#stalls.isTurnDue) await this.#stalls.turn();
    while (this.#bytes >= this.#bytesMax) await (this.#ready ??= new Promise((resolve) => this.#becomeReady = resolve));
  }

  /**
   * Waiting behind calls that succeed is no failure, so only a deadline of the call itself includes that time.
   * @param {Call} call
   */
  #endOf({began, deadline}) {
    return deadline === undefined ? Math.max(began, this.#progressAt) + this.#requests.deadline : began + deadline;
  }

  /** @param {Call} call */
  #timeLeft(call) {
    this.#stalls.check();
    return this.#endOf(call) - performance.now();
  }

  /**
   * The same holds for the time in which the program let nothing be sent.
   * @param {number} ms
   */
  #postpone(ms) {
    const now = performance.now();
    if (this.#progressAt < now) this.#progressAt = Math.min(this.#progressAt + ms, now);
    for (const call of this.#calls) if (call.deadline === undefined) call.began = Math.min(call.began + ms, now);
  }

  /** @param {number} ms @param {Call} call */
  #expireIn(ms, call) {
    call.timer = setTimeout(() => this.#expire(call), Math.min(Math.ceil(ms), kTimerMax));
  }

  /** @param {Call} call */
  #expire(call) {
    const [left, flight] = [this.#timeLeft(call), this.#flight];
    if (left > 0) return this.#expireIn(left, call);
    if (flight && call.tries === flight.tries && flight.end - this.#endOf(call) < kSlackMs && !kEndsWithRequest) {
      return this.#expireIn(kSlackMs, call);
    }
    const detail = "not sent, because earlier publishes of this client were in flight all the time";
    const trouble = call.after && call.identity.trouble;
    this.#fail(call, trouble ?? call.tries?.summary() ?? new WeirError("unreachable", detail, {safeToRetry: true}));
  }

  /**
   * Takes a call out of the queue, and out of further tries. Returns false if it had left before.
   * @param {Call} call
   */
  #leave(call) {
    if (!this.#calls.delete(call)) return false;
    clearTimeout(call.timer);
    call.unwatch?.();
    call.wake?.();
    call.onLeave?.();
    this.#bytes -= call.size + kCallBytes;
    if (this.#ready && this.#bytes < this.#bytesMax) {
      this.#ready = undefined;
      this.#becomeReady();
    }
    const flight = this.#flight;
    if (flight && call.tries === flight.tries && --flight.waiting === 0) flight.stop?.abort();
    if (this.#calls.size > 0) return true;
    this.#slowdown?.abort();
    this.#onEmpty?.();
    // At once, so that the caller's next publish is sent in its own context.
    if (!flight) this.#opener = undefined;
    return true;
  }

  /** @param {Call} call @param {unknown} error which other calls may get, too */
  #fail(call, error) {
    if (!this.#leave(call)) return;
    const own = error instanceof WeirError ? copyOf(error, contextOf(call)) : error;
    call.reject(explain(own, call.events, call.body));
  }

  /**
   * In workerd, the sender vanishes with the incoming request that it runs in. So each call sends only until it has
   * settled, and the others watch it, each in its own request.
   * @param {Call} call
   */
  async #attend(call) {
    const span = new Span(Infinity, undefined);
    while (this.#calls.has(call)) {
      const now = performance.now();
      if (this.#opener !== call && (!this.#opener || now - this.#openerSeenAt > kVanishedMs)) this.#sendAll(call);
      if (this.#opener === call) this.#openerSeenAt = now;
      call.seenAt = now;
      // The load of a token vanishes with its request, too.
      const [first] = this.#calls;
      if (first.after && now - first.seenAt > kVanishedMs) this.#fail(first, tooLate());
      await span.pause(kAttendMs, new Promise((resolve) => call.wake = () => resolve(undefined)));
    }
  }

  /** @param {Call} opener */
  async #sendAll(opener) {
    this.#opener = opener;
    if (!kEndsWithRequest) this.#stalls.watch();
    const isNeeded = () => (kEndsWithRequest ? this.#calls.has(opener) : this.#calls.size > 0);
    // Lets the code that made this call make its others.
    await undefined;
    while (this.#opener === opener && isNeeded()) {
      const [first] = this.#calls;
      await (first.after ? Promise.race([first.after, leaving(first)]) : this.#send(this.#oldest()));
    }
    if (this.#opener !== opener) return;
    this.#opener = undefined;
    const [next] = this.#calls;
    next?.wake?.();
  }

  /** The calls of the next request. */
  #oldest() {
    const [first] = this.#calls;
    if (!canShare(first)) return [first];
    const calls = [];
    const topics = new Set();
    let [size, count] = [0, 0];
    for (const call of this.#calls) {
      size += call.size;
      count += call.events.lines.length;
      const isFull = size > this.#pace.size || count > this.#pace.events || calls.length >= first.callsMax;
      // The broker checks all expectations before it stores an event.
      const mustWait = call.after || call.identity.last !== first.identity.last ||
          (call.write && (!canShare(call) || topics.has(call.topic)));
      if (call !== first && (mustWait || isFull)) break;
      calls.push(call);
      topics.add(call.topic);
    }
    return calls;
  }

  /**
   * Settles the calls, or leaves them in the queue for smaller requests.
   * @param {Call[]} calls
   */
  async #send(calls) {
    this.#stalls.check();
    const stalls = this.#stalls.count;
    try {
      await (calls.length === 1 ? this.#sendAlone(calls[0]) : this.#sendTogether(calls));
    } catch (error) {
      const failure = calls[0].tries?.last;
      if (failure?.error.code === "rate-limited") return this.#slowDown(calls, failure.pause, error);
      this.#stalls.check();
      if (this.#stalls.count > stalls && error instanceof WeirError && error.safeToRetry) {
        return this.#keepAfterStall(calls, error);
      }
      if (isRefusal(error)) this.#noteProgress();
      else if (error instanceof WeirError) this.#noteFailure();
      if (!isRefusal(error) || calls.length === 1) {
        for (const call of calls) this.#fail(call, error);
      } else if (error.problem.reason === "burst-exceeded" && error.problem.burst < eventCountOf(calls)) {
        this.#pace.cap(error.problem.burst);
      } else {
        for (const call of calls) call.callsMax = Math.ceil(calls.length / 2);
      }
    }
  }

  /**
   * Waits as a rate limit asks. Calls that have no time for that fail at once.
   * @param {Call[]} calls
   * @param {number} wait
   * @param {unknown} error
   */
  async #slowDown(calls, wait, error) {
    const pause = Math.max(wait, pauseAfter(0));
    const end = performance.now() + pause;
    // Had the earlier calls been sent one by one, these would have waited behind them for as long.
    if (this.#pace.rateLimited(wait)) this.#progressAt = end;
    else this.#hasFailed = true;
    for (const call of calls) if (this.#endOf(call) <= end + kSlackMs) this.#fail(call, error);
    if (this.#calls.size === 0) return;
    this.#slowdown = new Span(Infinity, undefined);
    await this.#slowdown.pause(pause);
  }

  /**
   * A request ran out of time while the program computed. Its calls stay queued if they have time left.
   * @param {Call[]} calls
   * @param {WeirError} error
   */
  #keepAfterStall(calls, error) {
    for (const call of calls) {
      if (this.#endOf(call) <= performance.now() || ++call.stalls > kStallsMax) this.#fail(call, error);
    }
  }

  /** @param {Call} call */
  async #sendAlone(call) {
    const write = call.write ?? topicWrite(call.topic, call.events, undefined);
    call.body = write.request.wishes.body;
    const response = await this.#fly(write.request, [call]);
    const result = write.read ? write.read(response, call.tries) : resultOf(write, response);
    if (this.#leave(call)) call.resolve(result);
  }

  /** @param {Call[]} calls */
  async #sendTogether(calls) {
    let sent = calls;
    // A call that has ended may have been told that nothing was stored.
    const compose = () => {
      sent = calls.filter((call) => this.#calls.has(call));
      return bodyOf(sent);
    };
    const path = isAtomic(calls) ? "/v1/batch" : "/v1/batch?atomic=false";
    const headers = {"Content-Type": "application/json"};
    const request = requestOf("POST", path, {headers, compose, repeat: true});
    const {text, body} = await this.#fly(request, calls);
    const results = body?.results;
    if (!areResultsOf(results, sent)) throw unknownAnswer(request.context, text);
    let at = 0;
    for (const call of sent) {
      const own = results.slice(at, at += call.events.lines.length);
      const [{problem, cursor}] = own;
      own.forEach(renameDueTime);
      if (problem) this.#fail(call, fromProblem(request.context, problem));
      else if (this.#leave(call)) call.resolve(call.isList ? shareOf(call.topic, own) : {results: own, cursor});
    }
  }

  /**
   * Tries the request for as long as one of its calls waits. Those whose token comes to differ are taken out of `calls`,
   * and stay queued.
   * @param {import("./requests.js").Request} request
   * @param {Call[]} calls
   */
  async #fly(request, calls) {
    const tries = new Tries(request, {isMaybeDone: calls.some((call) => call.tries?.isMaybeDone)});
    const end = calls.reduce((last, call) => Math.max(last, this.#endOf(call)), -Infinity);
    // A signal is expensive to make, and a lone call needs none but its own.
    // In workerd, only the request that has made a signal may abort it.
    const stop = calls.length > 1 && !kEndsWithRequest ? new AbortController() : undefined;
    for (const call of calls) call.tries = tries;
    const flight = this.#flight = {waiting: calls.length, end, stop, tries};
    const began = performance.now();
    try {
      const hasOwnTraces = calls.length > 1 || calls[0] !== this.#opener;
      const signal = stop?.signal ?? (kEndsWithRequest && hasOwnTraces ? undefined : calls[0].signal);
      const identity = this.#tokens.signerOf(calls, (end) => {
        for (const call of calls.splice(end)) call.tries = new Tries(request, {isMaybeDone: tries.isMaybeDone});
        flight.waiting = calls.filter((call) => this.#calls.has(call)).length;
      });
      const wishes = {...request.wishes, identity, hasOwnTraces, signal, isPaced: true};
      const response = await this.#requests.sendNow({...request, wishes}, tries, end - began);
      const size = calls.reduce((sum, call) => sum + call.size, 0);
      this.#pace.succeeded({calls: calls.length, events: eventCountOf(calls), size}, performance.now() - began);
      this.#noteProgress();
      return response;
    } finally {
      if (this.#flight === flight) this.#flight = undefined;
    }
  }

  #noteFailure() {
    this.#hasFailed = true;
    this.#pace.failed();
  }

  #noteProgress() {
    this.#progressAt = performance.now();
    this.#hasFailed = false;
  }
}

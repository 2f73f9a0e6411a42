// The types of weir-client, with their documentation. Times that are numbers are milliseconds.

/** Connects to a cluster. Nothing is sent before the first call. */
export function connect(options: ConnectOptions): Weir;

export interface ConnectOptions {
  /** `HOST:PORT`, `http://HOST` or `https://HOST`; one is enough, as the client learns the others from it. */
  servers: string | string[];
  /** Sent to these servers and to members of the cluster, and to nobody else. */
  token?: string | TokenCallback;
  /** Instead of `token`, in Node: a file that holds it. It is read for each request and after a 401. */
  tokenFile?: string | URL;
  /**
   * How long a call may take, with all its retries. Time spent queueing behind calls that succeed is not counted.
   * Default: 10 seconds.
   */
  deadline?: number;
  /** How long one broker may take to answer before another is asked. Default: 6 seconds. */
  answerTimeout?: number;
  /** A subscription connects again after this time without a heartbeat. Brokers send one every 15 s. Default: 40 s. */
  silenceTimeout?: number;
  /** False: use only `servers`, for instance because a proxy hides the members. */
  learnMembers?: boolean;
  /**
   * How many bytes of publishes may queue. Beyond that, `ready()` waits, and while requests fail, further publishes are
   * rejected with `overloaded`. Default: 64 MiB.
   */
  queueBytes?: number;
  /** Gets every request, in place of the global `fetch`, of `node:http` and of a browser's WebSocket. */
  fetch?: typeof fetch;
}

/**
 * Returns the current token. It is called for each request and each connection of a subscription, so cache a token that
 * is expensive to get. After a 401 it is called with `rejected: true`, and the request is retried if the token differs.
 */
export type TokenCallback = (why: {rejected: boolean}) => string | Promise<string>;

/** Names with values. */
export type Named<T> = Record<string, T> | Iterable<readonly [string, T]>;

export interface CallOptions {
  /** How long this call may take, queueing included. Default: the client's `deadline`. */
  deadline?: number;
  /** Ends the call: it rejects with the signal's reason, as `fetch` does. */
  signal?: AbortSignal;
}

export interface Weir {
  /**
   * Stores one event of up to 1 MiB and returns once it is on disk on a majority of the members. `data` is encoded
   * before the call returns; a value that JSON would lose, such as a Set or NaN, is rejected with its path.
   *
   * Events are stored in the order of the calls, also those of `publishAll` and `batch`. Concurrent calls share a
   * request, and an event that is refused fails only its own call.
   *
   * @example const {offset} = await weir.publish("orders/new", {sku: "A1"}, {id: "o-1001"});
   */
  publish(topic: string, data: unknown, options?: EventOptions & PublishOptions): Promise<Published>;
  /**
   * Stores all events in order, or none: up to 65,536, and 8 MiB of payload. Without events, nothing is sent.
   *
   * @example await weir.publishAll("readings", [{data: 21.4, key: "kitchen"}, {data: 19.0, key: "hall"}]);
   */
  publishAll(topic: string, events: Iterable<NewEvent>, options?: PublishOptions): Promise<PublishedAll>;
  /**
   * Stores events of several topics and commits a group, atomically.
   *
   * @example await weir.batch({publish: [{topic: "debits", data: 5}, {topic: "credits", data: 5}]});
   */
  batch(batch: Batch, options?: CallOptions): Promise<BatchStored>;
  /**
   * Backpressure for a loop that does not await each publish: resolves when less than `queueBytes` are queued.
   *
   * @example for (const row of rows) { await weir.ready(); weir.publish("rows", row).catch(console.error); }
   */
  ready(): Promise<void>;
  /**
   * The events of topics and patterns, in order, each once. A subscription begins when the loop does, and ends when the
   * loop is left or `signal` is aborted. If the connection is lost, it resumes on another.
   *
   * @example for await (const event of weir.subscribe("orders/**", {from: "earliest"})) console.log(event.data);
   */
  subscribe<T = any>(topics: string | string[], options?: SubscribeOptions): AsyncGenerator<WeirEvent<T>, void, void>;
  /**
   * A consumer group, whose workers share events. Nothing is sent. Keep the object: it creates the group at most once.
   *
   * @example await weir.group("billing").run("orders/new", (events, tx) => tx.publish("counts", events.length));
   */
  group(name: string): Group;
  /**
   * Sends any other request of the HTTP API, with the client's token and failover.
   *
   * @example const {body} = await weir.request("GET", "/v1/topics", {query: {prefix: "orders/"}});
   */
  request(method: string, path: string, options?: RequestOptions): Promise<Answer>;
}

/** What is stored with the data. */
export interface EventOptions {
  /** Stands for this event: publishing it again stores nothing. Default: one that is made for it. */
  id?: string | number | null;
  /** Part of the id's identity. */
  source?: string;
  /** Readers can filter by it. */
  key?: string | number;
  /** An object, a Map or Headers. Names are stored in lower case. */
  headers?: Named<string> | Headers;
  /**
   * Default: `application/json`, or `application/octet-stream` for bytes. With a JSON type, a string as `data` is JSON
   * text and is stored as it is. With any other type, `data` must be a string, which is stored as UTF-8, or bytes.
   */
  contentType?: string;
}

export interface NewEvent extends EventOptions {
  /** A JSON value, or bytes: an ArrayBuffer or a view of one. */
  data: unknown;
}

export interface PublishOptions extends CallOptions {
  /** Store only if this is the topic's next offset; otherwise the error is `expectation-failed`. */
  expect?: number;
}

/** Offsets and positions are below 2^53, so numbers hold them exactly. */
export interface Stored {
  offset: number;
  position: number;
  id: string | null;
  /** Whether it was stored before; then offset and position are those of the first time. */
  duplicate: boolean;
}

export interface Published extends Stored {
  topic: string;
  cursor: string;
}

export interface PublishedAll {
  topic: string;
  results: Stored[];
  stored: number;
  duplicates: number;
  /** Empty if there were no events. */
  cursor: string;
}

export interface Batch {
  publish?: (NewEvent & {topic: string})[];
  commit?: {group: string; cursor: string; lease?: string};
  /** Next offsets of topics; if one differs, nothing is stored. */
  expect?: Named<number>;
}

export interface BatchStored {
  results: (Published & {time: string})[];
  stored: number;
  duplicates: number;
  cursor: string | null;
  /** Up to where the group has finished. */
  committed?: string;
}

export interface WeirEvent<T = any> {
  topic: string;
  offset: number;
  position: number;
  /** Everything up to this event: `{from: "after:" + cursor}` goes on behind it. */
  cursor: string;
  time: string;
  id: string | null;
  source?: string;
  key?: string;
  headers: Record<string, string>;
  contentType: string;
  /** The JSON value; a string for UTF-8 text; a Uint8Array for everything else. */
  data: T;
  /** The published bytes as text, for signatures and for numbers that JSON.parse() rounds; undefined for bytes. */
  readonly text: string | undefined;
}

export interface SubscribeOptions extends CallOptions {
  /** `earliest`, `latest` (default), an offset, `-10`, a time, `after:CURSOR` or `group:NAME`. */
  from?: string | number | Date;
  /** The loop ends behind this offset, cursor or time. `latest`: behind the last event that exists when it begins. */
  until?: string | number | Date;
  /** Only events with this key. */
  key?: string | number;
  /** How long to look for a broker after a connection was lost. Default: for ever. */
  reconnectFor?: number;
  /** Hears what is no event, in its place between them. Without it, a gap is an error. */
  onNotice?: (notice: Notice) => void;
}

export type Notice =
  /** All existing events have been read. */
  | {kind: "caught-up"; cursor: string}
  /** Events were removed before they were read. Older brokers give neither `cause` nor the sentence `detail`. */
  | {kind: "gap"; cursor: string | undefined; missing: Missing; cause?: string; detail?: string}
  /** The connection broke; another follows. */
  | {kind: "lost"; error: unknown}
  | {kind: "resumed"; cursor: string | undefined; server: string};

export type Missing = {topic: string; from: number; to: number} | {from_position: number; to_position: number};

export interface Group {
  readonly name: string;
  /**
   * Takes events that no other worker has, or null if there are none. The first claim creates the group with `topics`
   * if it does not exist; if it is removed after that, the error is `not-found`. `null`: the topics that the group has.
   *
   * @example const claim = await group.claim("jobs", {wait: 5_000}); await claim?.commit();
   */
  claim(topics: string | string[] | null, options?: ClaimOptions): Promise<Claim | null>;
  /**
   * Claims events, passes them to `handler`, and stores what it published together with the commit. Events whose
   * handler throws are redelivered one at a time. Rejects if it cannot continue, as when the group was removed.
   *
   * Aborting `signal` stops it gracefully: a handler that returns is committed, the events of one that throws are given
   * back without counting a delivery, and then the promise resolves.
   */
  run(topics: string | string[] | null, handler: Handler, options?: RunOptions): Promise<void>;
  /** Creates the group if it does not exist. If it exists with other topics, the error is `conflict`. */
  create(topics: string | string[], options?: CreateOptions): Promise<void>;
  /**
   * Moves the group to a cursor, `earliest`, `latest` or a time, which cancels its leases. Returns the cursor after
   * which it continues.
   */
  seek(cursor: string | Date, options?: CallOptions): Promise<string>;
  /** Moves the group to the event at this offset of `topic`, which is needed if the group reads several. */
  seekTo(offset: number, topic?: string, options?: CallOptions): Promise<string>;
  /** Events that were lost or given back `maxDeliveries` times go to `topic`. `0` and `""` turn that off. */
  setDeadLetters(maxDeliveries: number, topic: string, options?: CallOptions): Promise<void>;
}

export type Handler = (events: WeirEvent[], tx: Transaction) => unknown;

export interface Transaction {
  /** Encodes the event now. It is stored when the handler returns, atomically with the commit. */
  publish(topic: string, data: unknown, options?: EventOptions): void;
}

export interface ClaimOptions extends CallOptions {
  /** Default: 10 events. */
  max?: number;
  /** How long no other worker gets them. Default: 30 seconds. */
  lease?: number;
  /** How long to wait for an event. Default: not at all. */
  wait?: number;
  /** Where a group begins that is created. Default: `earliest`. */
  from?: string | Date;
  /** Receives the error `gap` if events were removed before the group got them. Default: `console.warn`. */
  onGap?: (error: WeirError) => void;
}

export interface CreateOptions extends CallOptions {
  /** Where the group begins: `earliest` (default), `latest`, a cursor or a time. */
  from?: string | Date;
}

export interface Claim {
  lease: string;
  generation: number;
  /** When the lease ends. */
  expires: string;
  /** How often the event was handed out alone, this time included. 0: its range was never lost or given back. */
  deliveries: number;
  events: WeirEvent[];
  cursor: string;
  /** Events before these that were removed, by retention or with their topic. */
  gap: Missing | null;
  /** Marks the events as finished and stores results, or neither. After the lease has ended: `lease-lost`. */
  commit(publish?: (NewEvent & {topic: string})[], options?: CommitOptions): Promise<BatchStored>;
  /** Makes the lease last `span` from now on, 30 seconds by default. After the lease has ended: `lease-lost`. */
  renew(span?: number, options?: CallOptions): Promise<void>;
  /** Gives back what the lease still holds. The events come again one at a time. */
  nack(options?: NackOptions): Promise<void>;
}

export interface NackOptions extends CallOptions {
  /** Nobody gets the events before that. Default: 0. */
  delay?: number;
  /** A text, an error or an object. Its first line is kept for the dead letter. */
  reason?: unknown;
  /**
   * False: the events are not at fault, so this delivery does not count towards the group's limit. A cluster that is
   * not fully upgraded counts it all the same. Default: true.
   */
  count?: boolean;
}

export interface CommitOptions extends CallOptions {
  /** The cursor of the last event that is finished. Default: all of them. */
  through?: string;
  /** Next offsets of topics; if one differs, nothing is stored. */
  expect?: Named<number>;
}

export interface RunOptions {
  /** Events for each call of the handler, at most. Default: 10. */
  max?: number;
  /** If this worker dies, its events go to another within this time. Default: 30 seconds. */
  lease?: number;
  /** The lease is renewed while the handler works, for this time at most. Default: 10 minutes. */
  renewFor?: number;
  /** How long an event that fails stays away; twice as long each time, up to a minute. Default: 1 second. */
  delay?: number;
  /** Where a group begins that is created. Default: `earliest`. */
  from?: string | Date;
  /** Stops the worker gracefully. Any number of workers can share it. */
  signal?: AbortSignal;
  /**
   * Receives each failure and each gap, with the events it concerns. The worker continues, even if this throws.
   * Default: `console.error`.
   */
  onError?: (error: unknown, events: WeirEvent[]) => void;
}

export interface RequestOptions extends CallOptions {
  /** Parameters of the URL. An array repeats its parameter. */
  query?: Named<unknown> | URLSearchParams;
  headers?: Named<string> | Headers;
  /** A string or bytes as they are; anything else as JSON. */
  body?: unknown;
  /**
   * Whether the request may be carried out twice. If not, it ends with `outcome-unknown` when its answer is lost.
   * Default: true for GET and HEAD only.
   */
  repeat?: boolean;
}

export interface Answer {
  status: number;
  headers: Headers;
  /** JSON as a value, other text as a string, null if there is none. */
  body: any;
}

/** Every failure, but for aborted calls. */
export class WeirError extends Error {
  constructor(code: string, detail: string);
  /**
   * The name of a broker's error in the HTTP API, such as `id-reuse`, or one of: `unreachable`, `outcome-unknown`,
   * `bad-argument` (nothing was sent), `refused` (by something that is no broker).
   */
  code: string;
  /** Of the HTTP answer, if there was one. */
  status: number | null;
  readonly detail: string;
  /** Whether the same call can be made again. */
  safeToRetry: boolean;
  /** All that the broker said: `offset`, `next`, `missing`, `cursor`, … */
  readonly problem: Record<string, any>;
  /** The ids of the events that were to be published: with them, they can be published again. */
  ids: string[];
  /** Name, message, code, status, detail and `safeToRetry`, for structured logs. */
  toJSON(): Record<string, unknown>;
}

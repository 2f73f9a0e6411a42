// The types of weir-client, with their documentation. Times that are numbers are milliseconds.

/** Connects to a cluster. Nothing is sent before the first call. */
export function connect(options: ConnectOptions): Weir;

export interface ConnectOptions {
  /**
   * `HOST:PORT`, `http://HOST` or `https://HOST`, the last two also with a proxy's path. One is enough, as the client
   * learns the others from it. With a token, `HOST:PORT` beyond loopback means https.
   */
  servers: string | string[];
  /** Sent to these servers and to members of the cluster, and to nobody else. */
  token?: string | TokenCallback;
  /** Instead of `token`, in Node: a file that holds it. It is read for each request and after a 401. */
  tokenFile?: string | URL;
  /**
   * For how long a token callback that throws is retried, before calls and subscriptions that need a token fail with
   * `unauthenticated`. Their own time limits hold too. Time offline is not counted. Default: 60 seconds.
   */
  tokenRetry?: number;
  /**
   * How long a call may take, with all its retries. Time spent queueing behind calls that succeed is not counted, nor
   * is, for publishes, the time in which the program blocks the event loop. Default: 10 seconds.
   */
  deadline?: number;
  /**
   * For how long no byte of a response may come before the request is retried, on another broker if there is one. Each
   * retry after silence waits twice as long. Default: 6 seconds.
   */
  answerTimeout?: number;
  /**
   * A subscription connects again after this time without a heartbeat, and is `stale` after half of it. Brokers send
   * one every 15 s. Default: 40 s.
   */
  silenceTimeout?: number;
  /** False: use only `servers`, for instance because a proxy hides the members. */
  learnMembers?: boolean;
  /**
   * How many bytes of publishes may queue. Beyond that, `ready()` waits, and while requests fail, further publishes are
   * rejected with `overloaded`. Default: 64 MiB.
   */
  queueBytes?: number;
  /** Gets every request, in place of the global `fetch`, of `node:http` and of WebSockets. */
  fetch?: typeof fetch;
  /**
   * `auto` (default): subscriptions share a WebSocket, and use HTTP while none gets through; in workerd, and with
   * `fetch`, they use HTTP. `websocket`: they use nothing else. `http`: no WebSocket is opened.
   */
  transport?: "auto" | "websocket" | "http";
  /**
   * How many subscriptions may have an HTTP stream at the same time. More take turns. Default: 4 in a browser that is
   * not known to use HTTP/2, and else no limit.
   */
  httpStreams?: number;
}

/**
 * How the client's subscriptions, tables and holds are doing.
 *
 * - `idle`: there is none.
 * - `connecting`: one of them waits for a broker.
 * - `live`: a broker has confirmed each of them.
 * - `stale`: a heartbeat is overdue, or the broker says that it may lack events.
 * - `offline`: the device has no network, or no broker has responded to several tries. The client keeps trying.
 * - `signed-out`: one has ended because there is no valid token. This lasts until the next one begins.
 * - `closed`: after `close()`.
 */
export type State = "idle" | "connecting" | "live" | "stale" | "offline" | "signed-out" | "closed";

/**
 * Returns the current token. It is asked for each call, one at a time, so cache the token. It runs in the caller's
 * asynchronous context. Publishes share a request, and subscriptions a WebSocket, only while their tokens are equal.
 *
 * - `expiring`: the JWT of the subscriptions ends soon. A new one replaces it on their open WebSocket.
 * - `rejected`: a broker has responded with 401. The same token, or none, ends the call or subscription.
 */
export type TokenCallback = (why: {rejected: boolean; expiring: boolean}) => string | Promise<string>;

/** Names with values. */
export type Named<T> = Record<string, T> | Iterable<readonly [string, T]>;

/** Bytes stand for a key that is not UTF-8. */
export type Key = string | number | Uint8Array;

/** The next offset of a topic. One with several partitions needs `partition`. */
export type Expectation = number | {next: number; partition?: number};

export interface CallOptions {
  /** How long this call may take, queueing included. Default: the client's `deadline`. */
  deadline?: number;
  /** Ends the call: it rejects with the signal's reason, as `fetch` does. */
  signal?: AbortSignal;
}

export interface Weir {
  readonly state: State;
  /**
   * Calls the listener after each change of `state`. Returns the function that cancels this.
   *
   * @example weir.onState((state) => banner.hidden = state === "live");
   */
  readonly onState: (listener: (state: State) => void) => () => void;
  /**
   * Releases holds, ends subscriptions and tables without an error, stops workers gracefully, waits until the queued
   * publishes have settled, and closes the connections. Later calls fail with `closed`.
   */
  close(): Promise<void>;
  /**
   * Stores one event of up to 1 MiB and returns once it is on disk on a majority of the members. `data` is encoded
   * before the call returns; a value that JSON would lose, such as a Set or NaN, is rejected with its path.
   *
   * Events are stored in the order of the calls, also those of `publishAll` and `batch`. Concurrent calls share a
   * request, and an event that is refused fails only its own call.
   *
   * With `delay` or `deliverAt`, the result is `Scheduled`. So is that of any duplicate of an event that still waits.
   *
   * @example const {offset} = await weir.publish("orders/new", {sku: "A1"}, {id: "o-1001"});
   */
  publish(topic: string, data: unknown, options?: EventOptions & PublishOptions & Undelayed): Promise<Published>;
  publish(topic: string, data: unknown, options?: EventOptions & PublishOptions): Promise<Published | Scheduled>;
  /**
   * Stores all events in order, or none: up to 65,536, and 8 MiB of payload. Without events, nothing is sent.
   * `delay` or `deliverAt` in `options` holds for the events that have neither. So do `ttl` and `replace`; `last` marks
   * the final event.
   *
   * @example await weir.publishAll("readings", [{data: 21.4, key: "kitchen"}, {data: 19.0, key: "hall"}]);
   */
  publishAll(topic: string, events: Iterable<NewEvent & Undelayed>, options?: PublishOptions & Undelayed):
      Promise<PublishedAll>;
  publishAll(topic: string, events: Iterable<NewEvent>, options?: PublishOptions):
      Promise<PublishedAll<Stored | Omit<Scheduled, "topic">>>;
  /**
   * Stores events of several topics and commits a group, atomically. Without events and a commit, nothing is sent.
   *
   * @example await weir.batch({publish: [{topic: "debits", data: 5}, {topic: "credits", data: 5}]});
   */
  batch(batch: Batch<Undelayed>, options?: BatchOptions): Promise<BatchStored>;
  batch(batch: Batch<DelayOptions>, options?: BatchOptions): Promise<BatchStored<Scheduled>>;
  /**
   * Cancels a delayed event, which frees its id. False: no event waits with this id; it was delivered, cancelled before
   * or never scheduled. If a response is lost and the retry finds the id free, the error is `outcome-unknown`. It takes
   * effect in the order of the calls, with publishes. In a topic that ignores ids, the error is `conflict`.
   *
   * @example await weir.cancel("reminders", "cart-7");
   */
  cancel(topic: string, id: string | number, options?: CancelOptions): Promise<boolean>;
  /** Where the event of an id is, or who has claimed it; null if the topic does not know the id. */
  findId(topic: string, id: string | number, options?: IdOptions): Promise<IdInfo | null>;
  /**
   * Claims an id without an event, as a lock or an idempotency record. `isOwn`: the claim is this owner's, who extends
   * it by the same call, and makes it permanent by one without `lease`.
   *
   * @example const {isOwn, owner} = await weir.claimId("mails", "welcome-7", {lease: 30_000});
   */
  claimId(topic: string, id: string | number, options?: ClaimIdOptions): Promise<IdInfo & {isOwn: boolean}>;
  /** Ends the claim of this owner. If the id has another, or an event, the error has the status 409. */
  releaseId(topic: string, id: string | number, owner: string, options?: IdOptions): Promise<void>;
  /**
   * The latest event of a key; null if it has none or is deleted. The key `""` stands for the events without a key.
   *
   * @example const price = (await weir.getKey("prices", "tea"))?.data;
   */
  getKey<T = any>(topic: string, key: Key, options?: GetKeyOptions): Promise<(WeirEvent<T> & MaybeStale) | null>;
  /**
   * Deletes a key by publishing a tombstone, in the order of the calls. The key need not exist.
   *
   * @example await weir.deleteKey("prices", "tea");
   */
  deleteKey(topic: string, key: Key, options?: DeleteKeyOptions & Undelayed): Promise<Published>;
  deleteKey(topic: string, key: Key, options?: DeleteKeyOptions): Promise<Published | Scheduled>;
  /**
   * Publishes an event whose key lasts while this client is connected, and about one `ttl` longer. The client publishes
   * it again after a reconnect, and if the key is deleted or replaced by an event without a `ttl`. Without a WebSocket,
   * it does so three times in each `ttl`, and cannot notice that the key is taken. All calls of a client for one key
   * take effect in their order.
   *
   * @example const hold = await weir.hold("online", {typing: false}, {key: "ann/tab-1", ttl: 10_000});
   */
  hold<T = any>(topic: string, data: T, options: HoldOptions): Promise<Hold<T>>;
  /**
   * Removes the event at an offset, or all that a read of the topic or pattern with these filters returns, and weir's
   * own copies of them. Returns how many events. It follows earlier publishes, and is safe to retry; after a lost
   * response, the error is `outcome-unknown`. `deadline` holds for each request of up to 1,000 events. In a
   * compacted topic, the latest event of a key is the error `conflict`.
   *
   * @example const count = await weir.removeEvents("chat", {key: "ann"});
   */
  removeEvents(topic: string, options: RemoveEventsOptions & {report: true}): Promise<RemovalReport>;
  removeEvents(topic: string, options: RemoveEventsOptions): Promise<number>;
  /**
   * Backpressure for a loop that does not await each publish: resolves when less than `queueBytes` are queued. It
   * also lets the event loop send them, however much the loop computes.
   *
   * @example for (const row of rows) { await weir.ready(); weir.publish("rows", row).catch(console.error); }
   */
  ready(): Promise<void>;
  /**
   * One page of stored events. A topic that does not exist is empty. Forward, events that were removed unread are the
   * error `gap`.
   *
   * @example const {events, next} = await weir.read("rooms/7/*", {order: "desc", limit: 50});
   */
  read<T = any>(topics: string | string[], options?: ReadOptions): Promise<Page<T>>;
  /**
   * The events of topics and patterns, in order, each once. A subscription begins with the loop or with `subscribed()`,
   * and ends when the loop is left or `signal` is aborted. If the connection is lost, it resumes on another. One of a
   * single topic also ends where that topic is closed.
   *
   * @example for await (const event of weir.subscribe("orders/**", {from: "earliest"})) console.log(event.data);
   */
  subscribe<T = any>(topics: string | string[], options?: SubscribeOptions): Subscription<T>;
  /**
   * The latest event of each key of these topics and patterns, kept current until it is closed. It starts at once.
   *
   * @example const prices = weir.table("prices", {onChange: () => render([...prices])});
   */
  table<T = any>(topics: string | string[], options?: TableOptions<T>): Table<T>;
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

/** When an event becomes part of its topic, up to 366 days ahead. At most one of the two. Default: at once. */
export interface DelayOptions {
  /** After this time, counted from when the broker receives it. */
  delay?: number;
  /** At this time: a Date or RFC 3339 text. A time in the past is due at once. */
  deliverAt?: Date | string;
}

/** What an event ends: its topic, its key after some time, or an earlier delayed event. */
export interface LifetimeOptions {
  /** Closes the topic: later events get `topic-closed`. Not with a delay or `ttl`, nor in a topic with partitions. */
  last?: boolean;
  /** Needs a key. If this is still its latest event after that time, the broker publishes a tombstone. */
  ttl?: number;
  /** Needs a key and a delay. Replaces the delayed event that waits with the same topic, source and key. */
  replace?: boolean;
}

/** Selects the result types that have an offset. */
export interface Undelayed {
  delay?: undefined;
  deliverAt?: undefined;
}

export interface IdOptions extends CallOptions {
  /** The `source` to which the id belongs. */
  source?: string;
}

export interface CancelOptions extends IdOptions {}

export interface ClaimIdOptions extends IdOptions {
  /** Who claims it. Default: a name that is made for this call. */
  owner?: string;
  /** How long the claim lasts: 100 ms to 12 hours. Default: as long as the topic remembers ids. */
  lease?: number;
}

export interface IdInfo {
  topic: string;
  id: string;
  state: "published" | "scheduled" | "replaced" | "claimed";
  time?: string;
  /** Of its event. */
  partition?: number;
  offset?: number;
  deliverAt?: string;
  /** Of its claim. */
  owner?: string;
  expires?: string;
}

/** What is stored with the data. */
export interface EventOptions extends DelayOptions, LifetimeOptions {
  /** Stands for this event: publishing it again stores nothing. Default: one that is made for it. */
  id?: string | number | null;
  /** Part of the id's identity. With the right `pub-self`, leave it out: the broker sets it. */
  source?: string;
  /** Readers can filter by it. */
  key?: string | number;
  /**
   * An object, a Map or Headers. Names are stored in lower case. Unless they name a trace, that of OpenTelemetry's
   * active span is added.
   */
  headers?: Named<string> | Headers;
  /**
   * Default: `application/json`, or `application/octet-stream` for bytes. With a JSON type, a string as `data` is JSON
   * text and is stored as it is. With any other type, `data` must be a string, which is stored as UTF-8, or bytes.
   */
  contentType?: string;
  /** The event deletes its key. Its `data` is null. */
  tombstone?: boolean;
  /** The producer's time, as Kafka's clients see it. A number counts milliseconds since 1970. */
  created?: string | number | Date;
  /** A key of any bytes, also of none. `key` overrides it. */
  keyBytes?: Uint8Array;
  /** Stored in this order, before `headers`. */
  rawHeaders?: RawHeader[];
}

/** A header as Kafka's clients have them: in any case, repeated, or with a null value. Bytes where it is not UTF-8. */
export interface RawHeader {
  name: string | Uint8Array;
  value: string | Uint8Array | null;
}

export interface GetKeyOptions extends CallOptions {
  /**
   * `linear` (default): the result reflects every write that was acknowledged before the call. `stale`: one member
   * responds from its replica, which needs no majority.
   */
  consistency?: "linear" | "stale";
  /** Only a member that has applied this position responds. */
  minPosition?: number;
}

export interface MaybeStale {
  /** Only with `consistency: "stale"`: the member may lack events. */
  isStale?: boolean;
}

export interface DeleteKeyOptions extends PublishOptions, Pick<EventOptions, "id" | "source" | "headers"> {}

/** Set either `offset` or filters, none of them empty. */
export interface RemoveEventsOptions extends CallOptions, FilterOptions {
  offset?: number;
  /** Of the offset. Required if the topic has several. */
  partition?: number;
  /** Only count the events. */
  dryRun?: boolean;
  /** In a compacted topic, keep the latest event of each key, and remove the others. */
  keepCurrent?: boolean;
  /** Return a `RemovalReport`. */
  report?: boolean;
}

export interface RemovalReport {
  removed: number;
  /** Dead letters of the events, their replays, and delayed events that the filters match. */
  copies: number;
  /** The keys whose latest event `keepCurrent` has kept. */
  current: {topic: string; key: string | Uint8Array}[];
}

export interface NewEvent extends EventOptions {
  /** A JSON value, or bytes: an ArrayBuffer or a view of one. */
  data: unknown;
}

export interface PublishOptions extends CallOptions, DelayOptions, LifetimeOptions {
  /** Store only if this is the topic's next offset; otherwise the error is `expectation-failed`. */
  expect?: Expectation;
}

/** Offsets and positions are below 2^53, so numbers hold them exactly. */
export interface Stored {
  /** The partition to which the offset belongs, if the topic has several. */
  partition?: number;
  offset: number;
  position: number;
  id: string | null;
  /** Whether it was stored before; then offset and position are those of the first time. */
  duplicate: boolean;
  state?: undefined;
}

/** A delayed event that is on disk on a majority of the members. It gets its offset when it is due. */
export interface Scheduled {
  topic: string;
  state: "scheduled";
  deliverAt: string;
  id: string | null;
  /** Whether it was scheduled before; then `deliverAt` is that of the first time. */
  duplicate: boolean;
}

export interface Published extends Stored {
  topic: string;
  cursor: string;
}

export interface PublishedAll<Result = Stored> {
  topic: string;
  results: Result[];
  stored: number;
  /** How many delayed events are new, if any are. `stored` does not count them. */
  scheduled?: number;
  duplicates: number;
  /** Empty if no event has an offset. */
  cursor: string;
}

export interface Batch<Delay = DelayOptions> {
  publish?: (NewEvent & Delay & {topic: string})[];
  commit?: {group: string; cursor: string; lease?: string};
  /** Next offsets of topics; if one differs, nothing is stored. */
  expect?: Named<Expectation>;
}

export interface BatchOptions extends CallOptions {
  /**
   * Stands for this batch, in printable ASCII: sending it again stores nothing, and another batch with this key is
   * `id-reuse`. Events without an id get `KEY:INDEX`, counted from 0. Default: a key that is made for this call.
   */
  idempotencyKey?: string | number;
}

export interface BatchStored<Delayed = never> {
  results: ((Published & {time: string}) | Delayed)[];
  stored: number;
  /** How many delayed events are new, if any are. `stored` does not count them. */
  scheduled?: number;
  duplicates: number;
  cursor: string | null;
  /** Up to where the group has finished. */
  committed?: string;
}

export interface WeirEvent<T = any> {
  topic: string;
  /** Only if the topic has several. */
  partition?: number;
  /** Rises within the topic's partition, with holes for events that were removed, compacted or filtered out. */
  offset: number;
  position: number;
  /** Everything up to this event: `{from: "after:" + cursor}` resumes after it. Opaque text. */
  cursor: string;
  time: string;
  id: string | null;
  source?: string;
  key?: string;
  /** In place of `key`, if the key is empty or not UTF-8. */
  keyBytes?: Uint8Array;
  /** The producer's time, if it has set one. The digits of its milliseconds since 1970, if they are no time. */
  created?: string;
  /** All headers, if `headers` cannot hold them. */
  rawHeaders?: RawHeader[];
  /** Whether the event deletes its key. Then `data` is an empty Uint8Array. */
  tombstone: boolean;
  /** True if the event has closed its topic. */
  last?: boolean;
  /** The time to live with which it was published. */
  ttl?: number;
  /** Its place in an atomic batch of several events. `index` begins at 0; `size` counts the events of all topics. */
  batch?: {id: string; index: number; size: number};
  headers: Record<string, string>;
  contentType: string;
  /** The JSON value; a string for UTF-8 text; a Uint8Array for everything else. */
  data: T;
  /** The published bytes as text, for signatures and for numbers that JSON.parse() rounds; undefined for bytes. */
  readonly text: string | undefined;
  /** Its trace context, as headers: an event that is published with `{headers: event.trace}` continues the trace. */
  readonly trace: Trace;
}

/** `traceparent` and `tracestate` of W3C Trace Context; empty for an event without a trace. */
export type Trace = Record<string, string>;

/** The broker filters. */
export interface FilterOptions {
  /** Only events with this key, or with one of up to 64. */
  key?: Key | readonly Key[];
  /** Only events with this source, or with one of up to 64. Not with `from: "state"`. */
  source?: string | readonly string[];
  /** Only events that have each of these headers, with its value or one of its values: up to 16 in all. */
  headers?: Named<string | number | readonly (string | number)[]>;
}

export interface ReadOptions extends GetKeyOptions, FilterOptions {
  /** An offset, a time, or the `next` of a page. Default: the oldest event, or with `desc` the newest. */
  from?: string | number | Date;
  /** The last offset, cursor or time to read. */
  until?: string | number | Date;
  /** The most bytes of payload. Default: 1 MiB. */
  maxBytes?: number;
  /** How long to wait if there is no event yet, up to 5 minutes. Default: not at all. */
  wait?: number;
  /** `desc`: the newest event first. Default: `asc`. */
  order?: "asc" | "desc";
  /** Default: 1,000. A page may end before that, as it does at 1 MiB. */
  limit?: number;
  /** Only this partition of a single topic. If that has several, an offset in `from` or `until` needs it. */
  partition?: number;
}

export interface Page<T = any> extends MaybeStale {
  events: WeirEvent<T>[];
  /** The `from` of the next page in the same direction. */
  next: string;
  /**
   * The offset after this page. If it `isLast`, that is the topic's next offset, for `expect`, even if all events were
   * removed. Throws `bad-argument` for `desc`, for several topics or partitions, and for a time yet to come.
   */
  readonly nextOffset: number;
  /** No further event exists now in that direction. */
  isLast: boolean;
  /** The page is of a single topic, which is closed. */
  isClosed: boolean;
}

export interface Subscription<T = any> extends AsyncGenerator<WeirEvent<T>, void, void> {
  /**
   * Begins the subscription, and resolves once a broker has confirmed it: whatever is published after that arrives.
   * Rejects if it fails or is ended before that. Without a loop, end it with `return()` or its `signal`.
   */
  subscribed(): Promise<void>;
}

export interface SubscribeOptions extends CallOptions, FilterOptions {
  /** How long to look for a broker at the start. Time offline is not counted. Default: the client's `deadline`. */
  deadline?: number;
  /**
   * `earliest`, `latest` (default), an offset, `-10`, a time, `after:CURSOR` or `group:NAME`. `state`: the latest event
   * of each key that is not deleted, then all changes; not with `until`.
   */
  from?: string | number | Date;
  /** The loop ends behind this offset, cursor or time. `latest`: behind the last event that exists when it begins. */
  until?: string | number | Date;
  /** Only this partition of a single topic. If that has several, an offset needs it, but for `from: 0`. */
  partition?: number;
  /**
   * `linear` (default): the first `caught-up` follows all events that were acknowledged before the subscription began.
   * `stale`: it follows one member's replica, which needs no majority.
   */
  consistency?: "linear" | "stale";
  /** How long to look for a broker after a connection was lost. Time offline is not counted. Default: for ever. */
  reconnectFor?: number;
  /** Also tell `onNotice` which events and topics are removed, be it while it is disconnected. */
  removals?: boolean;
  /** Hears what is no event, in its place between them. Without it, a gap is an error. */
  onNotice?: (notice: Notice) => void;
}

export type Notice =
  /** All existing events have been read. `stale`: only those of a broker that may lack some. */
  | {kind: "caught-up"; cursor: string; stale?: boolean}
  /** Events were removed before they were read. `detail` says which and why, in a sentence. */
  | {kind: "gap"; cursor: string | undefined; missing: Missing; cause: string; detail: string}
  /** With `removals`: these events were removed. A notice may come twice, or name events that were never delivered. */
  | {kind: "retracted"; topic: string; partition?: number; offsets: number[]; positions: number[]; cursor?: string}
  /** Its only topic was removed, or with `removals` any. Events follow if the name is reused, maybe from offset 0. */
  | {kind: "removed"; topic: string; cause: "deleted" | "expired"}
  /** The connection broke; another follows. */
  | {kind: "lost"; error: unknown}
  | {kind: "resumed"; cursor: string | undefined; server: string};

export type Missing =
  | {topic: string; partition?: number; from: number; to: number}
  | {from_position: number; to_position: number};

export interface TableOptions<T = any> {
  /**
   * Called after the rows have changed: first with the whole state, even if it is empty; then for each event; after a
   * reload, with all differences at once. If it throws, the table stops.
   */
  onChange?: (changes: Change<T>[]) => void;
  /** Called when `isLive` changes. */
  onLive?: (isLive: boolean) => void;
  /** How long to look for a broker at the start. Default: the client's `deadline`. */
  deadline?: number;
  /** How long to look for a broker after that. Default: for ever. */
  reconnectFor?: number;
  /** Closes the table. */
  signal?: AbortSignal;
}

export interface Change<T = any> {
  topic: string;
  /** Empty for the events without a key, and for those with `keyBytes`. */
  key: string;
  /** Undefined if the row was removed. */
  event: WeirEvent<T> | undefined;
  /** Undefined if the row is new. */
  previous: WeirEvent<T> | undefined;
}

/** Empty until it is ready, and never half-loaded. Iterates over a snapshot of its events, in log order. */
export interface Table<T = any> extends Iterable<WeirEvent<T>> {
  get(topic: string, key: Key): WeirEvent<T> | undefined;
  readonly size: number;
  /** Whether it is connected and has caught up. If not, it keeps the rows that it had. */
  readonly isLive: boolean;
  /** Resolves once the state is loaded. Rejects if the table fails or is closed before that. */
  ready(): Promise<void>;
  /**
   * Resolves after `close()`, or when the table's only topic is closed and its rows are final. Rejects if the table
   * cannot continue, for instance without a valid token.
   */
  readonly closed: Promise<void>;
  /** Stops following. The rows stay readable. */
  close(): void;
}

/** `deadline` also holds for each `update()` and for `release()`; `signal` only for the first publish. */
export interface HoldOptions extends CallOptions, Pick<EventOptions, "source" | "headers" | "contentType"> {
  key: string | number;
  /** In milliseconds, at least 5,000. Ten seconds outlast a failover. */
  ttl: number;
  /**
   * The client has stopped holding the key: another event with a `ttl` has taken it (`conflict`), or a broker has
   * refused to store it again. `update()` resumes the hold. Default: `console.warn`.
   */
  onLost?: (error: WeirError) => void;
}

export interface Hold<T = any> {
  readonly topic: string;
  readonly key: string;
  /**
   * Replaces the data. Of updates that wait for an earlier one, only the last is published. After an error, the hold
   * keeps its former data.
   */
  update(data: T): Promise<void>;
  /** Deletes the key, unless the hold was lost. After an error, the key expires. */
  release(): Promise<void>;
}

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
   * handler throws are redelivered one at a time. Rejects if it cannot continue, as when the group was removed, once
   * the handlers that are running have ended.
   *
   * Aborting `signal` stops it gracefully: a handler that returns is committed, the events of one that throws are given
   * back without counting a delivery, and then the promise resolves.
   */
  run(topics: string | string[] | null, handler: Handler, options?: RunOptions): Promise<void>;
  /** Creates the group if it does not exist. If it exists with other topics or another order: `conflict`. */
  create(topics: string | string[], options?: CreateOptions): Promise<void>;
  /**
   * Gives the group these topics, or creates it with them at `from`. If it is past retained events of a new topic, the
   * error is `conflict`, unless `skip` allows that. Workers that name fewer get no events from then on: `claim` fails
   * with `more-topics`, and `run` reports that once, and waits.
   */
  setTopics(topics: string | string[], options?: SetTopicsOptions): Promise<void>;
  /** The group's settings and progress, and what holds it up. */
  info(options?: CallOptions): Promise<GroupInfo>;
  /** Removes the group, but not its events. Its workers get `not-found`. */
  remove(options?: CallOptions): Promise<void>;
  /** Changes the order; `null` turns it off. While events are leased or waiting, the error is `conflict`. */
  setOrder(order: Order | null, options?: CallOptions & {lanes?: number}): Promise<void>;
  /**
   * Moves the group to a cursor, `earliest`, `latest` or a time, which cancels its leases. Returns the cursor after
   * which it continues.
   */
  seek(cursor: string | Date, options?: CallOptions): Promise<string>;
  /** Moves the group to the event at this offset of `topic`, which is needed if the group reads several. */
  seekTo(offset: number, topic?: string, options?: CallOptions & {partition?: number}): Promise<string>;
  /** Events that were lost or given back `maxDeliveries` times go to `topic`. `0` and `""` turn that off. */
  setDeadLetters(maxDeliveries: number, topic: string, options?: CallOptions): Promise<void>;
  /**
   * Hands the group's dead letters to its workers again, and to no other reader. Each is replayed once, so the call is
   * safe to retry. `deadline` holds for each page of 1,000 letters.
   *
   * @example const {replayed} = await group.replay({reason: "timeout"});
   */
  replay(options?: ReplayOptions): Promise<Replayed>;
  /**
   * Ends the wait of one event, named by `first_cursor` in `oldest_waiting`; `retry` makes its whole range due. If it
   * does not wait, the error is `conflict`, and if the response is lost, `outcome-unknown`.
   *
   * @example await group.resolveWaiting((await group.info()).oldest_waiting[0].first_cursor, "skip");
   */
  resolveWaiting(cursor: string, action: WaitingAction, options?: CallOptions): Promise<void>;
}

/** Redeliver the event now, move it to the dead-letter topic, or count it as finished. */
export type WaitingAction = "retry" | "dead-letter" | "skip";

/** `key`: the events of one topic and key are handled in order. `topic`: all events of one topic are. */
export type Order = "key" | "topic";

/** For a group that is created. If it exists with another `order` or other `lanes`, the error is `conflict`. */
export interface GroupOptions {
  /** Where the group begins: `earliest` (default), `latest`, a cursor or a time. */
  from?: string | Date;
  /** Default: none for a new group, and what an existing one has. */
  order?: Order;
  /** With `order`: 1 to 1,024. Keys are hashed to lanes, and a failing event holds up its lane. Default: 256. */
  lanes?: number;
}

/** The response of `GET /v1/groups/{group}`. */
export interface GroupInfo {
  group: string;
  patterns: string[];
  /** Everything up to here is finished. */
  cursor: string;
  generation: number;
  /** Events after `cursor`, finished or not. */
  lag: number;
  /** The time of the first of them. */
  oldest: string | null;
  max_deliveries: number | null;
  dead_letter: string | null;
  /** Events on their way to the dead-letter topic. */
  dead: number;
  leases: {lease: string; from: string; to: string; expires: string; deliveries: number; events: number}[];
  order: Order | null;
  lanes: number | null;
  /** Events that are left to do. */
  unfinished: number;
  /** Events that were given back or whose lease expired. */
  waiting: number;
  /** Events in lanes behind a waiting or dead one. */
  blocked: number;
  last_commit: string | null;
  /** Up to 10. */
  oldest_waiting: Waiting[];
}

/** A range of events that wait for their redelivery. The optional members describe the first, unless it is gone. */
export interface Waiting {
  cursor: string;
  events: number;
  deliveries: number;
  reason: string;
  /** When they are redelivered; null if they are dead. */
  due: string | null;
  lane: number | null;
  first_cursor?: string;
  blocked: number;
  topic?: string;
  partition?: number;
  offset?: number;
  id?: string | null;
  key?: string | null;
  time?: string;
}

/** Selects dead letters. Default: all of the group. */
export interface ReplayOptions extends CallOptions {
  /** The offset of the first, in the dead-letter topic. */
  from?: number;
  /** The offset behind the last. Default: the end of that topic when the call begins. */
  until?: number;
  /** Of the dead-letter topic. Without it, `from` and `until` of a topic with several are positions. */
  partition?: number;
  /** A pattern for the topic of the original event. */
  topic?: string;
  key?: string | number;
  /** A part of the reason. */
  reason?: string;
  /** Only counts `matched`. */
  dryRun?: boolean;
}

export interface Replayed {
  matched: number;
  replayed: number;
  /** Letters that were replayed before, be it by a request of this call whose response was lost. */
  duplicates: number;
}

export type Handler = (events: WeirEvent[], tx: Transaction) => unknown;

export interface Transaction {
  /** Encodes the event now. It is stored when the handler returns, atomically with the commit. */
  publish(topic: string, data: unknown, options?: EventOptions): void;
  /** Nothing is stored or committed unless this is the topic's next offset. */
  expect(topic: string, next: Expectation): void;
  /**
   * Aborts with `lease-lost` when the lease has ended, or may have because no renewal succeeded in time. Another worker
   * may then have these events and their successors, so stop all side effects. Nothing is committed after that.
   */
  readonly signal: AbortSignal;
}

export interface ClaimOptions extends CallOptions, GroupOptions {
  /** Default: 10 events. */
  max?: number;
  /** The most bytes of payload. Default: the broker's. */
  maxBytes?: number;
  /** How long no other worker gets them. Default: 30 seconds. */
  lease?: number;
  /** How long to wait for an event. Default: not at all. */
  wait?: number;
  /** Receives the error `gap` if events were removed before the group got them. Default: `console.warn`. */
  onGap?: (error: WeirError) => void;
}

export interface SetTopicsOptions extends CallOptions, Pick<GroupOptions, "from"> {
  /** The group may pass the retained events of a new topic. */
  skip?: boolean;
}

export interface CreateOptions extends CallOptions, GroupOptions {}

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
  commit(publish?: Batch<Undelayed>["publish"], options?: CommitOptions): Promise<Committed>;
  commit(publish?: Batch["publish"], options?: CommitOptions): Promise<Committed<Scheduled>>;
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
  expect?: Named<Expectation>;
  /** After the commit, claims up to this many events (1 to 1,000) in the same round trip, without waiting. */
  next?: number;
  /** The lease of that claim. Default: 30 seconds. */
  nextLease?: number;
  /** As for `claim`. */
  maxBytes?: number;
  onGap?: (error: WeirError) => void;
}

export interface Committed<Delayed = never> extends BatchStored<Delayed> {
  /** With the option `next`: the next claim, or null if there are no events now or the claim has failed. */
  next?: Claim | null;
}

export interface RunOptions extends GroupOptions {
  /** How many claims are handled at the same time, each with its own lease: 1 (default) to 1,024. */
  concurrency?: number;
  /** Events for each call of the handler, at most. Default: 10. */
  max?: number;
  /** The most bytes of their payload. Default: the broker's. */
  maxBytes?: number;
  /** If this worker dies, its events go to another within this time. Default: 30 seconds. */
  lease?: number;
  /** The lease is renewed while the handler works, for this time at most. Default: 10 minutes. */
  renewFor?: number;
  /** How long an event that fails stays away; twice as long each time, up to a minute. Default: 1 second. */
  delay?: number;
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
   * `bad-argument` (nothing was sent), `refused` (by something that is no broker), `closed`.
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

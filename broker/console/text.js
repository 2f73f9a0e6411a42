// How numbers, sizes and times read.

const kWhole = new Intl.NumberFormat("en");
const kShort = new Intl.NumberFormat("en", {maximumFractionDigits: 1});

/**
 * 41,229
 * @param {number | null | undefined} number
 */
export const count = (number) => (number === null || number === undefined ? "–" : kWhole.format(number));

/**
 * 41,229, or 3:41,229 in partition 3 of several
 * @param {{partition?: number, offset?: number | null}} event
 */
export const offsetOf = ({partition, offset}) => (partition === undefined ? "" : `${partition}:`) + count(offset);

/**
 * Reads an offset as the console writes it, or with other separators. Null if the text is none.
 * @param {string} text
 */
export function offsetIn(text) {
  const [, partition, offset] = /^(?:(\d+):)?(\d+|\d{1,3}(?:[,.'’_\s]\d{3})+)$/.exec(text) ?? [];
  if (offset === undefined) return null;
  return {partition: partition === undefined ? undefined : Number(partition), offset: Number(offset.replace(/\D/g, ""))};
}

/**
 * Reads `region: eu`, for publishing and for filters. Throws an error if the text is no header.
 * @param {string} text
 */
export function headerIn(text) {
  const [, name, value] = /^(?:weir-h-)?([\w!#$%&'*+.^`|~-]+)\s*:\s*(.*)$/i.exec(text.trim()) ?? [];
  if (name === undefined) throw new Error(`“${text}” is no header: write name: value`);
  if (/^\s*ce-source\s*:/i.test(text)) throw new Error("ce-source is the event's source: use the field for that");
  return {name: name.toLowerCase(), value};
}

/**
 * 2 events, 1 event
 * @param {number} number
 * @param {string} thing
 */
export const things = (number, thing) => `${count(number)} ${thing}${number === 1 ? "" : "s"}`;

/**
 * 1,204/s
 * @param {number} perSecond
 */
export const rate = (perSecond) => (perSecond < 10 ? kShort : kWhole).format(perSecond) + "/s";

/**
 * 0.71 ms, 188 ms, 12.4 s
 * @param {number | null | undefined} us
 */
export function duration(us) {
  if (us === null || us === undefined) return "–";
  if (us < 10_000) return (us / 1000).toFixed(2) + " ms";
  if (us < 10_000_000) return kWhole.format(Math.round(us / 1000)) + " ms";
  return us < 120_000_000 ? kShort.format(us / 1_000_000) + " s" : age(us / 1000);
}

/**
 * 12 s, 5 min, 3 h 20 min, 2 d 4 h
 * @param {number | null | undefined} ms
 */
export function age(ms) {
  if (ms === null || ms === undefined) return "–";
  const seconds = Math.max(0, Math.floor(ms / 1000));
  const units = /** @type {[number, string][]} */ ([
    [86_400, "d"],
    [3600, "h"],
    [60, "min"],
    [1, "s"],
  ]);
  const first = units.findIndex(([size]) => seconds >= size);
  if (first < 0) return "0 s";
  const [size, unit] = units[first];
  const rest = first < 2 ? Math.floor((seconds % size) / units[first + 1][0]) : 0;
  return `${Math.floor(seconds / size)} ${unit}` + (rest > 0 ? ` ${rest} ${units[first + 1][1]}` : "");
}

/**
 * 96 bytes, 1.2 MiB
 * @param {number | null | undefined} bytes
 */
export function size(bytes) {
  if (bytes === null || bytes === undefined) return "–";
  if (bytes < 1024) return things(bytes, "byte");
  const power = Math.min(4, Math.floor(Math.log2(bytes) / 10));
  return kShort.format(bytes / 1024 ** power) + " " + ["", "KiB", "MiB", "GiB", "TiB"][power];
}

const two = (/** @type {number} */ number) => String(number).padStart(2, "0");
const dayOf = (/** @type {Date} */ date) => `${date.getFullYear()}-${two(date.getMonth() + 1)}-${two(date.getDate())}`;

/**
 * 14:07:31.204, in the time of the reader; with the day unless it is today.
 * @param {number | string | null | undefined} time  microseconds since 1970, or as the broker writes it
 * @param {"ms" | "s"} [unit]
 */
export function clock(time, unit = "ms") {
  if (time === null || time === undefined) return "–";
  const date = new Date(typeof time === "number" ? time / 1000 : time);
  const text = `${two(date.getHours())}:${two(date.getMinutes())}:${two(date.getSeconds())}`;
  const exact = unit === "ms" ? text + "." + String(date.getMilliseconds()).padStart(3, "0") : text;
  return dayOf(date) === dayOf(new Date()) ? exact : `${dayOf(date)} ${exact}`;
}

/**
 * Turns a time as clock() writes it into one that the broker reads. Any other text stays as it is.
 * @param {string} text
 */
export function fromClock(text) {
  const [, day, minute, second] = /^(?:(\d{4}-\d\d-\d\d)\s+)?(\d\d?:\d\d)(:\d\d(?:\.\d{1,3})?)?$/.exec(text) ?? [];
  // 14:30 alone is an offset in partition 14.
  if (!day && !second) return text;
  const wanted = day ?? dayOf(new Date());
  const date = new Date(`${wanted}T${minute.padStart(5, "0")}${second ?? ""}`);
  return dayOf(date) === wanted ? date.toISOString() : text;
}

/**
 * A topic's name before a number. After a name that may be written from right to left, a left-to-right mark keeps the
 * number from moving in front of it.
 * @param {string} topic
 */
export const inText = (topic) => (/[\u0590-\uffff]/.test(topic) ? topic + "\u200e" : topic);

/**
 * "n1", "n1 and n2", "n1, n2 and n3"
 * @param {string[]} names
 */
export const list = (names) =>
  names.length < 2 ? names.join() : names.slice(0, -1).join(", ") + " and " + names.at(-1);

/**
 * A name of Kafka's clients as it stands in a URL.
 * @param {string | undefined} text
 * @param {string | undefined} base64  its bytes, if they are not UTF-8
 */
export function urlName(text, base64) {
  if (!base64) return encodeURIComponent(text ?? "");
  return [...atob(base64)].map((byte) => "%" + byte.charCodeAt(0).toString(16).padStart(2, "0")).join("");
}

/** @param {string} name  of a topic, or a pattern */
export const isPattern = (name) => /[*+#]/.test(name);

// A WebSocket client (RFC 6455) for text messages, on node:http and node:https. Node's own keeps the process alive,
// and needs a system call for each message.

import {random} from "./encoding.js";

const kAcceptSuffix = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
// More than any claim: its events as base64, with their headers.
const kMessageBytesMax = 256 * 2 ** 20;
const kOpcode = {continuation: 0, text: 1, close: 8, ping: 9, pong: 10};
const kFinal = 0x80;
const kMasked = 0x80;
// Values of the length field that announce a length of two bytes, and of eight.
const kLength16 = 126;
const kLength64 = 127;
const kNormalClosure = [0x03, 0xe8];

const {Buffer, process} = /** @type {any} */ (globalThis);

/**
 * @typedef {import("./socket_calls.js").Listener} Listener
 * @typedef {any} Bytes a Buffer
 */

/**
 * A client's frame (§5.2).
 * @param {number} opcode
 * @param {Bytes} payload
 */
function frameOf(opcode, payload) {
  const {length} = payload;
  const field = length < kLength16 ? length : length < 2 ** 16 ? kLength16 : kLength64;
  const maskAt = field < kLength16 ? 2 : field < kLength64 ? 4 : 10;
  const start = maskAt + 4;
  const frame = Buffer.allocUnsafe(start + length);
  frame[0] = kFinal | opcode;
  frame[1] = kMasked | field;
  if (field === kLength16) frame.writeUInt16BE(length, 2);
  if (field === kLength64) frame.writeBigUInt64BE(BigInt(length), 2);
  frame.writeUInt16BE(random(), maskAt);
  frame.writeUInt16BE(random(), maskAt + 2);
  for (let at = 0; at < length; at++) frame[start + at] = payload[at] ^ frame[maskAt + (at & 3)];
  return frame;
}

/**
 * Where the payload of the frame at `at` begins and ends. While its head is incomplete, both are the end of the head.
 * @param {Bytes} bytes
 * @param {number} at
 */
function extentOf(bytes, at) {
  const field = bytes[at + 1] ?? 0;
  if (field & kMasked || bytes[at] & 0x70) throw new Error("a WebSocket frame has a mask or a reserved bit");
  const start = at + (field < kLength16 ? 2 : field < kLength64 ? 4 : 10);
  if (start > bytes.length) return {start, end: start};
  if (field < kLength16) return {start, end: start + field};
  return {start, end: start + (field < kLength64 ? bytes.readUInt16BE(at + 2) : Number(bytes.readBigUInt64BE(at + 2)))};
}

/** Turns the bytes from a server into messages and control frames. */
export class FrameReader {
  #onFrame;
  /**
   * What has arrived of the next frame. The pieces are joined once `#needed` bytes are there.
   * @type {Bytes[]}
   */
  #pieces = [];
  #size = 0;
  #needed = 0;
  /** @type {Bytes[]} */
  #fragments = [];
  #fragmentsSize = 0;

  /** @param {(opcode: number, payload: Bytes) => void} onFrame gets a fragmented message in one piece */
  constructor(onFrame) {
    this.#onFrame = onFrame;
  }

  /**
   * Throws if the server breaks the protocol.
   * @param {Bytes} piece
   */
  push(piece) {
    this.#pieces.push(piece);
    this.#size += piece.length;
    if (this.#size < this.#needed) return;
    const bytes = this.#pieces.length === 1 ? piece : Buffer.concat(this.#pieces);
    let at = 0;
    this.#needed = 0;
    while (at < bytes.length) {
      const {start, end} = extentOf(bytes, at);
      if (this.#fragmentsSize + end - start > kMessageBytesMax) throw new Error("a WebSocket message is too long");
      if (end > bytes.length) {
        this.#needed = end - at;
        break;
      }
      this.#take(bytes[at], bytes.subarray(start, end));
      at = end;
    }
    this.#size = bytes.length - at;
    this.#pieces = this.#size > 0 ? [bytes.subarray(at)] : [];
  }

  /** @param {number} first the first byte of a frame @param {Bytes} payload */
  #take(first, payload) {
    const opcode = first & 0x0f;
    if (opcode >= kOpcode.close) return this.#onFrame(opcode, payload);
    const expected = this.#fragments.length > 0 ? kOpcode.continuation : kOpcode.text;
    if (opcode !== expected) throw new Error(`a WebSocket frame has the unexpected opcode ${opcode}`);
    if (first === (kFinal | kOpcode.text)) return this.#onFrame(opcode, payload);
    this.#fragments.push(payload);
    // Empty fragments take memory, too.
    this.#fragmentsSize += payload.length + 100;
    if (!(first & kFinal)) return;
    this.#fragmentsSize = 0;
    this.#onFrame(kOpcode.text, Buffer.concat(this.#fragments.splice(0)));
  }
}

class NodeSocket {
  #listener;
  /**
   * The request of the handshake, and then its socket.
   * @type {any}
   */
  #stream;
  #isOpen = false;
  #isClosed = false;
  /** @type {Bytes[]} */
  #unsent = [];

  /** @param {import("./members.js").Member} member @param {string} path @param {Listener} listener */
  constructor(member, path, listener) {
    this.#listener = listener;
    this.#connect(member, member.prefix + path).catch(listener.onEnd);
  }

  /** @param {string} text */
  send(text) {
    this.#write(frameOf(kOpcode.text, Buffer.from(text)));
  }

  close() {
    // The socket is gone at once, so a peer that has hung cannot keep it.
    if (this.#isOpen && !this.#isClosed) this.#stream.write(frameOf(kOpcode.close, kNormalClosure));
    this.#isClosed = true;
    this.#stream?.destroy();
  }

  /** @param {import("./members.js").Member} member @param {string} path */
  async #connect({scheme, hostname, port}, path) {
    // Not literals, so that bundlers for browsers leave them alone.
    const load = (/** @type {string} */ name) => import(/* webpackIgnore: true */ /* @vite-ignore */ name);
    const [{request}, {createHash, randomBytes}] = await Promise.all([load(`node:${scheme}`), load("node:crypto")]);
    if (this.#isClosed) return;
    const {onEnd} = this.#listener;
    const key = randomBytes(16).toString("base64");
    const accept = createHash("sha1").update(key + kAcceptSuffix).digest("base64");
    const upgrade = {connection: "Upgrade", upgrade: "websocket"};
    const headers = {...upgrade, "sec-websocket-version": 13, "sec-websocket-key": key};
    this.#stream = request({agent: false, hostname, port, path, headers}).on("error", onEnd);
    // While a request waits for its response, its timer keeps the process alive.
    this.#stream.on("socket", (/** @type {any} */ socket) => socket.unref());
    this.#stream.on("response", () => onEnd(new Error("the server has refused the WebSocket")));
    this.#stream.on("upgrade", (/** @type {any} */ response, /** @type {any} */ socket, /** @type {Bytes} */ head) => {
      this.#stream = socket.on("error", onEnd).on("close", () => onEnd(new Error("the WebSocket was closed")));
      if (response.headers["sec-websocket-accept"] === accept) this.#begin(head);
      else onEnd(new Error("the server has not accepted the WebSocket"));
    });
    this.#stream.end();
  }

  /** @param {Bytes} head what came with the response to the handshake */
  #begin(head) {
    const reader = new FrameReader((opcode, payload) => this.#receive(opcode, payload));
    const read = (/** @type {Bytes} */ piece) => {
      try {
        reader.push(piece);
      } catch (error) {
        this.#listener.onEnd(error);
      }
    };
    this.#isOpen = true;
    this.#stream.setNoDelay(true).on("data", read);
    this.#listener.onOpen();
    read(head);
  }

  /** @param {number} opcode @param {Bytes} payload */
  #receive(opcode, payload) {
    if (opcode === kOpcode.text) {
      this.#listener.onMessage(payload.toString());
    } else if (opcode === kOpcode.ping) {
      // Pongs do not pile up for a server that reads nothing.
      if (!this.#stream.writableNeedDrain) this.#write(frameOf(kOpcode.pong, payload));
    } else if (opcode !== kOpcode.pong) {
      throw new Error(`the WebSocket was closed with code ${payload.length < 2 ? 1005 : payload.readUInt16BE(0)}`);
    }
  }

  /**
   * Responses that arrive together cause requests that leave together, in one system call.
   * @param {Bytes} frame
   */
  #write(frame) {
    if (this.#unsent.push(frame) > 1) return;
    process.nextTick(() => {
      const frames = this.#unsent.splice(0);
      if (!this.#isClosed) this.#stream.write(frames.length === 1 ? frames[0] : Buffer.concat(frames));
    });
  }
}

/** @type {import("./socket_calls.js").Open} */
export const openNodeSocket = (member, path, listener) => new NodeSocket(member, path, listener);

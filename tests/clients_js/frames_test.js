// The frames that the client's WebSocket in Node reads, however a server or a proxy cuts them.

import assert from "node:assert/strict";
import {test} from "node:test";

import {FrameReader} from "../../clients/js/node_socket.js";

function frame(first, payload) {
  const bytes = Buffer.from(payload);
  const {length} = bytes;
  const long = [127, 0, 0, 0, 0, 0, length >> 16, length >> 8, length];
  const field = length < 126 ? [length] : length < 2 ** 16 ? [126, length >> 8, length] : long;
  return Buffer.concat([Buffer.from([first, ...field]), bytes]);
}

test("messages of every length form are read from pieces of any size", () => {
  const texts = [0, 125, 126, 65_535, 65_536].map((length) => "x".repeat(length));
  const euro = Buffer.from("€");
  const fragmented = [frame(0x01, euro.subarray(0, 1)), frame(0x89, "ping"), frame(0x80, euro.subarray(1))];
  const bytes = Buffer.concat([...texts.map((text) => frame(0x81, text)), ...fragmented, frame(0x81, "")]);
  for (const size of [1, 3, 127, 65_536, bytes.length]) {
    const read = [];
    const reader = new FrameReader((opcode, payload) => read.push([opcode, String(payload)]));
    for (let at = 0; at < bytes.length; at += size) reader.push(bytes.subarray(at, at + size));
    assert.deepEqual(read, [...texts.map((text) => [1, text]), [9, "ping"], [1, "€"], [1, ""]]);
  }
});

test("frames that break the protocol or the limit are refused", () => {
  const cases = [[[0x81, 0x80], /mask/], [[0xc1, 0], /reserved/], [[0x82, 0], /opcode 2/], [[0x80, 0], /opcode 0/],
    [[0x01, 0, 0x81, 0], /opcode 1/], [[0x81, 127, 0, 0, 0, 1, 0, 0, 0, 0], /too long/]];
  for (const [bytes, message] of cases) {
    assert.throws(() => new FrameReader(() => {}).push(Buffer.from(bytes)), message);
  }
});

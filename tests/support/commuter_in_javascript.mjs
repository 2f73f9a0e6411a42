// The commuter of commute.py: `commuter_in_javascript.mjs TRANSPORT SERVER LOGIN`.

import {createInterface} from "node:readline";

import {connect} from "../../clients/js/weir.js";

const [transport, servers, login] = process.argv.slice(2);
let [jwt, refreshToken] = ["", "first"];

async function token({rejected, expiring}) {
  if (jwt && !rejected && !expiring) return jwt;
  const response = await fetch(`${login}?refresh=${refreshToken}`, {method: "POST"});
  const text = await response.text();
  if (!response.ok) throw new Error(text);
  [jwt, refreshToken] = text.split(" ");
  return jwt;
}

const weir = connect({servers, token, transport, deadline: 120_000});

async function follow(topic) {
  for await (const {data} of weir.subscribe(topic, {from: "earliest", reconnectFor: 120_000})) console.log(topic, data);
  throw new Error(`the subscription to ${topic} has ended`);
}

async function publish() {
  for await (const line of createInterface({input: process.stdin})) {
    await weir.publish("out", line, {id: line.split(" ")[0], contentType: "text/plain"});
  }
}

await Promise.all([publish(), ...Array.from({length: 20}, (_, n) => follow(`in/${n}`))]);

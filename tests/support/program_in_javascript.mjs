// What somebody writes who uses the JavaScript client. program_in_python.py says what it does.

import {createInterface} from "node:readline";

import {connect} from "../../clients/js/weir.js";

const [verb, servers, ...rest] = process.argv.slice(2);
const weir = connect({servers, deadline: 60_000});

const lineOf = ({topic, offset, id, data}) => `${topic} ${offset} ${id} ${data}`;

function resultOf(event) {
  if (event.data === "deadly") process.kill(process.pid, "SIGKILL");
  if (event.data === "poison") throw new Error(event.data);
  return lineOf(event);
}

const verbs = {
  async publish(topic) {
    for await (const line of createInterface({input: process.stdin})) {
      console.log((await weir.publish(topic, line, {id: line, contentType: "text/plain"})).offset);
    }
  },

  async subscribe(pattern) {
    for await (const event of weir.subscribe(pattern, {from: "earliest"})) console.log(lineOf(event));
  },

  async work(pattern, group, results, lease) {
    const handler = (events, tx) => events.forEach((event) => tx.publish(results, resultOf(event)));
    await weir.group(group).run(pattern, handler, {lease: Number(lease), delay: 100, onError: () => {}});
  },
};
await verbs[verb](...rest);

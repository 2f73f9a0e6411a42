// A flow as Node-RED runs it: `websocket in`, a function, the work, a function and `websocket out`. It keeps nothing
// between runs, and ends with its connection. The work prints each payload.
// Usage: node fixed_url_flow.mjs URL FIRST_FUNCTION LAST_FUNCTION [PAYLOAD_AT_WHICH_IT_CRASHES]
import WebSocket from "ws";

const [url, first, last, fatal] = process.argv.slice(2);
const [before, after] = [first, last].map((body) => new Function("msg", "node", body));
const socket = new WebSocket(url);
socket.on("message", (text) => {
  const msg = before({payload: String(text)}, console);
  if (!msg) return;
  console.log(msg.payload);
  if (String(msg.payload) === fatal) process.exit(1);
  socket.send(after(msg, console).payload);
});

// Prints each event of a topic once and in order, through lost connections and brokers, with a plain WebSocket.
// Usage: node docs/examples/websocket/resume.mjs [TOPIC [SERVERS]]
const [topic = "greetings", addresses = "localhost:7400,localhost:7402,localhost:7404"] = process.argv.slice(2);
const servers = addresses.split(",");
const kPingMs = 5000;
const kRetryMs = 250;

let from = "earliest";  // A real program saves this together with its results.
let attempts = 0;

function handle(message) {
  if (message.op === "event") console.log(message.topic, message.offset, JSON.stringify(message.data));
  if (message.op === "gap") console.error("Events were removed before they were read:", message);
  if (message.op === "subscribed") console.error(`Subscribed at ${message.node}, from ${from}`);
  const cursor = message.resume ?? message.cursors?.[1] ?? message.cursor;
  if (cursor) from = `after:${cursor}`;
}

function connect() {
  const socket = new WebSocket(`ws://${servers[attempts++ % servers.length]}/v1/ws`);
  const send = (message) => socket.send(JSON.stringify(message));
  // A connection can die without closing, and this API does not show the broker's pings. So it sends its own.
  let silentRounds = 0;
  const watchdog = setInterval(() => {
    if (++silentRounds > 2) reconnect();
    else if (socket.readyState === WebSocket.OPEN) send({op: "ping", rid: 1});
  }, kPingMs);

  function reconnect() {
    clearInterval(watchdog);
    socket.onopen = socket.onmessage = socket.onclose = socket.onerror = null;
    socket.close();
    setTimeout(connect, kRetryMs);
  }

  socket.onopen = () => send({op: "sub", sid: 1, topic, from});
  socket.onclose = socket.onerror = reconnect;
  socket.onmessage = ({data}) => {
    silentRounds = 0;
    const message = JSON.parse(data);
    if (message.op !== "error") handle(message);
    else if (message.problem.status === 429 || message.problem.status >= 500) reconnect();
    else throw new Error(message.problem.detail);
  };
}

connect();

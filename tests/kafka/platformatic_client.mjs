// @platformatic/kafka for more_clients.py: reads one order as JSON from standard input, and prints the result as JSON.
import { readFileSync } from "node:fs";
import { Admin, Consumer, Producer, stringDeserializers, stringSerializers } from "@platformatic/kafka";

const { servers, ca, token, action, args } = JSON.parse(readFileSync(0, "utf8"));
const settings = {
  clientId: "platformatic",
  bootstrapBrokers: servers.split(","),
  ...(token && {
    tls: { ca: readFileSync(ca, "utf8") },
    sasl: { mechanism: "PLAIN", username: "weir", password: token },
  }),
};

async function create(topic, partitions) {
  const admin = new Admin(settings);
  await admin.createTopics({ topics: [topic], partitions, replicas: 3 });
  await admin.close();
}

async function write(topic, pairs) {
  const producer = new Producer({ ...settings, serializers: stringSerializers });
  await producer.send({ messages: pairs.map(([key, value]) => ({ topic, key, value })) });
  await producer.close();
}

// Returns topic, key and value of each record.
async function consume(topics, groupId, count) {
  const consumer = new Consumer({ ...settings, groupId, deserializers: stringDeserializers });
  const stream = await consumer.consume({ topics, mode: "committed", fallbackMode: "earliest" });
  const records = [];
  await new Promise((resolve, reject) => {
    stream.on("error", reject);
    stream.on("data", ({ topic, key, value }) => records.push([topic, key, value]) === count && resolve());
  });
  await stream.close();
  await consumer.close();
  return records;
}

console.log(JSON.stringify((await { create, write, consume }[action](...args)) ?? null));

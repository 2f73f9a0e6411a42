// KafkaJS for kafka_clients.py: reads one order as JSON from standard input, and prints the result as JSON.
import { readFileSync } from "node:fs";
import kafkajs from "kafkajs";

const { servers, ca, token, mechanism, action, args } = JSON.parse(readFileSync(0, "utf8"));
const sasl =
  mechanism === "PLAIN"
    ? { mechanism: "plain", username: "weir", password: token }
    : { mechanism: "oauthbearer", oauthBearerProvider: async () => ({ value: token }) };
const kafka = new kafkajs.Kafka({
  brokers: servers.split(","),
  ...(token && { ssl: { ca: readFileSync(ca, "utf8") }, sasl }),
  logCreator: () => (entry) => console.error(JSON.stringify(entry.log)),
});

async function using(client, work) {
  await client.connect();
  const result = await work(client);
  await client.disconnect();
  return result;
}

async function consume(consumer, topic, count) {
  const pairs = [];
  const eachMessage = async ({ message }) => pairs.push([`${message.key}`, `${message.value}`]);
  await consumer.subscribe({ topic, fromBeginning: true });
  return new Promise((resolve, reject) => {
    consumer.on(consumer.events.CRASH, ({ payload }) => reject(payload.error));
    consumer.on(consumer.events.END_BATCH_PROCESS, () => pairs.length >= count && resolve(pairs));
    consumer.run({ eachMessage }).catch(reject);
  });
}

const actions = {
  admin: (...calls) =>
    using(kafka.admin(), async (admin) => {
      const results = [];
      for (const [method, ...parameters] of calls) results.push(await admin[method](...parameters));
      return results;
    }),
  write: (topic, pairs) =>
    using(kafka.producer(), (producer) =>
      producer.send({ topic, messages: pairs.map(([key, value]) => ({ key, value })) }),
    ),
  read: (topic, groupId, count) => using(kafka.consumer({ groupId }), (consumer) => consume(consumer, topic, count)),
  transact: (topic, aborted, committed) =>
    using(kafka.producer({ transactionalId: topic, idempotent: true }), async (producer) => {
      for (const [end, pairs] of Object.entries({ abort: aborted, commit: committed })) {
        const transaction = await producer.transaction();
        await transaction.send({ topic, messages: pairs.map(([key, value]) => ({ key, value })) });
        await transaction[end]();
      }
    }),
};

console.log(JSON.stringify((await actions[action](...args)) ?? null));

// transactor.py for KafkaJS and @platformatic/kafka.
import { createInterface } from "node:readline";

const [kind, servers, topic, timeout] = process.argv.slice(2);
const countUp = (base, values) => values.map((_, index) => Number(base) + index);

async function kafkajs() {
  const { Kafka, logLevel } = (await import("kafkajs")).default;
  const kafka = new Kafka({ brokers: servers.split(","), logLevel: logLevel.NOTHING });
  const producer = kafka.producer({ transactionalId: topic, idempotent: true, transactionTimeout: Number(timeout) });
  let transaction;
  return {
    init: () => producer.connect(),
    begin: async () => (transaction = await producer.transaction()),
    async send(...values) {
      const [result] = await transaction.send({ topic, messages: values.map((value) => ({ value })) });
      return countUp(result.baseOffset, values);
    },
    offset: (offset) =>
      transaction.sendOffsets({ consumerGroupId: topic, topics: [{ topic, partitions: [{ partition: 0, offset }] }] }),
    commit: () => transaction.commit(),
    abort: () => transaction.abort(),
  };
}

async function platformatic() {
  const { Producer, stringSerializers } = await import("@platformatic/kafka");
  const producer = new Producer({
    clientId: "platformatic",
    bootstrapBrokers: servers.split(","),
    serializers: stringSerializers,
    idempotent: true,
    transactionalId: topic,
    timeout: Number(timeout),
    // Its default, 0, only gets an id that is new.
    ...(kind === "platformatic-successor" && { producerId: -1n, producerEpoch: -1 }),
  });
  let transaction;
  return {
    init: () => producer.metadata({ topics: [topic] }),
    begin: async () => (transaction = await producer.beginTransaction()),
    async send(...values) {
      const { offsets } = await transaction.send({ messages: values.map((value) => ({ topic, value })) });
      return countUp(offsets[0].offset, values);
    },
    // With what a consumer without a generation would have put into its message.
    async offset(offset) {
      const { controllerId } = await producer.metadata({ topics: [topic], forceUpdate: true });
      const consumer = { groupId: topic, generationId: -1, memberId: "", coordinatorId: controllerId };
      await transaction.addConsumer(consumer);
      await transaction.addOffset({ topic, partition: 0, offset: BigInt(offset) - 1n, metadata: { consumer } });
    },
    commit: () => transaction.commit(),
    abort: () => transaction.abort(),
  };
}

const client = await (kind === "kafkajs" ? kafkajs() : platformatic());
// Neither has a queue of its own.
client.queue = client.send;
for await (const line of createInterface({ input: process.stdin })) {
  const [command, ...parameters] = line.split(" ");
  try {
    const result = await client[command](...parameters);
    console.log(["ok", ...(command === "send" ? result : [])].join(" "));
  } catch (error) {
    console.log(`failed ${[error, ...(error.errors ?? [])].join(" ")}`.replace(/\s+/g, " "));
  }
}

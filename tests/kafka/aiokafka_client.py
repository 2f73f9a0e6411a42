"""aiokafka for more_clients.py: reads one order as JSON from standard input, and prints the result as JSON."""

import asyncio
import json
import ssl
import sys

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka.admin import AIOKafkaAdminClient, NewTopic


async def create(settings, topic, partitions):
    admin = AIOKafkaAdminClient(**settings)
    await admin.start()
    response = await admin.create_topics([NewTopic(topic, partitions, 3)])
    await admin.close()
    assert [error for _, error, *_ in response.topic_errors] == [0], response


async def write(settings, topic, pairs):
    async with AIOKafkaProducer(**settings) as producer:
        await asyncio.gather(*[await producer.send(topic, value.encode(), key.encode()) for key, value in pairs])


async def read(settings, topic, group, count):
    async with AIOKafkaConsumer(topic, group_id=group, auto_offset_reset="earliest", **settings) as consumer:
        records = [await consumer.getone() for _ in range(count)]
    return [(each.key.decode(), each.value.decode()) for each in records]


def settings_of(order):
    settings = {"bootstrap_servers": order["servers"]}
    if order["token"]:
        settings |= {"security_protocol": "SASL_SSL", "ssl_context": ssl.create_default_context(cafile=order["ca"])}
        settings |= {"sasl_plain_username": "weir", "sasl_plain_password": order["token"]}
    return settings


if __name__ == "__main__":
    order = json.load(sys.stdin)
    action = {"create": create, "write": write, "read": read}[order["action"]]
    print(json.dumps(asyncio.run(action(settings_of(order), *order["args"]))))

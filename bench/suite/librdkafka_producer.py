"""Writes events through librdkafka's own batch call, so that no time goes into Python or into reading an input.

Usage: librdkafka_producer.py TOPIC EVENTS PAYLOAD SETTING=VALUE..."""

import ctypes
import sys
from ctypes import c_char_p, c_int, c_int32, c_int64, c_size_t, c_void_p

AT_ONCE = 1000
# RD_KAFKA_MSG_F_COPY and RD_KAFKA_MSG_F_BLOCK
COPY_AND_BLOCK = 0x2 | 0x4
ANY_PARTITION = -1
FLUSH_BOUND_MS = 60_000


class Message(ctypes.Structure):
    """rd_kafka_message_t"""

    _fields_ = [
        ("error", c_int),
        ("topic", c_void_p),
        ("partition", c_int32),
        ("payload", c_char_p),
        ("size", c_size_t),
        ("key", c_void_p),
        ("key_size", c_size_t),
        ("offset", c_int64),
        ("opaque", c_void_p),
    ]


def produce(topic_name: bytes, events: int, payload: bytes, settings: list[bytes]) -> None:
    library = ctypes.CDLL("librdkafka.so.1")
    for constructor in (library.rd_kafka_conf_new, library.rd_kafka_new, library.rd_kafka_topic_new):
        constructor.restype = c_void_p
    problem = ctypes.create_string_buffer(512)
    config = c_void_p(library.rd_kafka_conf_new())
    for setting in settings:
        if library.rd_kafka_conf_set(config, *setting.split(b"=", 1), problem, c_size_t(len(problem))):
            sys.exit(problem.value.decode())
    producer = c_void_p(library.rd_kafka_new(0, config, problem, c_size_t(len(problem))))
    if not producer:
        sys.exit(problem.value.decode())
    topic = c_void_p(library.rd_kafka_topic_new(producer, topic_name, None))
    messages = (Message * AT_ONCE)(*[Message(payload=payload, size=len(payload))] * AT_ONCE)
    for first in range(0, events, AT_ONCE):
        count = min(AT_ONCE, events - first)
        if library.rd_kafka_produce_batch(topic, ANY_PARTITION, COPY_AND_BLOCK, messages, count) != count:
            sys.exit(f"librdkafka has refused an event: error {messages[count - 1].error}")
    if library.rd_kafka_flush(producer, FLUSH_BOUND_MS):
        sys.exit("not all events were acknowledged in time")


if __name__ == "__main__":
    produce(sys.argv[1].encode(), int(sys.argv[2]), sys.argv[3].encode(), [word.encode() for word in sys.argv[4:]])

"""Writes events through librdkafka's own batch call, so that no time goes into Python or into reading an input.

Usage: librdkafka_producer.py TOPIC EVENTS PAYLOAD SETTING=VALUE..."""

import ctypes
import sys
from collections.abc import Sequence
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
        ("key", c_char_p),
        ("key_size", c_size_t),
        ("offset", c_int64),
        ("opaque", c_void_p),
    ]


def messages_of(payloads: Sequence[bytes], keys: Sequence[bytes] = ()) -> "ctypes.Array[Message]":
    messages = (Message * len(payloads))(*(Message(payload=payload, size=len(payload)) for payload in payloads))
    for message, key in zip(messages, keys):
        message.key, message.key_size = key, len(key)
    return messages


class Producer:
    """For one topic. An error ends the process."""

    def __init__(self, topic: str, settings: Sequence[str]) -> None:
        library = self.library = ctypes.CDLL("librdkafka.so.1")
        for constructor in (library.rd_kafka_conf_new, library.rd_kafka_new, library.rd_kafka_topic_new):
            constructor.restype = c_void_p
        library.rd_kafka_error_string.restype = c_char_p
        problem = ctypes.create_string_buffer(512)
        config = c_void_p(library.rd_kafka_conf_new())
        for setting in settings:
            if library.rd_kafka_conf_set(config, *setting.encode().split(b"=", 1), problem, c_size_t(len(problem))):
                sys.exit(problem.value.decode())
        self.handle = c_void_p(library.rd_kafka_new(0, config, problem, c_size_t(len(problem))))
        if not self.handle:
            sys.exit(problem.value.decode())
        self.topic = c_void_p(library.rd_kafka_topic_new(self.handle, topic.encode(), None))

    def send(self, messages: "ctypes.Array[Message]") -> None:
        count = len(messages)
        if self.library.rd_kafka_produce_batch(self.topic, ANY_PARTITION, COPY_AND_BLOCK, messages, count) != count:
            sys.exit(f"librdkafka has refused an event: error {messages[count - 1].error}")

    def flush(self) -> None:
        if self.library.rd_kafka_flush(self.handle, FLUSH_BOUND_MS):
            sys.exit("not all events were acknowledged in time")

    def transact(self, step: str, *arguments: int) -> None:
        """Calls rd_kafka_STEP of the transactional API."""
        function = self.library[f"rd_kafka_{step}"]
        function.restype = c_void_p
        if error := function(self.handle, *arguments):
            sys.exit(f"{step}: {self.library.rd_kafka_error_string(c_void_p(error)).decode()}")


def produce(producer: Producer, events: int, payload: bytes) -> None:
    messages = messages_of([payload] * AT_ONCE)
    for left in range(events, 0, -AT_ONCE):
        producer.send(messages if left >= AT_ONCE else messages_of([payload] * left))
    producer.flush()


if __name__ == "__main__":
    produce(Producer(sys.argv[1], sys.argv[4:]), int(sys.argv[2]), sys.argv[3].encode())

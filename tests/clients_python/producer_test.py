#!/usr/bin/env python3
"""A producer drops nothing silently: with threads, callbacks, forks, signals and the exit of its program. Neither it
nor the asyncio client needs more and more memory while the broker is away."""

import asyncio
import gc
import subprocess
import sys
import textwrap
import threading
import tracemalloc
import unittest
from concurrent.futures import ThreadPoolExecutor, as_completed, wait
from unittest import mock

from started import PACKAGE
import weir
import weir.aio
from cluster import TIME_FACTOR, Cluster, wait_until
from faulty_server import FaultyServer, one_after_the_other
from publishers import BOUND_S, Gate, data_in, store

MIB = 2**20

PROGRAM = """
import atexit, multiprocessing, os, signal, sys, threading
atexit.register(lambda: last_words())  # it runs after the handler of weir
import weir

def last_words():
    pass

def publish(numbers):
    for number in numbers:
        producer.publish(sys.argv[2], number)

client = weir.Client(sys.argv[1], timeout=60)
producer = client.producer()
"""


class WithBroker(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = cls.enterClassContext(Cluster(1)).brokers[0]

    def setUp(self):
        self.topic = self._testMethodName[:60]
        self.client = self.enterContext(weir.Client(self.broker.http_address, timeout=BOUND_S))

    def stored(self):
        return [event["data"] for event in self.broker.client.events(self.topic)]

    def run_program(self, text):
        """Returns what it logs."""
        python = [sys.executable, "-W", "ignore:This process:DeprecationWarning"]
        command = [*python, "-c", PROGRAM + textwrap.dedent(text), self.broker.http_address, self.topic]
        done = subprocess.run(command, cwd=PACKAGE, capture_output=True, text=True, timeout=BOUND_S)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stderr

    def test_threads_share_a_small_queue_and_each_keeps_its_order(self):
        def publish(thread):
            futures = [producer.publish(self.topic, [thread, number]) for number in range(100)]
            producer.flush()
            return all(future.done() for future in futures)

        with self.client.producer(queue_bytes=100_000) as producer, ThreadPoolExecutor(8) as pool:
            self.assertEqual(list(pool.map(publish, range(8))), [True] * 8)
        by_thread = sorted(self.stored(), key=lambda data: data[0])
        self.assertEqual(by_thread, [[thread, number] for thread in range(8) for number in range(100)])

    def test_queued_futures_are_few_objects_and_can_be_waited_for_like_any(self):
        gate = Gate(store)
        server = self.enterContext(FaultyServer(one_after_the_other(gate, store)))
        with weir.Client(server.address, timeout=BOUND_S) as client, client.producer() as producer:
            futures = [producer.publish("a", 0)]
            with gate:
                before = len(gc.get_objects())
                futures += [producer.publish("a", number) for number in range(1000)]
                self.assertLess(len(gc.get_objects()) - before, 12 * 1000)
                self.assertRaises(TimeoutError, futures[-1].result, 0.01)
                self.assertEqual(wait(futures, timeout=0).done, set())
            self.assertEqual(futures[-1].result(BOUND_S).topic, "a")
            self.assertCountEqual(as_completed(futures, BOUND_S), futures)

    def test_flush_raises_once_what_nobody_has_read(self):
        producer = self.client.producer()
        read, _, _ = (producer.publish("no topic", number) for number in range(3))
        self.assertRaises(weir.WeirError, read.result)
        self.assertIsNotNone(read.exception())
        with self.assertRaisesRegex(weir.WeirError, "bad-request") as caught:
            producer.flush()
        self.assertEqual(caught.exception.__notes__, ["Failed events of the producer: 2 bad-request"])
        producer.publish("no topic", 1).add_done_callback(lambda future: future.exception())
        producer.flush()

    def test_the_end_of_a_block_raises_a_failure_unless_that_would_hide_an_exception(self):
        with self.assertRaisesRegex(weir.WeirError, "bad-request"), self.client.producer() as producer:
            producer.publish("no topic", 1)
        self.assertRaisesRegex(weir.WeirError, "closed: the producer", producer.publish, self.topic, 1)
        with self.assertLogs("weir", "ERROR"), self.assertRaises(KeyError), self.client.producer() as producer:
            producer.publish("no topic", 1)
            producer.publish(self.topic, 2)
            raise KeyError
        self.assertEqual(self.stored(), [2])

    def test_the_end_of_the_clients_block_flushes_also_a_producer_that_was_dropped(self):
        with self.assertRaisesRegex(weir.WeirError, "bad-request"), weir.Client(self.broker.http_address) as client:
            client.producer().publish("no topic", 1)
            future = client.producer().publish(self.topic, 1)
            gc.collect()
        self.assertEqual(future.result(0).offset, 0)
        self.assertRaisesRegex(weir.WeirError, "closed: the client", client.producer().publish, self.topic, 1)

    def test_a_dropped_producer_ends_its_thread_and_logs_its_failures(self):
        before = set(threading.enumerate())
        with mock.patch("weir.producer.IDLE_S", 0), self.assertLogs("weir", "ERROR") as logs:
            self.client.producer().publish("no topic", 1)
            wait_until(lambda: set(threading.enumerate()) <= before, 30, "the thread ends")
            gc.collect()
        self.assertIn("bad-request", logs.output[0])

    def test_no_event_is_stranded_when_the_thread_ends_just_then(self):
        with mock.patch("weir.producer.IDLE_S", 0), self.client.producer() as producer:
            offsets = [producer.publish(self.topic, number).result(BOUND_S).offset for number in range(50)]
        self.assertEqual(offsets, list(range(50)))

    def test_without_a_thread_the_caller_sends(self):
        with mock.patch("threading.Thread.start", side_effect=RuntimeError("can't start new thread")):
            self.assertEqual(self.client.producer().publish(self.topic, 1).result(0).offset, 0)

    def test_a_program_that_exits_stores_its_events_and_logs_failures(self):
        logged = self.run_program(
            """
            publish(range(500))
            producer.publish("no topic", 1)
            last_words = lambda: publish([500])
            """
        )
        self.assertEqual(self.stored(), list(range(501)))
        self.assertRegex(logged, r"^[^\n]*bad-request[^\n]*\n$")

    def test_a_daemon_thread_that_keeps_publishing_does_not_keep_the_program(self):
        self.run_program("threading.Thread(target=publish, args=[range(10**9)], daemon=True).start(); publish([-1])")
        self.assertIn(-1, self.stored())

    def test_children_store_their_own_events_and_not_those_of_the_parent(self):
        logged = self.run_program(
            """
            publish(range(300))
            if os.fork() == 0:
                publish(range(1000, 1100))
                sys.exit()
            publish(range(300, 600))
            child = multiprocessing.get_context("fork").Process(target=publish, args=[range(2000, 2100)])
            child.start()
            os.wait(), os.wait()
            """
        )
        by_process = sorted(self.stored(), key=lambda number: number // 1000)
        self.assertEqual((by_process, logged), ([*range(600), *range(1000, 1100), *range(2000, 2100)], ""))

    def test_closing_the_client_in_a_signal_handler_keeps_the_queued_events(self):
        logged = self.run_program(
            """
            signal.signal(signal.SIGTERM, lambda *_: client.close())
            publish(range(500))
            signal.raise_signal(signal.SIGTERM)
            try:
                publish([500])
            except weir.WeirError as error:
                print(error.code, file=sys.stderr)
            """
        )
        self.assertEqual((self.stored(), logged), (list(range(500)), "closed\n"))


class WithHeldRequest(unittest.TestCase):
    def setUp(self):
        self.gate = Gate(store)
        self.server = self.enterContext(FaultyServer(one_after_the_other(self.gate, store)))
        self.client = self.enterContext(weir.Client(self.server.address, timeout=BOUND_S))

    def test_limits_must_be_positive(self):
        self.assertRaisesRegex(ValueError, "timeout", self.client.producer, timeout=0)
        self.assertRaisesRegex(ValueError, "queue_bytes", self.client.producer, queue_bytes=0)

    def test_a_thread_that_is_ended_fails_its_events(self):
        with weir.Client(self.server.address, token=sys.exit) as client:
            self.assertRaisesRegex(weir.WeirError, "SystemExit", client.producer().publish("a", 1).result, BOUND_S)

    def test_a_flush_that_times_out_leaves_the_events_queued(self):
        producer = self.client.producer()
        first = producer.publish("a", 1)
        with self.gate:
            second = producer.publish("a", 2)
            self.assertRaises(TimeoutError, producer.flush, 0.01)
            self.assertFalse(first.cancel(), "it is in flight")
        producer.close()
        self.assertEqual((first.done(), second.done(), data_in(self.server)), (True, True, [[1], [2]]))

    def test_callbacks_cannot_block_or_end_the_thread(self):
        producer = self.client.producer(queue_bytes=1)
        first = producer.publish("a", 1)
        with self.assertLogs("weir", "ERROR"), self.assertLogs("concurrent.futures") as logs:
            with self.gate:
                first.add_done_callback(lambda _: [producer.publish("a", number) for number in (2, 3)])
                first.add_done_callback(lambda _: producer.flush())
                first.add_done_callback(lambda _: sys.exit())
            producer.flush(BOUND_S)
        producer.flush(BOUND_S)
        self.assertIn("cannot wait", logs.output[0])
        self.assertEqual(data_in(self.server), [[1], [2, 3]])


class BrokerIsAway(unittest.TestCase):
    def setUp(self):
        with FaultyServer(store) as self.gone:
            pass
        tracemalloc.start()
        self.addCleanup(tracemalloc.stop)

    def test_a_producer_blocks_at_its_bound(self):
        """100 MiB go through a queue of 4 MiB. The batch in flight is a copy, and so is the event in hand."""
        with weir.Client(self.gone.address) as client:
            producer = client.producer(timeout=0.05, queue_bytes=4 * MIB)
            for _ in range(1000):
                producer.publish("a", "x" * (MIB // 10))
            self.assertRaisesRegex(weir.WeirError, "unreachable", producer.close)
        self.assertLess(tracemalloc.get_traced_memory()[1], 16 * MIB)

    def test_the_bound_counts_the_futures_of_small_events(self):
        with weir.Client(self.gone.address) as client:
            producer = client.producer(timeout=0.2 * TIME_FACTOR, queue_bytes=MIB)
            for number in range(2000):
                producer.publish("a", number)
            self.assertRaisesRegex(weir.WeirError, "unreachable", producer.close)
        self.assertLess(tracemalloc.get_traced_memory()[1], 3 * MIB)

    def test_asyncio_forgets_the_calls_that_are_cancelled(self):
        async def give_up_again_and_again():
            async with weir.aio.Client(self.gone.address, timeout=BOUND_S) as client:
                patient = asyncio.create_task(client.publish("a", 1))
                await asyncio.sleep(0)
                for _ in range(1000):
                    task = asyncio.create_task(client.publish("a", "x" * (MIB // 10)))
                    await asyncio.sleep(0)
                    task.cancel()
                patient.cancel()

        asyncio.run(give_up_again_and_again())
        self.assertLess(tracemalloc.get_traced_memory()[1], 16 * MIB)


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""What machines do to brokers that are well: clocks that jump, a pause of all members, a slow line between them, and a
log that nobody takes."""

import contextlib
import os
import random
import socket
import sys
import threading
import time
import unittest
from datetime import datetime, timezone
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from broker_client import LOOPBACK
from cluster import TIME_FACTOR, Cluster, free_ports, wait_until
from workload import Publisher, check_stored_once
from wrong_clock import clocks_of

TOPIC = "orders/new"


class Scheduling(unittest.TestCase):
    @skips.unless(os.sched_getscheduler(0) == os.SCHED_OTHER, "the broker would inherit another policy")
    def test_without_packing_only_the_disk_thread_preempts_others(self):
        with Cluster(1) as cluster:
            pid = cluster.wait_for_leader().process.pid
            wanted = {"weir-disk": os.SCHED_OTHER}
            wanted |= dict.fromkeys(("main", "weir-net", "weir-pack", "weir-shelve"), os.SCHED_BATCH)

            def policies():
                found = {"main": os.sched_getscheduler(pid)}
                for task in Path(f"/proc/{pid}/task").iterdir():
                    with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # the thread has ended
                        found[(task / "comm").read_text().strip()] = os.sched_getscheduler(int(task.name))
                return found

            wait_until(lambda: wanted.items() <= policies().items(), 10, "each thread has its policy")

    def test_background_threads_are_below_the_core_however_nice_that_is(self):
        for steps in (0, 10, 40):
            with self.subTest(steps), Cluster(1, start=False) as cluster:
                cluster["n1"].prefix = ["nice", "-n", str(steps)]
                cluster.start_all()
                pid = cluster.wait_for_leader().process.pid

                def rank(thread):
                    return os.getpriority(os.PRIO_PROCESS, thread), os.sched_getscheduler(thread) == os.SCHED_IDLE

                def below_the_core():
                    found = set()
                    for task in Path(f"/proc/{pid}/task").iterdir():
                        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # the thread has ended
                            if rank(int(task.name)) > rank(pid):
                                found.add((task / "comm").read_text().strip())
                    return found

                wanted = {"weir-apart", "weir-pack", "weir-save", "weir-shelve"}
                wait_until(lambda: wanted <= below_the_core(), 10, lambda: f"{wanted} in {below_the_core()}")
                self.assertFalse({"weir-disk", "weir-net"} & below_the_core())


class Clocks(unittest.TestCase):
    HOUR = 3600
    YEAR = 365 * 24 * HOUR

    def publish_some(self, publisher):
        acked = len(publisher.acked)
        wait_until(lambda: len(publisher.acked) > acked + 20, 20, "publishing goes on")

    @skips.unless(TIME_FACTOR == 1, "a sanitizer must be the first library of its process")
    @skips.needs("cc")
    def test_one_that_jumps_changes_nothing(self):  # FAULTS 85, 122
        with Cluster(3, start=False) as cluster:
            clocks = clocks_of(cluster)
            cluster.start_all()
            leader = cluster.wait_for_leader()
            answer = leader.client.request("PUT", f"/v1/topics/{TOPIC}", '{"retention":{"age":"1d"}}')
            self.assertIn(answer.status, (200, 201), repr(answer))
            publisher = Publisher([broker.http_port for broker in cluster], TOPIC)
            publisher.start()
            self.publish_some(publisher)
            term = leader.status()["term"]
            for broker in (leader, cluster.others(leader)[0]):
                for seconds in (1, -1, self.HOUR, -self.HOUR, 10 * self.YEAR, 0):
                    clocks[broker].put_ahead(seconds)
                    self.publish_some(publisher)
            self.assertEqual(leader.status()["term"], term, "nobody called an election")
            publisher.stop()
            for event in check_stored_once(self, cluster, TOPIC, publisher):
                age = datetime.now(timezone.utc) - datetime.fromisoformat(event["time"].replace("Z", "+00:00"))
                self.assertLess(abs(age.total_seconds()), 600, "the others know the time")

    def test_members_that_were_all_suspended_go_on(self):  # FAULTS 85
        with Cluster(3) as cluster:
            publisher = Publisher([broker.http_port for broker in cluster], TOPIC)
            publisher.start()
            for pause_s in (0.1, 1, 3):
                self.publish_some(publisher)
                for broker in cluster:
                    broker.freeze()
                threading.Event().wait(pause_s)  # that nothing happens meanwhile is the point
                for broker in cluster:
                    broker.thaw()
                cluster.wait_for_leader()
            self.publish_some(publisher)
            publisher.stop()
            check_stored_once(self, cluster, TOPIC, publisher)


class Log(unittest.TestCase):
    def test_one_that_nobody_takes_stops_no_broker(self):  # FAULTS 84
        for what, sink in {"a full disk": ">/dev/full 2>&1", "a closed pipe": "> >(exit) 2>&1"}.items():
            with self.subTest(what), Cluster(1, start=False) as cluster:
                broker = cluster.brokers[0]
                broker.prefix = ["bash", "-c", f'exec "$@" {sink}', "bash"]
                broker.extra = ["--log-level", "debug"]
                cluster.start_all()
                cluster.wait_for_leader()
                for number in range(50):
                    # Each change is a line of the log.
                    change = broker.client.request("PUT", f"/v1/topics/t/{number}", '{"retention":{"count":7}}')
                    self.assertEqual(change.status, 201, repr(change))
                self.assertEqual(broker.client.publish(TOPIC, "x").status, 201)
                self.assertEqual(broker.log_text(), "")
                self.assertGreaterEqual(broker.terminate(), 0, "no signal has ended it")


class SlowLine:
    """Passes on what members say to one of them: late by up to 100 ms, at no more than 64 KiB/s, and with a pause now
    and then, as if a packet was lost and sent again. TCP hides all else from a broker."""

    DELAY_S = 0.1
    BYTES_PER_S = 64 << 10
    LOST = 0.05
    SENT_AGAIN_AFTER_S = 0.2

    def __init__(self, target_port):
        self.target_port = target_port
        self.stopping = threading.Event()
        (self.port,) = free_ports(1)
        self.listener = socket.create_server((LOOPBACK, self.port))
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            try:
                caller, _ = self.listener.accept()
                callee = socket.create_connection((LOOPBACK, self.target_port))
            except OSError:
                if self.stopping.is_set():
                    return
                caller.close()  # the member is not up yet, and will be called again
                continue
            for ends in ((caller, callee), (callee, caller)):
                threading.Thread(target=self.carry, args=ends, daemon=True).start()

    def carry(self, source, target):
        try:
            while data := source.recv(4096):
                delay = random.uniform(0, self.DELAY_S) + len(data) / self.BYTES_PER_S
                if random.random() < self.LOST:
                    delay += self.SENT_AGAIN_AFTER_S
                if self.stopping.wait(delay):
                    break
                target.sendall(data)
        except OSError:
            pass  # one of them has hung up, and the other is told
        for end in (source, target):
            end.close()

    def stop(self):
        self.stopping.set()
        self.listener.close()


class Line(unittest.TestCase):
    def test_members_with_slow_lines_agree_without_a_storm_of_elections(self):  # FAULTS 80
        with Cluster(3, start=False) as cluster:
            lines = {broker.name: SlowLine(broker.raft_port) for broker in cluster}
            for line in lines.values():
                self.addCleanup(line.stop)
            for broker in cluster:
                broker.peers = ",".join(f"{name}={LOOPBACK}:{line.port}" for name, line in lines.items())
                # What docs/configuration.md advises for such lines.
                broker.extra = ["--heartbeat-ms", "100", "--election-timeout-min-ms", "1000"]
                broker.extra += ["--election-timeout-max-ms", "2000"]
            cluster.start_all()
            term = cluster.wait_for_leader(bound_s=60).status()["term"]
            began = time.monotonic()
            publisher = Publisher([broker.http_port for broker in cluster], TOPIC)
            publisher.start()
            wait_until(lambda: len(publisher.acked) >= 40, 90, lambda: f"40 events, not {len(publisher.acked)}")
            self.assertGreater(time.monotonic() - began, 2, "the lines are slow")
            publisher.stop()
            self.assertLessEqual(cluster.wait_for_leader(bound_s=60).status()["term"], term + 3)
            check_stored_once(self, cluster, TOPIC, publisher)


class Offsets(unittest.TestCase):
    def test_one_that_somebody_saw_is_never_given_to_another_event(self):  # FAULTS 75
        with Cluster(3) as cluster:
            leader = cluster.wait_for_leader()
            self.assertEqual(leader.client.publish(TOPIC, "seen", "seen").status, 201)
            others = cluster.others(leader)
            for broker in others:
                broker.kill()
            # This event is in the leader's log, and nobody is told its offset.
            lost = leader.client.publish(TOPIC, "lost", "lost", timeout="500ms")
            self.assertIn(lost.status, (503, 504), repr(lost))
            self.assertNotIn("offset", lost.json())
            self.assertEqual([event["id"] for event in leader.client.events(TOPIC, consistency="stale")], ["seen"])
            leader.kill()
            for broker in others:
                broker.start()
            stored = cluster.wait_for_leader(others).client.publish(TOPIC, "other", "other")
            self.assertEqual((stored.status, stored.json()["offset"]), (201, 1), repr(stored))
            leader.start()
            cluster.wait_for_position(stored.json()["position"])
            for broker in cluster:
                events = [(event["offset"], event["id"]) for event in broker.client.events(TOPIC)]
                self.assertEqual(events, [(0, "seen"), (1, "other")], broker.name)


if __name__ == "__main__":
    unittest.main(verbosity=2)

#!/usr/bin/env python3
"""A node with damaged data neither serves it nor votes with it, and gets everything back from the others. A node
without others says what to do (FAULTS 44, 45)."""

import contextlib
import errno
import mmap
import shutil
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from broker_client import Unreachable
from cluster import TIME_FACTOR, Cluster, wait_until
from damage import SCRUB_ALWAYS, files, flip, generation
from small_disk import MIB, SmallDisk
from workload import publish_numbered

TOPIC = "readings/all"
BATCH = 200
BODY = "x" * 400
SEGMENT_BYTES = 256 << 10
HEALED_BOUND_S = 60
IDS_ON_DISK = ("--dedup-memory-bytes", "1KiB")


def rot(path):
    """Flips one bit in the middle of an event body in the file."""
    found = path.read_bytes().find(BODY.encode())
    assert found > 0, f"{path} holds no event"
    flip(path, found + len(BODY) // 2)


def make_unreadable(disk, broker, path):
    """Flips a bit of a block in a file on btrfs, so that reading the block fails with EIO. weir's own files there have
    no btrfs checksums, so the file is first rewritten by another program. The block is found by its ids, which are
    unique."""
    seen = disk.view / path.relative_to(disk.at)
    content = seen.read_bytes()
    place = content.find(b"id-100")
    assert place > 0, f"{path} holds no event"
    block = content[place // 4096 * 4096 : place // 4096 * 4096 + 4096]
    seen.unlink()
    seen.write_bytes(content)
    disk.unmount()
    found = 0
    with open(disk.image, "r+b") as image, mmap.mmap(image.fileno(), 0) as blocks:
        at = blocks.find(block)
        while at >= 0:
            blocks[at + 50] ^= 4
            found += 1
            at = blocks.find(block, at + 1)
    assert found > 0, f"{disk.image} does not hold the block"
    disk.mount()
    broker.prefix = disk.prefix
    try:
        (disk.view / path.relative_to(disk.at)).read_bytes()
    except OSError as error:
        assert error.errno == errno.EIO, error
        return
    raise AssertionError("the block can be read")


def has_moved_ids(broker):
    """Returns whether all ids of checkpoints are in runs, so that no more checkpoints or runs are about to be
    written."""
    runs, checkpoints = files(broker, "ids-*.wid"), files(broker, "checkpoint-*.wck")
    return runs and checkpoints and runs[-1].stem.split("-")[2] == checkpoints[-1].stem.split("-")[1]


def rot_ids(broker, rotten):
    """Flips one bit in each page of each run of ids that is not in `rotten` yet."""
    for path in files(broker, "ids-*.wid"):
        if path in rotten:
            continue
        rotten.add(path)
        with contextlib.suppress(FileNotFoundError):
            for page in range(4096, path.stat().st_size - 4096, 4096):
                flip(path, page + 100)


def active(broker):
    """Returns the active file of the log."""
    return files(broker, "segment-*.mdb")[-1]


class Repair(unittest.TestCase):
    def setUp(self):
        self.stored = 0

    def cluster_of(self, count, *extra):
        cluster = Cluster(count, start=False)
        for broker in cluster:
            broker.extra = ["--segment-bytes", str(SEGMENT_BYTES), *extra]
        cluster.__enter__()
        self.addCleanup(cluster.__exit__, None, None, None)
        cluster.start_all()
        cluster.wait_for_leader()
        return cluster

    def publish(self, broker, batches):
        self.stored = publish_numbered(broker, TOPIC, BODY, self.stored, batches, BATCH)

    def fill(self, cluster):
        """Publishes until every node has some complete, sealed log files and a checkpoint."""
        self.publish(cluster.wait_for_leader(), 15)
        cluster.wait_for_position(self.stored)

        def ready():
            return all(len(files(broker, "*.seal")) >= 3 and files(broker, "checkpoint-*.wck") for broker in cluster)

        wait_until(ready, 30, "files with seals and checkpoints on every node")

    def healed(self, cluster, broker):
        """The node is a voter with all events, and the damaged data is gone."""
        state = broker.status()
        if not state or state["position"] < self.stored or (broker.data / "DAMAGED").exists():
            return False
        if len(list(broker.data.glob("gen-*"))) != 1:
            return False
        own = next((member for member in state["members"] if member["node"] == broker.name), None)
        return own is not None and own["role"] != "learner"

    def check_healed(self, cluster, broker):
        wait_until(
            lambda: self.healed(cluster, broker),
            HEALED_BOUND_S,
            lambda: f"{broker.name} is whole again: {broker.status()}; {broker.log_text()[-2000:]}",
        )
        served = {each.client.read_all(TOPIC) for each in cluster}
        self.assertEqual(len(served), 1, "the nodes do not serve identical bytes")
        self.assertEqual(len(served.pop().splitlines()), self.stored)
        known = broker.client.publish_lines(TOPIC, [{"id": "id-1", "data": BODY}])
        self.assertEqual((known.status, known.json()["duplicates"]), (200, 1), repr(known))
        agreed = cluster.wait_for_leader().client.request("POST", "/v1/cluster/verify")
        self.assertEqual((agreed.status, len(agreed.json()["agree"])), (200, len(cluster.brokers)), repr(agreed))

    def damage_while_down(self, hurt):
        cluster = self.cluster_of(3)
        self.fill(cluster)
        broker = cluster.follower()
        broker.kill()
        hurt(broker)
        broker.start()
        # The others continue meanwhile.
        self.publish(cluster.wait_for_leader(cluster.others(broker)), 1)
        wait_until(lambda: "DAMAGED" in broker.log_text(), 20, "it says what is wrong")
        self.check_healed(cluster, broker)

    def test_a_bit_flipped_in_the_file_that_is_written_to(self):
        self.damage_while_down(lambda broker: rot(active(broker)))

    def test_a_bit_flipped_in_a_checkpoint(self):
        self.damage_while_down(lambda broker: flip(files(broker, "checkpoint-*.wck")[0], 200))

    def test_a_bit_flipped_in_the_state(self):
        # Flips a bit in the number of the newest transaction, in both meta pages.
        self.damage_while_down(lambda broker: flip(files(broker, "state.mdb")[0], 144))

    def test_a_file_of_the_log_is_cut(self):
        def cut(broker):
            path = files(broker, "segment-*.mdb")[1]
            with open(path, "r+b") as file:
                file.truncate(path.stat().st_size // 2)

        self.damage_while_down(cut)

    def test_a_file_of_the_log_is_lost(self):
        self.damage_while_down(lambda broker: files(broker, "segment-*.mdb")[1].unlink())

    def test_a_bit_flipped_in_a_file_with_a_seal_is_found_when_it_is_read(self):
        cluster = self.cluster_of(3, "--scrub-bytes-per-s", "off")
        self.fill(cluster)
        broker = cluster.follower()
        broker.kill()
        path = files(broker, "segment-*.mdb")[0]
        rot(path)
        broker.start()
        cluster.wait_for_position(self.stored)
        # The seal says that the file was verified, so the node started with it. It never serves the damaged data.
        try:
            answer = broker.client.get(f"/v1/events/{TOPIC}?from=0&limit=1")
            self.assertEqual(answer.status, 503, repr(answer))
        except Unreachable:
            pass
        wait_until(lambda: "DAMAGED" in broker.log_text(), 20, "it says what is wrong")
        self.check_healed(cluster, broker)

    def unreadable_block(self, *extra):
        """Starts a member on btrfs with an unreadable block in a sealed file."""
        cluster = Cluster(3, start=False)
        self.addCleanup(cluster.__exit__, None, None, None)
        broker = cluster["n1"]
        disk = SmallDisk(cluster.folder / "disk", 400 * MIB, "btrfs")
        self.addCleanup(disk.close)
        if not disk.mounted:
            skips.skip(disk.why_not)
        broker.data, broker.prefix = disk.at / broker.name, disk.prefix
        for each in cluster:
            each.extra = ["--segment-bytes", str(SEGMENT_BYTES), *extra]
        cluster.start_all()
        self.publish(cluster.wait_for_leader(), 15)
        cluster.wait_for_position(self.stored)
        seen = disk.view / broker.name / "gen-000001"
        wait_until(lambda: len(list(seen.glob("*.seal"))) >= 3, 30, "files with seals")
        broker.kill()
        name = sorted(seen.glob("segment-*.mdb"))[0].name
        make_unreadable(disk, broker, disk.at / broker.name / "gen-000001" / name)
        broker.start()
        return cluster, broker, disk

    def check_healed_on(self, disk, cluster, broker):
        wait_until(lambda: "DAMAGED" in broker.log_text(), 20, "it says what is wrong")
        self.assertIn("cannot be read", broker.log_text())
        self.assertFalse(broker.fell_over(), "it goes on in the same process")
        broker.data = disk.view / broker.name
        self.check_healed(cluster, broker)

    def test_a_block_that_the_disk_cannot_read_is_found_by_the_scrub(self):
        cluster, broker, disk = self.unreadable_block(*SCRUB_ALWAYS)
        self.check_healed_on(disk, cluster, broker)

    def test_a_block_that_the_disk_cannot_read_is_damage_when_it_is_read(self):
        cluster, broker, disk = self.unreadable_block("--scrub-bytes-per-s", "off")
        cluster.wait_for_position(self.stored)
        try:
            answer = broker.client.get(f"/v1/events/{TOPIC}?from=0&limit=100")
            self.assertEqual(answer.status, 503, repr(answer))
        except Unreachable:
            pass
        self.check_healed_on(disk, cluster, broker)

    def damage_while_it_runs(self, hurt):
        cluster = self.cluster_of(3, *SCRUB_ALWAYS)
        self.fill(cluster)
        broker = cluster.wait_for_leader()
        wait_until(lambda: broker.metric("weir_scrub_passes_total") > 0, 30, "a pass over everything")
        self.assertGreater(broker.metric("weir_scrub_bytes_total"), SEGMENT_BYTES)
        hurt(broker)
        wait_until(lambda: "DAMAGED" in broker.log_text(), 30, "the leader notices")
        self.publish(cluster.wait_for_leader(cluster.others(broker)), 1)
        self.check_healed(cluster, broker)
        self.assertTrue(broker.running(), "in the same process")

    def test_the_scrub_finds_it_in_a_running_node_and_the_node_heals(self):
        self.damage_while_it_runs(lambda broker: rot(files(broker, "segment-*.mdb")[0]))

    def test_the_scrub_finds_it_in_a_checkpoint_and_the_node_heals(self):
        self.damage_while_it_runs(lambda broker: flip(files(broker, "checkpoint-*.wck")[0], 200))

    def test_a_seal_that_the_scrub_finds_damaged_is_written_again(self):
        cluster = self.cluster_of(1, *SCRUB_ALWAYS)
        self.fill(cluster)
        broker = cluster.brokers[0]
        seal = files(broker, "*.seal")[0]
        whole = seal.read_bytes()
        flip(seal, len(whole) // 2)
        wait_until(lambda: seal.read_bytes() == whole, 30, "the seal is as it was")
        self.assertNotIn("DAMAGED", broker.log_text())

    def check_ids_heal(self, cluster, broker, find):
        """Ids on disk are rebuilt from checkpoints: the node neither fetches anything nor stops."""
        self.fill(cluster)
        wait_until(lambda: has_moved_ids(broker), 30, "ids are on the disk")
        rotten = set()

        def is_rebuilt():
            if "rebuilt from checkpoints" in broker.log_text():
                return True
            self.assertFalse(broker.fell_over(), broker.log_text()[-2000:])
            rot_ids(broker, rotten)  # again, because runs may be merged meanwhile
            find()
            return False

        wait_until(is_rebuilt, 30, "it says what it did")
        for first in range(0, self.stored, BATCH):
            events = [{"id": f"id-{first + n}", "data": BODY} for n in range(BATCH)]
            answer = broker.client.publish_lines(TOPIC, events)
            self.assertEqual((answer.status, answer.json()["duplicates"]), (200, BATCH), repr(answer))
        self.assertEqual(broker.status()["position"], self.stored, "nothing was stored twice")
        self.assertNotIn("DAMAGED", broker.log_text())
        cluster.check_nobody_fell_over()

    def test_the_scrub_finds_it_in_ids_on_disk_and_they_are_made_again(self):
        cluster = self.cluster_of(3, *SCRUB_ALWAYS, *IDS_ON_DISK)
        self.check_ids_heal(cluster, cluster.follower(), lambda: None)

    def test_ids_on_disk_that_turn_out_damaged_are_made_again_while_their_repeats_wait(self):
        cluster = self.cluster_of(1, "--scrub-bytes-per-s", "off", *IDS_ON_DISK)
        broker = cluster.brokers[0]
        self.check_ids_heal(cluster, broker, lambda: broker.client.publish_lines(TOPIC, [{"id": "id-1", "data": BODY}]))

    def test_two_damaged_of_three_found_no_new_cluster_and_nothing_is_removed(self):
        cluster = self.cluster_of(3)
        self.fill(cluster)
        whole = cluster.follower()
        damaged = cluster.others(whole)
        for broker in cluster:
            broker.kill()
        kept = {}
        whole_content = {}
        for broker in damaged:
            path = active(broker)
            whole_content[broker.name] = path.read_bytes()
            rot(path)
            kept[broker.name] = (path, path.read_bytes())
        cluster.start_all()
        wait_until(whole.status, 20, "the one in order answers")
        for broker in damaged:
            wait_until(lambda broker=broker: "DAMAGED" in broker.log_text(), 20, f"{broker.name} says what is wrong")
        answer = whole.client.publish(TOPIC, "late", "late", timeout="1s")
        self.assertEqual(answer.status, 503, "two of three cannot vote")
        for broker in damaged:
            ready = broker.client.get("/readyz")
            self.assertEqual(ready.status, 503, repr(ready))
            self.assertIn("damaged", ready.body.decode())
            path, content = kept[broker.name]
            self.assertEqual(path.read_bytes(), content, "what was damaged is still there, byte for byte")
        # After the bits are restored by hand, the cluster continues: nobody has voted, and nothing was founded.
        for broker in damaged:
            broker.kill()
            path, _ = kept[broker.name]
            path.write_bytes(whole_content[broker.name])
            (broker.data / "DAMAGED").unlink()
            shutil.rmtree(generation(broker))
            (broker.data / "CURRENT").write_text(path.parent.name + "\n")
            broker.start()
        cluster.wait_for_leader()
        cluster.wait_for_position(self.stored)

    def test_a_node_alone_does_not_begin_anew(self):
        cluster = self.cluster_of(1)
        self.fill(cluster)
        broker = cluster.brokers[0]
        broker.kill()
        path = active(broker)
        rot(path)
        broker.start()
        broker.stopped_by_us = True
        self.assertEqual(broker.process.wait(20 * TIME_FACTOR), 1)
        self.assertIn(path.name, broker.log_text())
        self.assertIn("restore a backup", broker.log_text())
        self.assertEqual(len(list(broker.data.glob("gen-*"))), 1)

    def test_a_node_that_must_not_begin_anew_stops(self):
        cluster = self.cluster_of(3, "--if-damaged", "stop")
        self.fill(cluster)
        broker = cluster.follower()
        broker.kill()
        rot(active(broker))
        broker.start()
        broker.stopped_by_us = True
        self.assertEqual(broker.process.wait(20 * TIME_FACTOR), 1)
        self.publish(cluster.wait_for_leader(cluster.others(broker)), 1)


if __name__ == "__main__":
    unittest.main()

"""What the fault sweep has weir do while a call fails, and what must hold afterwards. Each scene takes a Point, and the
Templates of its process."""

import contextlib
import functools
import shutil
import ssl
import time

from broker_client import bearer
from cluster import Broker, wait_until
from commands import weir
from evicting import wait_until_safe
from fault_point import (
    BOUND_S,
    LARGE,
    PATIENCE_S,
    SETTINGS,
    SMALL,
    TOPIC,
    copy_data,
    event,
    is_stored,
    lone_broker,
    purge,
    start,
)
from s3_stand_in import StandIn


def store(broker, events, topic=TOPIC):
    for each in events:
        wait_until(lambda: is_stored(broker, topic, each), BOUND_S, "an event is stored", 0.02)


class Templates:
    """The data with which scenes begin. Each is made once, when it is first needed."""

    EVENTS = [event(f"old-{number}", LARGE if number % 2 else SMALL) for number in range(8)]

    def __init__(self, folder):
        self.folder = folder
        self.brokers = []
        self.servers = contextlib.ExitStack()

    def close(self):
        self.servers.close()
        for broker in self.brokers:
            if broker.process:
                broker.kill()

    def lone(self, name, *flags):
        (self.folder / name).mkdir()
        broker = lone_broker("n1", self.folder / name, self.folder / name / "data")
        broker.extra += flags
        self.brokers.append(broker)
        start(broker)
        return broker

    def three(self, name):
        """Returns running members that all have the first event."""
        (self.folder / name).mkdir()
        members = [Broker(each, self.folder / name) for each in ("n1", "n2", "n3")]
        self.brokers += members
        for member in members:
            member.peers = ",".join(f"{each.name}={each.raft_address}" for each in members)
            member.extra = list(SETTINGS)
            member.env = {"WEIR_ELECTION_TIMEOUT_MIN_MS": "1000", "WEIR_ELECTION_TIMEOUT_MAX_MS": "2000"}
            member.start()
        store(members[0], self.EVENTS[:1])

        def has_it(member):
            status = member.status()
            return status and status["position"] == 1 and status["level"] > 1

        wait_until(lambda: all(map(has_it, members)), BOUND_S, "all members have the first event", 0.05)
        return members

    @functools.cached_property
    def source(self):
        """A running node with a pack, a log, and an admin."""
        broker = self.lone("source")
        store(broker, self.EVENTS[:4])
        wait_until(lambda: purge(broker, 1), BOUND_S, "it has packed its log")
        store(broker, self.EVENTS[4:])
        weir("backup", self.folder / "all.backup", "--server", broker.http_address)
        self.as_admin = ["--server", broker.http_address, "--token-file", self.folder / "admin.token"]
        weir("token", "create", "boss", "--allow", "admin", "--out", self.folder / "admin.token", *self.as_admin[:2])
        broker.client.token = (self.folder / "admin.token").read_text().strip()
        return broker

    @functools.cached_property
    def backup(self):
        return self.source and self.folder / "all.backup"

    @functools.cached_property
    def bucket(self):
        """The flags of a bucket that has a pack and a log, and the id of their cluster."""
        flags = self.servers.enter_context(StandIn()).flags
        broker = self.lone("archived", *flags, "--bucket-tail-every", "200ms")
        store(broker, self.EVENTS[:4])
        wait_until(lambda: purge(broker, 1), BOUND_S, "it has packed its log")
        store(broker, self.EVENTS[4:])
        wait_until_safe([broker])
        cluster_id = broker.status()["cluster_id"]
        broker.kill()
        return flags, cluster_id

    @functools.cached_property
    def packed(self):
        """The directory of a killed node whose only pack has another topic than the events."""
        broker = self.lone("packed")
        store(broker, self.EVENTS[:2], "other")
        wait_until(lambda: purge(broker, 1), BOUND_S, "it has packed its log")
        store(broker, self.EVENTS)
        broker.kill()
        return broker.data

    @functools.cached_property
    def diverged(self):
        """Two stopped members. The first has entries that no majority had, where the second has others."""
        members = self.three("diverged")
        leader = wait_until(lambda: next((m for m in members if m.status()["role"] == "leader"), None), BOUND_S, "one")
        others = [member for member in members if member is not leader]
        store(leader, self.EVENTS[:1])  # a duplicate: the first request waits for a majority, to learn the tokens
        for member in others:
            member.freeze()  # a leader that knows of no majority would not take the event
        unknown = leader.client.publish_lines(f"{TOPIC}?timeout=1s", [event("never-acknowledged", LARGE)])
        assert unknown.status == 504, repr(unknown)
        leader.kill()
        for member in others:
            member.kill()
        for member in others:
            member.start()
        store(others[0], self.EVENTS[1:])
        for member in others:
            member.kill()
        return leader, others[0]

    @functools.cached_property
    def left_behind(self):
        """Two stopped members. The first needs entries that the second has dropped."""
        behind, ahead, third = self.three("behind")
        behind.kill()
        store(ahead, self.EVENTS[1:4])
        wait_until(lambda: purge(ahead, 2), BOUND_S, "the others have packed their log")
        store(ahead, self.EVENTS[4:])
        ahead.kill()
        third.kill()
        return behind, ahead

    @functools.cached_property
    def certificates(self):
        folder = self.folder / "certificates"
        folder.mkdir()
        weir("certificate", "create", "localhost", "--out", folder / "weir", "--ca-prefix", folder / "ca")
        return folder


# --- nodes


def lone_node(durability, point, _):
    """The first start, the journal, a roll, checkpoints, runs of ids, a pack, a clean stop, and a start after it."""
    point.mount()
    node = point.lone_node()
    node.extra += ["--durability", durability]
    with point.under_fault(node):
        point.start_with_fault(node)
        point.publish(node, 11, SMALL)
        point.publish(node, 6, LARGE)
        point.until(node, lambda: purge(node, 1))
        point.until(node, lambda: node.client.publish_lines(TOPIC, point.acknowledged[:1]).status == 200)
        point.publish(node, 1, SMALL)
        if not point.must_stop():
            node.terminate(BOUND_S)
        if not point.is_failing():
            point.start_with_fault(node)
            point.publish(node, 2, LARGE)
            point.publish(node, 10, SMALL)
    point.restart(node)
    point.check_lone_node(node)


def pause(point, _):
    """The journal is committed while no write waits for the result."""
    point.mount()
    node = point.lone_node()
    with point.under_fault(node):
        point.start_with_fault(node)
        point.until(node, lambda: (status := node.status()) and status["level"] > 1)
        point.publish(node, 11, SMALL)
        flushes = point.disk.replay().counts["fdatasync", "segment.mdb"]
        # The commit has two. On a busy machine, it may have come between the events.
        end = time.monotonic() + PATIENCE_S
        point.until(
            node,
            lambda: point.disk.replay().counts["fdatasync", "segment.mdb"] >= flushes + 2 or time.monotonic() > end,
        )
    point.restart(node)
    point.check_lone_node(node)


def large_file(point, _):
    """A log file that is large enough to be unlinked first, and then shrunk in steps."""
    point.mount()
    node = point.lone_node()
    node.extra[node.extra.index("--segment-bytes") + 1] = "12MiB"
    with point.under_fault(node):
        point.start_with_fault(node)
        for number in range(9):
            point.until(node, functools.partial(is_stored, node, "other", {"id": f"{number}", "data": "x" * 10**6}))
        point.publish(node, 3, LARGE)
        before = truncations(point)
        point.until(node, lambda: purge(node, 1))
        assert point.fault or truncations(point) >= before + 3, "the scene does not show what it is named for"
        point.publish(node, 2, SMALL)
    point.restart(node)
    point.check_lone_node(node)


def truncations(point):
    return sum(count for (call, _), count in point.disk.replay().counts.items() if call == "truncate")


def two_of_three(point, member, other, has_happened):
    """`member` runs on the failing disk. Without the third, it has taken part in every acknowledgement."""
    point.acknowledged += Templates.EVENTS
    templates = member.data, other.data
    point.mount(member.data)
    member.data, other.data = point.data, copy_data(other.data, point.folder / "other")
    try:
        point.own(member), point.own(other)
        other.env = {}
        other.start()
        with point.under_fault(member):
            point.start_with_fault(member)
            point.publish(member, 2, SMALL)
            assert point.fault or has_happened(), "the scene does not show what it is named for"
        if point.published and point.acknowledged != Templates.EVENTS:
            point.check_member_alone(member.name)
        point.restart(member)
        point.publish(member, 1, SMALL)
        point.go_on_and_cut_power(member)
        other.kill()
        point.check_member_alone(member.name)
    finally:
        member.data, other.data = templates


def truncation(point, templates):
    member, other = templates.diverged
    two_of_three(point, member, other, lambda: wait_until(lambda: "truncated" in member.log_text(), 10, "a truncation"))


def snapshot_receiver(point, templates):
    behind, ahead = templates.left_behind
    two_of_three(point, behind, ahead, lambda: behind.metric("weir_snapshots_installed_total"))


def snapshot_sender(point, templates):
    behind, ahead = templates.left_behind
    two_of_three(point, ahead, behind, lambda: behind.metric("weir_snapshots_installed_total"))


# --- commands that change a data directory


def restore(point, templates):
    restore_from(point, [templates.backup])


def restore_from_bucket(point, templates):
    flags, cluster_id = templates.bucket
    restore_from(point, ["--from-bucket", *flags[1:], "--cluster", cluster_id], [*flags, "--bucket-read-only"])


def restore_from(point, source, flags=()):
    point.mount()
    point.acknowledged += Templates.EVENTS
    code, said = point.run_with_fault("restore", *source, "--data", point.data, "--node", "n1")
    if code != 0 and {path.name for path in point.data.glob("*")} <= {"LOCK"}:
        return
    node = point.lone_node()
    node.extra += flags
    if refusal := point.try_restart(node):
        assert code != 0 and "restore again" in refusal, f"{said}; then the start was refused: {refusal}"
        return
    assert code <= 0, f"the restore has failed, and a node starts: {said}"
    point.check_lone_node(node)


def change_offline(point, words, is_refusal_true, is_done):
    """If the command was interrupted and no node starts, it can be repeated."""
    point.acknowledged += Templates.EVENTS
    code, said = point.run_with_fault(*words, "--data", point.data, "--yes")
    node = point.lone_node()
    if refusal := point.try_restart(node):
        assert code != 0 and is_refusal_true(refusal), f"{said}; then the start was refused: {refusal}"
        code, said = point.run_again(*words, "--data", point.data, "--yes")
        assert code == 0, f"it cannot be repeated: {said}"
        point.restart(node)
    elif code == 0 or "the change was made" in said:
        assert is_done(node, said), f"the change is gone: {said}"
    point.check_lone_node(node)


def recover(point, templates):
    point.mount(templates.packed)

    def is_done(node, said):
        return "the change was made" in said or f"after:  cluster {node.status()['cluster_id']}" in said

    change_offline(point, ["recover"], lambda refusal: "recover" in refusal, is_done)


def give_up(point, templates):
    copy_data(templates.packed, point.data)
    (pack,) = point.data.glob("gen-*/pack-*.wpk")
    pack.unlink()
    point.mount()
    words = ["give-up", int(pack.name.split("-")[1])]
    change_offline(point, words, lambda refusal: "give-up" in refusal or "recover" in refusal, lambda *_: True)


# --- commands that write a file


def backup(point, templates):
    point.mount()
    file = point.root / "all.backup"
    code, said = point.run_with_fault("backup", file, *(templates.source and templates.as_admin))
    assert code <= 0 or not file.exists() or "was written" in said, f"it has failed, and left a backup: {said}"
    if code == 0:
        point.disk.cut_power()
    if code == 0 or file.exists():
        weir("restore", file, "--data", point.folder / "restored", "--node", "n1")


def secret(point, _):
    point.mount()
    file = point.root / "members.secret"
    code, said = point.run_with_fault("secret", "create", file)
    assert code <= 0 or not file.exists(), f"it has failed, and left a file: {said}"
    point.disk.cut_power()
    assert code != 0 or len(file.read_text()) > 40


def token(point, templates):
    point.mount()
    file, client = point.root / "app.token", templates.source.client
    code, said = point.run_with_fault("token", "create", "app", "--allow", "admin", "--out", file, *templates.as_admin)
    point.disk.cut_power()
    is_in_force = "app" in [each["name"] for each in client.get("/v1/tokens").json()["tokens"]]
    try:
        assert is_in_force == (code == 0), f"exit code {code}: {said}"
        assert not is_in_force or client.get("/v1/tokens", headers=bearer(file.read_text().strip())).status == 200
    finally:
        client.request("DELETE", "/v1/tokens/app")


def certificate(is_renewal, point, templates):
    folder = point.root / "tls"
    shutil.copytree(templates.certificates, folder) if is_renewal else folder.mkdir(parents=True)
    point.mount()

    def contents():
        return {path.name: path.read_bytes() for path in folder.iterdir()}

    before = contents()
    words = "localhost", "--out", folder / "weir", "--ca-prefix", folder / "ca", "--force"
    code, said = point.run_with_fault("certificate", "create", *words)
    if code > 0 and "were replaced" not in said:
        assert contents() == before, f"it has failed, and changed the files: {said}"
    if code == 0:
        point.disk.cut_power()
        assert contents()["weir.key"] != before.get("weir.key") and len(contents()) == 4
    elif (folder / "weir.pem.new").exists() and not (folder / "weir.key.new").exists():
        assert code < 0 or f"rename {folder}/weir.pem.new to" in said, said
        (folder / "weir.pem.new").rename(folder / "weir.pem")
    if code == 0 or is_renewal:
        ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER).load_cert_chain(folder / "weir.pem", folder / "weir.key")


# By name, with how many of 40 consecutive seeds each gets.
SCENES = {
    "one-flush": (functools.partial(lone_node, "one-flush"), 8),
    "pause": (pause, 1),
    "two-flushes": (functools.partial(lone_node, "two-flushes"), 7),
    "truncation": (truncation, 4),
    "snapshot-receiver": (snapshot_receiver, 5),
    "snapshot-sender": (snapshot_sender, 2),
    "restore": (restore, 2),
    "restore-from-bucket": (restore_from_bucket, 2),
    "recover": (recover, 2),
    "give-up": (give_up, 2),
    "backup": (backup, 1),
    "secret": (secret, 1),
    "token": (token, 1),
    "certificate": (functools.partial(certificate, False), 1),
    "renewal": (functools.partial(certificate, True), 1),
    "large-file": (large_file, 2),
}
NODE_SCENES = ("one-flush", "pause", "two-flushes", "large-file", "truncation", "snapshot-receiver", "snapshot-sender")

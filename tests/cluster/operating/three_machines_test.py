#!/usr/bin/env python3
"""Does what docs/operating.md and docs/guides/security.md say about three machines, word for word (FAULTS 89, 103,
111). Each machine is a network namespace that has an address of the pages."""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import TIME_FACTOR, Broker, Cluster, binary, die_with_parent, wait_until
from manual import blocks
from network import enter_network, ip, needs_network
from secrets_in_output import MARK, complaints, in_file

BRIDGE = "machines"
NETWORK = "10.0.0"

FILES, CERTIFICATE, START, USE, READY = blocks("operating.md", "Start three brokers")
(SETTINGS,) = blocks("operating.md", "Start three brokers", "toml")
NEXT_SECRET, ADD_SECRET, KEEP_SECRET = blocks("guides/security.md", "Rotate the cluster secret")
ACCEPT, REQUIRE = blocks("guides/security.md", "Secure a running cluster", "toml")
(RENEW,) = blocks("guides/security.md", "Renew the certificate")
EXPORTS = "".join(re.findall(r"^export .*\n", USE, re.M))


class Machine(Broker):
    """A machine with /etc/weir and /var/lib/weir of its own, and perhaps a broker. `systemctl reload weir` reaches
    that broker."""

    def __init__(self, number, folder):
        super().__init__(f"n{number}", folder)
        self.address = f"{NETWORK}.{number}"
        self.root = folder / f"machine-{number}"
        self.etc = self.root / "etc"
        self.data = self.root / "data"
        for path in (self.etc, self.root / "bin"):
            path.mkdir(parents=True)
        (self.root / "bin/weir").symlink_to(binary())
        reload_weir = self.root / "bin/systemctl"
        reload_weir.write_text(f'#!/bin/sh\n[ "$*" = "reload weir" ] && kill -HUP "$(cat {self.root}/pid)"\n')
        reload_weir.chmod(0o755)
        self.connect(number)

    def connect(self, number):
        line = ["unshare", "--net", "sh", "-c", "ip link set lo up && echo ready && exec sleep infinity"]
        self.holder = subprocess.Popen(line, stdout=subprocess.PIPE, preexec_fn=die_with_parent)
        assert self.holder.stdout.readline() == b"ready\n", "no network namespace within this one"
        pid = str(self.holder.pid)
        self.prefix = ["nsenter", "-t", pid, "--net", "--"]
        self.plug = f"machine-{number}"
        ip("link", "add", self.plug, "type", "veth", "peer", "name", "eth0", "netns", pid)
        ip("link", "set", self.plug, "master", BRIDGE, "up")
        ip("addr", "add", f"{self.address}/24", "dev", "eth0", prefix=self.prefix)
        ip("link", "set", "eth0", "up", prefix=self.prefix)

    def disconnect(self):
        # The kernel removes a namespace's links in the background, and the next test needs the name.
        ip("link", "del", self.plug)
        self.holder.kill()
        self.holder.wait()
        self.holder.stdout.close()

    def here(self, text):
        """The folders of the page are this machine's."""
        return text.replace("/etc/weir", str(self.etc)).replace("/var/lib/weir", str(self.data))

    def write_settings(self, text=SETTINGS):
        own = text.replace('node = "n1"', f'node = "{self.name}"')
        own = own.replace(f'listen = "{NETWORK}.1:', f'listen = "{self.address}:')
        (self.etc / "weir.toml").write_text(self.here(own))

    def command(self):
        return [*self.prefix, *shlex.split(self.here(START).replace("weir serve", f"{binary()} serve"))]

    def start(self):
        self.said_before = len(self.log_text())
        super().start()
        (self.root / "pid").write_text(str(self.process.pid))
        return self

    def serves(self):
        """Whether it has said since its start that it leads, or whom it follows."""
        return re.search(r"^(leader of|follower of .* in) term ", self.log_text()[self.said_before :], re.M)

    def run(self, script, check=True):
        """Types the script in /etc/weir. Returns what it prints."""
        surroundings = {name: value for name, value in os.environ.items() if not name.startswith("WEIR_")}
        ran = subprocess.run(
            [*self.prefix, "bash", "-e", "-o", "pipefail", "-c", self.here(script)],
            cwd=self.etc,
            env={**surroundings, "PATH": f"{self.root / 'bin'}:{os.environ['PATH']}"},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=60 * TIME_FACTOR,
            check=False,
        )
        assert not check or ran.returncode == 0, f"{script}\n{ran.stdout}{ran.stderr}"
        return ran.stdout if check else ran

    def give(self, other, *names):
        """Copies files of /etc/weir to another machine."""
        for name in names:
            shutil.copy(self.etc / name, other.etc / name)


@needs_network
class ThreeMachines(unittest.TestCase):
    def setUp(self):
        ip("link", "add", BRIDGE, "type", "bridge")
        self.addCleanup(ip, "link", "del", BRIDGE)
        ip("link", "set", BRIDGE, "up")
        self.cluster = self.enterContext(Cluster(3, start=False))
        self.cluster.brokers = []
        self.n1, self.n2, self.n3 = self.members = [self.machine(number) for number in (1, 2, 3)]
        self.cluster.brokers += self.members
        self.client = self.machine(4)

    def machine(self, number):
        machine = Machine(number, self.cluster.folder)
        self.addCleanup(machine.disconnect)
        return machine

    def make_files(self):
        self.n1.run(FILES)
        self.n1.run(CERTIFICATE)
        (self.n1.etc / "ca.key").rename(self.cluster.folder / "ca.key")
        for member in (self.n2, self.n3):
            self.n1.give(member, "members.secret", "admin.token", "weir.pem", "weir.key", "ca.pem")

    def start(self, settings=SETTINGS):
        for member in self.members:
            member.write_settings(settings)
            member.start()
        wait_until(lambda: all(member.serves() for member in self.members), 20, self.logs)

    def logs(self):
        return "all serve; " + "".join(member.log_text()[-1000:] for member in self.members)

    def start_as_the_page_says(self):
        self.make_files()
        self.start()
        self.used = self.n1.run(USE + READY)
        self.n1.give(self.client, "ca.pem", "shop.token")

    def cluster_status(self):
        """As the leader sees it: nobody else knows who is healthy."""

        def seen_by(member):
            server = f"--server https://{member.address}:7400"
            return json.loads(member.run(f"{EXPORTS}weir cluster status {server} -o json"))

        leader = wait_until(lambda: seen_by(self.n1)["leader"], 20, "there is a leader")
        return seen_by(next(member for member in self.members if member.name == leader))

    def publish(self, event_id):
        """The application on the fourth machine publishes an event."""
        exports = EXPORTS.replace("admin.token", "shop.token")
        return self.client.run(f"{exports}weir pub orders/new {MARK} --id {event_id}")

    def restart(self, member):
        """As "Stopping and restarting" says: the next one follows when this one serves."""
        self.assertEqual(member.terminate(), 0)
        member.start()
        wait_until(member.serves, 20, self.logs)

    def check_no_secret_is_shown(self):
        names = (
            "members.secret",
            "next.secret",
            "admin.token",
            "ops.token",
            "shop.token",
            "prometheus.token",
            "weir.key",
        )
        secrets = set().union(*(in_file(self.n1.etc / name) for name in names))
        self.assertGreater(len(secrets), 4)
        shown = {f"the log of {member.name}": member.log_text() for member in self.members}
        shown |= {f"the command line of {member.name}": member.shown_command() for member in self.members}
        self.assertEqual(list(complaints(shown, secrets)), [])

    def test_the_page_leads_to_a_protected_cluster(self):
        self.start_as_the_page_says()
        for member in self.members:
            self.assertIn(member.name, self.used)
        ready = json.loads(self.used.splitlines()[-1])
        self.assertEqual((ready["ready"], ready.get("warnings", [])), (True, []))
        self.assertIn("orders/new 0 stored first", self.publish("first"))
        self.assertIn("orders/new 0 duplicate", self.publish("first"))
        for member in self.cluster_status()["members"]:
            self.assertRegex(member["http"], r"^https://10\.0\.0\.[123]:7400$")
        self.check_each_member_knows_who_asks()
        self.check_nothing_is_told_without_a_token()
        self.check_a_stranger_stays_out()
        self.publish("last")
        self.check_no_secret_is_shown()

    def check_each_member_knows_who_asks(self):
        """Also those that forward a request to the leader (FAULTS 111)."""
        for member in self.members:
            own = f"{EXPORTS.replace('admin.token', 'shop.token')}export WEIR_SERVER=https://{member.address}:7400\n"
            self.client.run(f"{own}weir pub orders/new x --id {member.name}")
            refused = self.client.run(f"{own}weir pub invoices x", check=False)
            self.assertEqual(refused.returncode, 1, refused.stderr)
            self.assertIn("'shop' does not allow pub:invoices", refused.stderr)

    def check_nothing_is_told_without_a_token(self):
        stranger = self.machine(5)
        self.n1.give(stranger, "ca.pem")
        for member in self.members:
            for path in ("v1/events/orders/new", "v1/topics", "v1/cluster", "metrics", "v1/backup"):
                said = stranger.run(f"curl -s --cacert ca.pem -w '%{{http_code}}' https://{member.address}:7400/{path}")
                self.assertTrue(said.endswith("401"), f"{member.name} {path}: {said}")
                self.assertNotIn(MARK, said)
            ready = stranger.run(f"curl -s --cacert ca.pem https://{member.address}:7400/readyz")
            self.assertEqual(ready.strip(), '{"ready":true}')
            plain = stranger.run(f"curl -s -w '%{{http_code}}' http://{member.address}:7400/v1/cluster")
            self.assertTrue("https://" in plain and plain.endswith("400"), plain)
            for scheme in ("http", "https"):
                ran = stranger.run(f"curl -sk --max-time 30 {scheme}://{member.address}:7401/", check=False)
                self.assertNotEqual(ran.returncode, 0, f"the peer port of {member.name} answers {ran.stdout}")
                self.assertEqual(ran.stdout, "")

    def check_a_stranger_stays_out(self):
        """Whoever has no secret of the cluster is neither a new member nor one that is known."""
        for number, name in ((6, "n4"), (7, "n3")):
            stranger = self.machine(number)
            stranger.name = name
            stranger.run(FILES)
            settings = re.sub(r".*(admin_token|tls_).*\n", "", SETTINGS).replace('"]', f'", "n4={NETWORK}.6:7401"]')
            stranger.write_settings(f'insecure = true\nraft.listen = "{stranger.address}:7401"\n{settings}')
            stranger.start()
            try:
                refusal = f'connection to the peer port refused" address={stranger.address}:'
                for member in self.members[:2]:
                    wait_until(
                        lambda member=member: refusal in member.log_text(), 20, f"{member.name} names the stranger"
                    )
                self.assertFalse(stranger.serves())
            finally:
                stranger.kill()
        healthy = {member["node"]: member["healthy"] for member in self.cluster_status()["members"]}
        self.assertEqual(healthy, {"n1": True, "n2": True, "n3": True})

    def test_certificates_and_secrets_are_exchanged_without_a_stop(self):
        self.start_as_the_page_says()
        shows = f"openssl s_client -connect {self.n3.address}:7400 </dev/null 2>&1 | openssl x509 -noout -serial"
        before = self.client.run(shows)
        shutil.copy(self.cluster.folder / "ca.key", self.n1.etc)
        self.n1.run(RENEW)
        for member in (self.n2, self.n3):
            self.n1.give(member, "weir.pem", "weir.key")
        self.publish("exchanged")
        wait_until(lambda: self.client.run(shows) != before, 30, "the new certificate is shown", every_s=0.2)

        old = (self.n1.etc / "members.secret").read_text()
        self.n1.run(NEXT_SECRET)
        for member in (self.n2, self.n3):
            self.n1.give(member, "next.secret")
        for script in (ADD_SECRET, KEEP_SECRET):
            for member in self.members:
                member.run(script)
                self.publish(f"{script.split()[0]}-{member.name}")
        for member in self.members:
            self.assertNotIn(old.strip(), (member.etc / "members.secret").read_text())
        for member in self.members:
            self.restart(member)  # all connections are made again
            self.publish(f"back-{member.name}")
        self.check_no_secret_is_shown()

    def test_a_cluster_without_protection_gets_it_while_it_serves(self):
        plain = re.sub(r".*(admin_token|tls_|secret_).*\n", "", SETTINGS) + "insecure = true\n"
        self.start(plain)
        self.make_files()
        servers = ",".join(f"{member.address}:7400" for member in self.members)

        def publish(event_id):
            return self.client.run(f"weir pub orders/new {MARK} --id {event_id} --server {servers}")

        def unencrypted():
            """The members that some /readyz names. Its `warnings` also say what `insecure` leaves open."""
            warnings = []
            for member in self.members:
                answer = json.loads(self.client.run(f"curl -s http://{member.address}:7400/readyz"))
                warnings += answer.get("warnings", [answer.get("detail", "")])
            return set(re.findall(r"\bn[123]\b", " ".join(warnings)))

        publish("before")
        for number, member in enumerate(self.members):
            member.write_settings(plain + ACCEPT)
            self.restart(member)
            publish(f"accept-{number}")
            if number == 0:
                wait_until(lambda: unencrypted() >= {"n2", "n3"}, 20, "those without a secret are named", every_s=0.1)
        wait_until(lambda: not unencrypted(), 20, lambda: f"nobody is named, but {unencrypted()}", every_s=0.1)
        for number, member in enumerate(self.members):
            member.write_settings(plain + ACCEPT.replace('raft.tls = "accept"\n', REQUIRE))
            self.restart(member)
            publish(f"require-{number}")
        self.assertFalse(unencrypted())
        for member in self.members:
            member.write_settings()
            self.restart(member)
        self.n1.run(USE)
        self.n1.give(self.client, "ca.pem", "shop.token")
        self.assertIn("duplicate", self.publish("before"))


if __name__ == "__main__":
    enter_network()
    unittest.main(verbosity=2)

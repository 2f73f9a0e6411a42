#!/usr/bin/env python3
"""The JavaScript client in Bun, Deno and workerd, from npm: `make runtimes`. They are installed in $WEIR_RUNTIMES, run
without telemetry or checks for updates, and reach only servers on loopback."""

import json
import os
import shutil
import socket
import subprocess
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
import npm  # noqa: E402  (the path comes first)
from broker_client import BrokerClient  # noqa: E402
from cluster import LOOPBACK, Cluster, free_ports, wait_until  # noqa: E402
from programs import ROOT, start  # noqa: E402

PACKAGES = ("bun@1.5.0", "deno@2.9.11", "workerd@1.20270101.1")
INSTALLED = Path(os.environ.get("WEIR_RUNTIMES", ROOT / "build/runtimes")).resolve()
QUIET = {"DO_NOT_TRACK": "1", "BUN_ENABLE_CRASH_REPORTING": "0", "DENO_NO_UPDATE_CHECK": "1", "no_proxy": "*"}
# More than the 256 requests that Bun's fetch() has in flight.
SUBSCRIPTIONS = 300
GIVEN_UP = ["unreachable"] * 3
PROGRAM = """import {connect} from "./weir.js";
import {exercise, giveUp} from "./in_any_runtime.js";
const seen = await exercise("%(broker)s", "%(name)s", %(count)d);
console.log(JSON.stringify([seen, await giveUp(connect({servers: "%(silent)s", deadline: 500}))]));"""
WORKER = """import {connect} from "./weir.js";
import {exercise, giveUp} from "./in_any_runtime.js";
const shared = connect({servers: "%(broker)s"});
const hopeless = connect({servers: "%(silent)s", deadline: 500});
const signedIn = connect({servers: "%(broker)s", token: () => scheduler.wait(5).then(() => "")});
const routes = {
  exercise: () => exercise("%(broker)s", "workerd", 3),
  hopeless: () => giveUp(hopeless),
  publish: (n) => Promise.all([0, 1, 2].map((m) => shared.publish(`shared/${n}`, m).then(({offset}) => offset))),
  sign: (n) => Promise.all([0, 1].map((m) => signedIn.publish(`signed/${n}`, m).then(({offset}) => offset))),
  async subscribe(n) {
    for await (const {data} of shared.subscribe(`shared/${n}`, {from: 0})) return data;
  },
  // Its request ends while the client sends for it.
  abandon: () => (shared.publish("abandoned", 1), null),
};
export default {async fetch({url}) {
  const [, route, argument] = new URL(url).pathname.split("/");
  return Response.json(await routes[route](argument));
}};"""
WORKERD_CONFIG = """using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  sockets = [(name = "http", address = "%(address)s", http = (), service = "main")],
  services = [
    (name = "main", worker = (modules = [%(modules)s], compatibilityDate = "2026-06-01", globalOutbound = "loopback")),
    (name = "loopback", network = (allow = ["127.0.0.0/8"]))]);"""


def program(pattern):
    return sorted((INSTALLED / "node_modules").glob(pattern))[0]


def seen_with(count):
    return {"state": "live", "heard": list(range(count)), "rows": count, "read": count, "claimed": count}


class Runtimes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        INSTALLED.mkdir(parents=True, exist_ok=True)
        (INSTALLED / "package.json").write_text("{}")
        npm.install(INSTALLED, *PACKAGES)
        cluster = cls.enterClassContext(Cluster(1))
        cluster.wait_for_leader()
        silent = cls.enterClassContext(socket.create_server((LOOPBACK, 0)))
        cls.servers = {"broker": cluster["n1"].http_address, "silent": f"{LOOPBACK}:{silent.getsockname()[1]}"}
        cls.folder = cluster.folder / "program"
        shutil.copytree(ROOT / "clients/js", cls.folder)
        shutil.copy(Path(__file__).with_name("in_any_runtime.js"), cls.folder)
        cls.env = {**os.environ, **QUIET, "HOME": str(cluster.folder), "DENO_DIR": str(cluster.folder / "deno")}

    def check(self, name, *command):
        """The program must end by itself."""
        (self.folder / f"{name}.mjs").write_text(PROGRAM % {**self.servers, "name": name, "count": SUBSCRIPTIONS})
        options = {"cwd": self.folder, "env": self.env, "stdout": subprocess.PIPE, "timeout": 120}
        said = subprocess.run([*command, f"{name}.mjs"], check=True, **options).stdout
        self.assertEqual(json.loads(said), [seen_with(SUBSCRIPTIONS), GIVEN_UP])

    def test_bun(self):
        self.check("bun", program("@oven/*/bin/bun"), "--no-install")

    def test_deno(self):
        self.check("deno", program("@deno/*/deno"), "run", "--no-remote", "--no-npm", f"--allow-net={LOOPBACK}")

    def start_workerd(self):
        (self.folder / "worker.mjs").write_text(WORKER % self.servers)
        names = ["worker.mjs", *(file.name for file in self.folder.glob("*.js"))]
        modules = ", ".join(f'(name = "{name}", esModule = embed "{name}")' for name in names)
        (self.port,) = free_ports(1)
        config = WORKERD_CONFIG % {"address": f"{LOOPBACK}:{self.port}", "modules": modules}
        (self.folder / "config.capnp").write_text(config)
        line = [program("@cloudflare/*/bin/workerd"), "serve", "config.capnp"]
        self.addCleanup(self.enterContext(start(line, cwd=self.folder, env=self.env)).kill)

        def listens():
            with socket.socket() as probe:
                return probe.connect_ex((LOOPBACK, self.port)) == 0

        wait_until(listens, 30, "workerd listens", every_s=0.05)

    def ask(self, path):
        with closing(BrokerClient(self.port)) as client:
            return client.get(path).json()

    def test_workerd_with_one_client_for_all_requests(self):
        self.start_workerd()
        self.assertEqual(self.ask("/exercise"), seen_with(3))
        with ThreadPoolExecutor(8) as pool:
            self.assertEqual(list(pool.map(self.ask, ["/hopeless"] * 8)), [GIVEN_UP] * 8)
            self.ask("/abandon")
            self.assertEqual(list(pool.map(self.ask, [f"/publish/{n}" for n in range(40)])), [[0, 1, 2]] * 40)
            self.assertEqual(list(pool.map(self.ask, [f"/sign/{n}" for n in range(16)])), [[0, 1]] * 16)
            self.assertEqual(list(pool.map(self.ask, [f"/subscribe/{n}" for n in range(8)])), [0] * 8)


if __name__ == "__main__":
    unittest.main(verbosity=2)

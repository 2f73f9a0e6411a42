#!/usr/bin/env python3
"""Each client works with a URL that has a path, behind Debian's nginx, and fails over: when nginx restarts, and when
its broker dies. The root of that host belongs to another application, which must get no request."""

import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import LOOPBACK, TIME_FACTOR, Cluster, free_ports
from nginx import Nginx
from programs import Driver, drivers
from scene import has

BOUND_S = 40 * TIME_FACTOR
LOCATION = """
  location /weir/{name}/ {{
    proxy_pass http://{address}/;
    proxy_set_header Host localhost;
    proxy_set_header Upgrade $http_upgrade;
    proxy_set_header Connection $weir_connection;
  }}"""
SITE = """
map $http_upgrade $weir_connection {{ "" ""; default upgrade; }}
server {{
  listen {address};
  proxy_http_version 1.1;
  proxy_buffering off;
  location / {{ access_log {strays}; return 404; }}
  {locations}
}}"""


class BehindPaths(unittest.TestCase):
    def setUp(self):
        """Each member has a path of its own, and advertises only the host."""
        address = f"{LOOPBACK}:{free_ports(1)[0]}"
        cluster = Cluster(3)
        for broker in cluster:
            broker.extra += ["--advertise-http", f"http://{address}"]
        self.cluster = self.enterContext(cluster)
        self.strays = cluster.folder / "strays.log"
        locations = "".join(LOCATION.format(name=broker.name, address=broker.http_address) for broker in cluster)
        self.site = SITE.format(address=address, strays=self.strays, locations=locations)
        self.nginx = Nginx(cluster.folder)
        self.addCleanup(self.nginx.stop)
        self.nginx.start(self.site)
        self.leader = cluster.wait_for_leader()
        self.urls = [f"http://{address}/weir/{broker.name}" for broker in (self.leader, *cluster.others(self.leader))]
        self.drivers = {client: Driver(command) for client, command in drivers().items()}
        for driver in self.drivers.values():
            self.addCleanup(driver.kill)

    def all_do(self, verb, gives=None, **arguments):
        for client, driver in self.drivers.items():
            driver.send({"do": verb, "topic": client, **arguments})
        for client, driver in self.drivers.items():
            while (result := driver.receive(BOUND_S)).get("resumed"):
                driver.send({"do": "next"})
            self.assertTrue(has(result, gives or {}) and "error" not in result, f"{client}: {verb} gives {result}")

    def exchange(self, offset):
        self.all_do("publish", text="a", id=str(offset))
        self.all_do("next", {"offset": offset})

    def test_clients_keep_the_path_through_failovers(self):
        self.all_do("connect", server=",".join(self.urls), timeout_ms=int(BOUND_S * 1000))
        self.all_do("subscribe")
        self.exchange(0)
        self.nginx.start(self.site)
        self.exchange(1)
        self.leader.kill()
        self.exchange(2)
        self.all_do("read", {"texts": ["a"] * 3}, until="latest")
        self.all_do("publish_many", {"count": 20}, count=20)
        self.assertEqual(self.strays.read_text(), "")


if __name__ == "__main__":
    unittest.main()

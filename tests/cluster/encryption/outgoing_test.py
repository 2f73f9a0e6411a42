#!/usr/bin/env python3
"""The bucket, the key fetch and `weir push` through a real proxy (docs/guides/security.md#outgoing-requests)."""

import os
import ssl
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import key_server as keys
import push_endpoint
from authority import Authority
from bucket_case import NO_CACHES, BucketCase
from cluster import LOOPBACK, Cluster, free_ports, wait_until
from commands import weir
from evicting import bucket_of
from s3_driven import BucketDown, Client
from s3_key_issuer import KeyIssuer
from s3_stand_in import StandIn
from secrets_in_output import MARK
from tiny_proxy import TinyProxy

DATA = os.urandom(300_000)
PROXY_VARIABLES = ("http_proxy", "https_proxy", "all_proxy", "HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY")


def server_context(authority: Authority) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*authority.issue("server"))
    return context


class Bucket(BucketCase):
    def setUp(self) -> None:
        self.proxy = self.enterContext(TinyProxy())

    def use_every_request(self) -> None:
        with Client(self.server, ca=self.server.ca_file or "", proxy=self.proxy.setting) as client:
            client.put("a b+é", DATA)
            client.copy("a b+é", "copy")
            self.assertEqual(client.size_of("copy"), len(DATA))
            self.assertTrue(client.get("copy", 5, 200_000) == DATA[5:200_005])
            client.remove("copy")
            self.assertEqual(client.keys(), ["a b+é"])

    def test_plain_requests_are_forwarded(self) -> None:
        self.server = self.enterContext(StandIn())
        self.use_every_request()
        self.assertIn(f"DELETE {self.server.url}/copy", self.proxy.requests())

    def test_encrypted_requests_share_a_tunnel(self) -> None:
        self.server = self.enterContext(StandIn(tls=True))
        self.use_every_request()
        self.assertEqual(self.proxy.requests(), [f"CONNECT {LOOPBACK}:{self.server.port}"])
        with Client(self.server, proxy=self.proxy.setting) as distrusting:
            self.assertRaisesRegex(BucketDown, "certificate refused", distrusting.keys)

    def test_a_proxy_that_refuses_or_is_down_is_named_and_not_bypassed(self) -> None:
        down = f"{LOOPBACK}:{free_ports(1)[0]}"
        for tls in (False, True):
            server = self.enterContext(StandIn(tls=tls))
            for proxy, why in ((self.proxy.url, "407.*password"), (f"http://{down}", f"proxy {down}: cannot connect")):
                with Client(server, ca=server.ca_file or "", proxy=proxy) as client:
                    self.assertRaisesRegex(BucketDown, why, client.keys)
            self.assertEqual(server.connections(), 0)

    def test_a_broker_serves_evicted_events_while_its_keys_expire(self) -> None:
        self.server = self.enterContext(StandIn(tls=True))
        issuer = self.enterContext(KeyIssuer(self.server))
        issuer.lifetime_s = 3
        self.server.flags = ["--bucket-url", self.server.url, "--bucket-ca", str(self.server.ca_file)]
        self.server.flags += ["--bucket-region", "us-east-1", "--bucket-proxy", self.proxy.setting]
        cluster = self.new_cluster(1, **NO_CACHES, bucket_allow_http="true")
        cluster["n1"].env |= issuer.variables
        broker = self.start(cluster)
        noise, expired = self.evicted(cluster), issuer.expired_count()

        def reads_until_two_more_expire() -> bool:
            self.assertEqual(noise.read_page(broker).status, 200)
            return issuer.expired_count() >= expired + 2

        wait_until(reads_until_two_more_expire, 60, "two keys expire", every_s=0.1)
        self.assertEqual(bucket_of(broker)["failures"], 0)
        self.assertEqual(set(self.proxy.requests()), {f"CONNECT {LOOPBACK}:{self.server.port}", f"POST {issuer.url}"})
        self.assertEqual(broker.terminate(), 0)

    def test_uploads_and_copies_ask_for_encryption_and_no_variable_names_a_proxy(self) -> None:
        self.server = self.enterContext(StandIn())
        demanded = {"x-amz-server-side-encryption": "aws:kms", "x-amz-server-side-encryption-aws-kms-key-id": "alias/a"}
        self.server.call("configure", {"encryption": demanded})
        with Client(self.server) as client:
            self.assertRaisesRegex(BucketDown, "AccessDenied", client.put, "a", b"1")
        self.server.flags += ["--bucket-encryption", "aws:kms", "--bucket-kms-key", "alias/a"]
        cluster = self.new_cluster(1, **NO_CACHES)
        cluster["n1"].env |= dict.fromkeys(PROXY_VARIABLES, self.proxy.url)
        broker = self.start(cluster)
        self.evicted(cluster).check_served(broker)
        self.store_state(cluster)
        self.assertEqual(self.proxy.requests(), [])
        through = ["--bucket-proxy", self.proxy.setting, "--bucket-allow-http"]
        self.restore(broker.status()["cluster_id"], self.new_cluster(1), *through)
        self.assertIn("COPY", {request.method for request in self.server.requests()})
        self.assertTrue(self.proxy.requests())

    def test_the_settings_show_no_password(self) -> None:
        shown = weir("config", "show", "--bucket-proxy", self.proxy.setting)
        self.assertIn(self.proxy.setting, shown)
        self.assertNotIn(MARK[:-1], shown)


class KeyFetch(keys.KeysCase):
    def test_keys_are_fetched_through_a_tunnel(self) -> None:
        proxy, authority = self.enterContext(TinyProxy()), Authority(self.cluster.folder / "ca")
        (port,) = free_ports(1)
        server = keys.KeyServer(port, b"HTTP/1.0 200 OK\r\n\r\n" + keys.key_set(keys.OLD))
        self.addCleanup(server.stop)
        server.tls = server_context(authority)
        url = f"https://{LOOPBACK}:{port}/keys"
        self.start("--jwt-keys-url", url, "--jwt-keys-ca", authority.certificate, "--jwt-keys-proxy", proxy.setting)
        self.wait_for_status(keys.token(keys.OLD), 200)
        self.assertEqual(set(proxy.requests()), {f"CONNECT {LOOPBACK}:{port}"})
        self.assertNotIn("proxy-authorization", str(server.requests).lower())


class Push(push_endpoint.Pushing):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(1))

    def setUp(self) -> None:
        super().setUp()
        self.proxy = self.enterContext(TinyProxy())
        self.publish([{"data": number} for number in range(10)])

    def check_delivered(self, endpoint: push_endpoint.Endpoint) -> None:
        self.wait_until_finished()
        self.assertEqual([int(request.body) for request in endpoint.requests], list(range(10)))
        self.assertNotIn("proxy-authorization", endpoint.requests[0].headers)

    def test_plain_requests_are_forwarded(self) -> None:
        endpoint = self.serve(lambda _: push_endpoint.OK)
        self.push(endpoint.url, "--endpoint-proxy", self.proxy.setting, "--concurrency", "1")
        self.check_delivered(endpoint)
        self.assertEqual(set(self.proxy.requests()), {f"POST {endpoint.url}"})

    def test_encrypted_requests_share_a_tunnel(self) -> None:
        authority = Authority(self.cluster.folder / "ca")
        endpoint = self.serve(lambda _: push_endpoint.OK, server_context(authority))
        options = ["--endpoint-ca", authority.certificate, "--concurrency", "1"]
        self.push(endpoint.url, "--endpoint-proxy", self.proxy.setting, *options)
        self.check_delivered(endpoint)
        self.assertEqual(self.proxy.requests(), [f"CONNECT {LOOPBACK}:{endpoint.server_port}"])


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""Who may make which Kafka request. A refusal changes nothing and does not tell what exists; a connection ends with its
token."""

import hashlib
import itertools
import json
import signal
import unittest

import wire
from cluster import wait_until
from kafka_cluster import KafkaCluster
from secrets_in_output import new_token
from wire import CLUSTER_DENIED, GROUP_DENIED, TOPIC_DENIED, Client, all_of, errors, example, one_partition, request

GRANTS = {
    "stranger": ["sub:other/**", "topic:other/**", "group:other*"],
    "elsewhere": ["pub:other/**"],
    "publisher": ["pub:shop/**"],
    "oneself": ["pub-self:shop/**"],
    "reader": ["sub:shop/**"],
    "keeper": ["topic:shop/**"],
    "member": ["group:shop*"],
    "consumer": ["sub:shop/**", "group:shop*"],
    "monitor": ["metrics"],
    "sizer": ["metrics", "sub:shop/**"],
}
EVERYBODY = set(GRANTS)
READERS = {"reader", "consumer", "sizer"}
SEE_TOPIC = READERS | {"publisher", "keeper"}
OF_GROUP = {"member", "consumer"}
OPEN = {"ApiVersions", "SaslHandshake", "SaslAuthenticate"}


def by_topic(allowed):
    return {name: None if name in allowed else TOPIC_DENIED for name in GRANTS}


def by_group(allowed=OF_GROUP):
    """A member of the group may still lack the right to the topic."""
    return {name: None if name in allowed else TOPIC_DENIED if name in OF_GROUP else GROUP_DENIED for name in GRANTS}


def by_cluster(allowed):
    return {name: None if name in allowed else CLUSTER_DENIED for name in GRANTS}


# For each request and principal, the error that refuses it, or None. An admin may do everything.
MATRIX = {
    "Produce": by_topic({"publisher"}),
    "InitProducerId": by_cluster({"publisher", "elsewhere"}),
    "Fetch": by_topic(READERS),
    **dict.fromkeys(["ListOffsets", "Metadata", "DescribeConfigs"], by_topic(SEE_TOPIC)),
    **dict.fromkeys(["CreateTopics", "DeleteTopics", "CreatePartitions", "DeleteRecords"], by_topic({"keeper"})),
    **dict.fromkeys(["AlterConfigs", "IncrementalAlterConfigs"], by_topic({"keeper"})),
    **dict.fromkeys(["FindCoordinator", "JoinGroup", "SyncGroup", "Heartbeat", "LeaveGroup"], by_group()),
    **dict.fromkeys(["DescribeGroups", "DeleteGroups"], by_group()),
    **dict.fromkeys(["OffsetCommit", "OffsetFetch", "OffsetDelete"], by_group({"consumer"})),
    "DescribeLogDirs": by_cluster({"monitor", "sizer"}),
    **dict.fromkeys(
        ["ListGroups", "DescribeCluster", "DescribeAcls", "ConsumerGroupHeartbeat", *OPEN], by_cluster(EVERYBODY)
    ),
}
# What the examples get although they are allowed.
OTHER_ERRORS = {
    "JoinGroup": {wire.MEMBER_ID_REQUIRED},
    **dict.fromkeys(["SyncGroup", "Heartbeat", "LeaveGroup"], {wire.UNKNOWN_MEMBER}),
    "DescribeAcls": {wire.SECURITY_DISABLED},
    "ConsumerGroupHeartbeat": {wire.UNSUPPORTED_VERSION},
    "SaslAuthenticate": {wire.ILLEGAL_SASL_STATE},
}


class Rights(unittest.TestCase):
    numbers = itertools.count(1000)

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(KafkaCluster(1, tokens=True))
        cls.broker = cls.cluster["n1"]
        cls.port = cls.cluster.kafka_port(cls.broker)
        cls.tokens = {"admin": cls.cluster.create_token("root", "admin")}
        cls.tokens |= {name: cls.cluster.create_token(name, *allow) for name, allow in GRANTS.items()}
        cls.admin = cls.enterClassContext(Client(cls.port, cls.cluster.admin))

    def connect(self, token=None):
        return self.enterContext(Client(self.port, token))

    def names(self):
        """A topic and a group that do not exist."""
        number = next(self.numbers)
        return f"shop.t{number}", f"shop{number}"

    def prepared(self):
        names = self.names()
        self.admin.prepare(*names)
        return names

    def state(self, topic, group):
        """All that the examples can change."""
        reads = ("Fetch", "Metadata", "DescribeConfigs", "OffsetFetch", "DescribeGroups")
        return [
            self.admin.ask(name, **example(name, each, group)) for name in reads for each in (topic, f"{topic}-new")
        ]

    def test_the_matrix_has_every_request(self):
        self.assertEqual(set(MATRIX) | wire.OF_TRANSACTIONS, set(self.admin.offered()))

    def test_each_principal_may_do_what_the_matrix_says(self):
        for name, refusals in MATRIX.items():
            for principal in ["admin", *(principal for principal, error in refusals.items() if error is None)]:
                with self.subTest(name, principal=principal), Client(self.port, self.tokens[principal]) as client:
                    result = client.ask(name, **example(name, *self.prepared()))
                    self.assertEqual(errors(result), OTHER_ERRORS.get(name, set()))

    def test_everything_else_is_refused_in_every_version_alike_for_what_exists_and_what_does_not(self):
        there, missing = self.prepared(), self.names()
        before = self.state(*there), self.state(*missing)
        offered = self.admin.offered()
        offered["Fetch"] = range(offered["Fetch"][0], wire.FETCH_BY_IDS)
        for name, refusals in MATRIX.items():
            for principal, error in refusals.items():
                with self.subTest(name, principal=principal), Client(self.port, self.tokens[principal]) as client:
                    for version in offered[name] if error else ():
                        result = client.ask(name, version, **example(name, *there))
                        # Those versions have no place for the error.
                        is_mute = name == "DescribeLogDirs" and version < 3
                        self.assertEqual(errors(result), set() if is_mute else {error}, version)
                        # The right to a group includes knowing whether it exists.
                        unseen = (missing[0], there[1]) if error == TOPIC_DENIED else missing
                        other = client.ask(name, version, **example(name, *unseen))
                        self.assertEqual(repr(result), repr(other).replace(missing[1][-4:], there[1][-4:]), version)
        self.assertEqual((self.state(*there), self.state(*missing)), before)

    def test_the_id_of_a_topic_gives_no_right_to_it_and_does_not_show_its_name(self):
        topic, _ = self.prepared()
        by_id = {"name": None, "id": self.admin.id_of(topic)}
        requests = {
            "Fetch": (wire.FETCH_BY_IDS, [{**by_id, "partitions": [{"offset": 0}]}]),
            "Metadata": (None, [by_id]),
            "DeleteTopics": (None, [by_id]),
        }
        for name, (version, topics) in requests.items():
            for principal in (principal for principal, error in MATRIX[name].items() if error):
                with self.subTest(name, principal=principal), Client(self.port, self.tokens[principal]) as client:
                    result = client.ask(name, version, topics=topics)
                    self.assertEqual(errors(result), {TOPIC_DENIED})
                    self.assertNotIn(topic[-5:], repr(result))
        self.assertEqual(self.admin.values(topic), [b"first", b"second"])

    def test_lists_have_only_what_the_principal_may_see(self):
        topic, group = self.prepared()
        self.admin.prepare("secret.t", "secret")
        self.assertEqual(self.admin.commit(group, "secret.t", 1), 0)
        lists = [
            ("Metadata", 0, {"topics": []}, topic, SEE_TOPIC),
            ("Metadata", None, {"topics": None}, topic, SEE_TOPIC),
            ("DescribeLogDirs", None, {"topics": None}, topic, {"sizer"}),
            ("DescribeLogDirs", None, example("DescribeLogDirs", topic, group), "size", {"sizer"}),
            ("ListGroups", None, {}, group, OF_GROUP),
            ("OffsetFetch", 7, {"group": group}, topic, {"consumer"}),
            ("OffsetFetch", None, {"groups": [{"group": group}]}, topic, {"consumer"}),
        ]
        for principal in GRANTS:
            client = self.connect(self.tokens[principal])
            for name, version, fields, word, allowed in lists:
                with self.subTest(name, version=version, principal=principal):
                    result = repr(client.ask(name, version, **fields))
                    self.assertEqual(f"'{word}'" in result, principal in allowed, result)
                    self.assertNotIn("secret", result)

    def test_metadata_creates_a_topic_only_for_who_may_publish_to_it(self):
        for principal in GRANTS:
            topic = self.names()[0]
            self.connect(self.tokens[principal]).ask("Metadata", topics=[{"name": topic}], create=True)
            found = self.admin.ask("Metadata", topics=[{"name": topic}])
            self.assertEqual(errors(found), set() if principal == "publisher" else {wire.UNKNOWN_TOPIC}, principal)

    def test_each_topic_of_a_request_is_decided_by_itself(self):
        topic = self.prepared()[0]
        self.admin.create("other.t")
        topics = [*example("Produce", "other.t", "")["topics"], *example("Produce", topic, "")["topics"]]
        result = self.connect(self.tokens["publisher"]).ask("Produce", topics=topics)
        self.assertEqual(all_of("error", result), [TOPIC_DENIED, 0])

    # --- SASL

    def test_before_sasl_every_other_request_closes_the_connection(self):
        names = self.prepared()
        before = self.state(*names)
        for name, versions in self.connect().offered().items():
            for version, has_begun in itertools.product(() if name in OPEN else (versions[0], versions[-1]), (0, 1)):
                with self.subTest(name, version=version, has_begun=has_begun), Client(self.port) as client:
                    if has_begun:
                        client.ask("SaslHandshake", mechanism="PLAIN")
                    client.send(request(name, version, **example(name, *names)))
                    self.assertTrue(client.is_closed())
        self.assertEqual(self.state(*names), before)

    def test_a_wrong_token_gets_one_try(self):
        right = self.tokens["reader"]
        wrong = right[:-1] + ("A" if right[-1] != "A" else "B")
        for message in (f"\0user\0{wrong}", f"\0user\0{new_token('nobody')}", "\0user\0", f"\0{right}\0", right, ""):
            client = self.connect()
            client.ask("SaslHandshake", mechanism="PLAIN")
            client.send(request("SaslAuthenticate", message=message.encode()) + request("ApiVersions"))
            result = wire.response(client.frame(), "SaslAuthenticate")
            self.assertEqual(result["error"], wire.SASL_FAILED)
            self.assertNotIn(right[-20:-1], result["text"])
            self.assertTrue(client.is_closed())

    def test_a_wrong_token_in_a_bare_frame_closes_the_connection(self):
        client = self.connect()
        client.ask("SaslHandshake", 0, mechanism="PLAIN")
        client.send(wire.framed(b"\0user\0wrong"))
        self.assertTrue(client.is_closed())

    def test_another_mechanism_is_refused_with_the_list(self):
        client = self.connect()
        result = client.ask("SaslHandshake", mechanism="SCRAM-SHA-256")
        self.assertEqual(result, {"error": wire.UNSUPPORTED_MECHANISM, "mechanisms": ["PLAIN", "OAUTHBEARER"]})
        message = b"\0user\0" + self.cluster.admin.encode()
        self.assertEqual(client.ask("SaslAuthenticate", message=message)["error"], wire.ILLEGAL_SASL_STATE)
        self.assertTrue(client.is_closed())

    def test_a_bearer_token_has_the_same_rights(self):
        topic = self.prepared()[0]
        client = self.connect()
        client.ask("SaslHandshake", mechanism="OAUTHBEARER")
        message = f"n,,\1auth=Bearer {self.tokens['reader']}\1\1".encode()
        self.assertEqual(client.ask("SaslAuthenticate", message=message)["error"], 0)
        self.assertEqual(client.values(topic), [b"first", b"second"])
        self.assertEqual(client.produce(topic, wire.batch(b"x"))[0], TOPIC_DENIED)

    def test_authenticating_again_replaces_the_rights(self):
        topic = self.prepared()[0]
        client = self.connect(self.tokens["reader"])
        self.assertEqual(len(client.values(topic)), 2)
        self.assertEqual(client.sign_in(self.tokens["stranger"])["error"], 0)
        self.assertEqual(client.partition("Fetch", topic, offset=2)["error"], TOPIC_DENIED)

    def test_a_stranger_may_send_only_small_frames(self):
        client = self.connect()
        client.send((33 << 10).to_bytes(4, "big"))
        self.assertTrue(client.is_closed())

    # --- the end of a token

    def waiting(self, token):
        """Returns a topic, and connections that are idle, in a fetch of it, and in a join that waits for a member."""
        topic, group = self.prepared()
        join = example("JoinGroup", topic, group)
        self.assertEqual(self.admin.ask("JoinGroup", 3, **join)["error"], 0)
        clients = idle, fetching, joining = [self.connect(token) for _ in range(3)]
        fetching.send(request("Fetch", wait=600_000, topics=one_partition(topic, offset=2)))
        joining.send(request("JoinGroup", 3, **join))
        wait_until(lambda: self.broker.metric("weir_waiting_readers") > 0, 10, "the fetch waits")
        return topic, clients

    def test_a_removed_token_closes_its_connections(self):
        token = self.cluster.create_token("removed", *GRANTS["consumer"])
        other = self.connect(self.tokens["consumer"])
        topic, clients = self.waiting(token)
        self.assertLess(self.broker.client.request("DELETE", "/v1/tokens/removed").status, 300)
        self.assertEqual(self.admin.produce(topic, wire.batch(b"too late")), (0, 2))
        self.assertEqual([client.is_closed() for client in clients], [True] * 3)
        self.assertEqual(self.connect().sign_in(token)["error"], wire.SASL_FAILED)
        self.assertEqual(len(other.values(topic)), 3)

    def test_an_admin_token_that_a_reload_replaces_closes_its_connections(self):
        with KafkaCluster(1, tokens=True) as cluster:
            broker, successor = cluster.wait_for_leader(), new_token("admin")
            port = cluster.kafka_port(broker)
            with Client(port, token=cluster.admin) as leaked:
                (cluster.folder / "admin.token").write_text(successor)
                broker.process.send_signal(signal.SIGHUP)
                self.assertTrue(leaked.is_closed())
            with Client(port) as old, Client(port) as new:
                self.assertEqual(old.sign_in(cluster.admin)["error"], wire.SASL_FAILED)
                self.assertEqual(new.sign_in(successor)["error"], 0)

    def test_an_expired_token_closes_its_connections_unless_they_have_a_new_one(self):
        token, life_s = new_token("brief"), int(5 * wire.TIME_FACTOR)
        body = {
            "allow": GRANTS["consumer"],
            "digest": hashlib.sha256(token.encode()).hexdigest(),
            "expires": f"{life_s}s",
        }
        created = self.broker.client.request("PUT", "/v1/tokens/brief", json.dumps(body))
        self.assertEqual(created.status, 201, repr(created))
        renewed = self.connect()
        self.assertTrue(0 < renewed.sign_in(token)["lifetime"] <= life_s * 1000)
        self.assertEqual(renewed.sign_in(self.tokens["consumer"])["lifetime"], 0)
        topic, clients = self.waiting(token)
        self.assertEqual([client.is_closed() for client in clients], [True] * 3)
        self.assertEqual(self.connect().sign_in(token)["error"], wire.SASL_FAILED)
        self.assertEqual(len(renewed.values(topic)), 2)


class FirstToken(unittest.TestCase):
    def test_the_first_token_closes_the_connections_of_anybody(self):
        with KafkaCluster(1) as cluster, Client(cluster.kafka_port(cluster["n1"])) as client:
            client.prepare("open", "open")
            client.send(request("Fetch", wait=600_000, topics=one_partition("open", offset=2)))
            wait_until(lambda: cluster["n1"].metric("weir_waiting_readers") > 0, 10, "the fetch waits")
            cluster.show_token(cluster.create_token("first", "admin"))
            self.assertTrue(client.is_closed())


class Connections(unittest.TestCase):
    def test_one_principal_leaves_connections_to_others_on_both_ports(self):
        with KafkaCluster(1, tokens=True, flags=["--limit-connections", "50"]) as cluster:
            broker = cluster["n1"]
            port = cluster.kafka_port(broker)
            cluster.create_token("ops", "admin")
            ann, bob = (cluster.create_token(name, "sub:**") for name in ("ann", "bob"))
            of_ann = []
            while len(of_ann) < 50:
                client = self.enterContext(Client(port))
                try:
                    client.sign_in(ann)
                except wire.Closed:
                    break
                of_ann.append(client)
            self.assertIn(len(of_ann), range(42, 46), "nine tenths, less what the test's own client has")
            self.assertEqual(errors(self.enterContext(Client(port, bob)).ask("Metadata")), set())
            self.assertEqual(broker.client.get("/v1/connections").status, 200)
            self.assertIn(
                'weir_limits_reached_total{limit="connections"} 1\n', broker.client.get("/metrics").body.decode()
            )


if __name__ == "__main__":
    unittest.main(verbosity=2)

#!/usr/bin/env python3
"""Transactions, request by request (docs/design/kafka.md#transactions)."""

import gzip
import json
import unittest

import wire
from cluster import wait_until
from transaction_case import HOUR_MS, Producer, TransactionCase
from wire import FENCED, INVALID_TXN_STATE, NOT_ENOUGH_REPLICAS, OLD_EPOCH, TRANSACTION_DENIED
from wire import all_of, errors, one_partition


class Outcomes(TransactionCase):
    def test_records_and_offsets_appear_at_the_commit_in_every_version(self):
        for version in range(4):
            producer = Producer(self.client, self.name, self.topic, version)
            self.succeed(producer.init(), producer.add(0, 1), producer.send(b"a"), producer.send(b"b", index=1))
            self.succeed(producer.add_group(), producer.send_offset(version))
            self.assertEqual(self.values(), [b"a"] * version)
            self.assertEqual(self.client.committed(self.name, self.topic), version - 1)
            self.succeed(producer.commit())
            self.assertEqual(self.values() + self.values(1), [b"a"] * (version + 1) + [b"b"] * (version + 1))
            fetched = self.client.ask("OffsetFetch", 7, group=self.name, stable=True)
            self.assertEqual(all_of("offset", fetched) + all_of("metadata", fetched), [version, "note"])

    def test_an_abort_leaves_no_record_no_offset_and_no_hole(self):
        producer = self.begun(b"aborted")
        self.succeed(producer.add_group(), producer.send_offset(5), producer.abort())
        self.succeed(producer.add(), producer.send(b"kept"), producer.commit())
        for isolation in 0, 1:
            fetched = self.client.ask("Fetch", isolation=isolation, topics=one_partition(self.topic))
            self.assertEqual(wire.values_in(*all_of("records", fetched)), [(0, b"kept")])
        self.assertEqual([event["data"] for event in self.leader.client.pull(f"{self.name}/t").lines()], ["kept"])
        self.assertEqual(self.client.committed(self.name, self.topic), -1)

    def test_an_open_transaction_holds_up_nobody(self):
        slow, fast = self.begun(b"slow"), self.begun(b"fast", name=self.name + "-fast")
        self.succeed(self.client.produce(self.topic, wire.batch(b"plain"))[0], fast.commit())
        self.assertEqual(self.values(), [b"plain", b"fast"])
        self.succeed(slow.commit())
        self.assertEqual(self.values(), [b"plain", b"fast", b"slow"])

    def test_the_only_writer_gets_the_final_offsets_also_for_a_retry(self):
        producer = self.producer()
        self.succeed(producer.add(1), producer.send(b"0", index=1), producer.commit(), producer.init(), producer.add(1))
        for sequence in 0, 2, 0, 2:
            self.succeed(producer.produce(producer.batch(b"x", b"y", sequence=sequence), 1))
            self.assertEqual(producer.last["offset"], 1 + sequence)
        self.succeed(producer.commit())
        self.assertEqual(self.values(1), [b"0", b"x", b"y", b"x", b"y"])

    def test_a_partition_that_has_or_lately_had_another_writer_gives_no_offsets(self):
        one, other = self.begun(b"a"), self.begun(b"b", b"c", name=self.name + "-other")
        self.assertEqual([one.last["offset"], other.last["offset"]], [0, -2])
        self.succeed(other.commit(), one.commit(), one.add(0, 1), one.send(b"d"))
        self.assertEqual(one.last["offset"], -1)
        self.succeed(one.send(b"e", index=1), one.commit())
        self.succeed(self.client.produce(self.topic, wire.batch(b"plain"), 1)[0], one.add(1), one.send(b"f", index=1))
        self.assertEqual(one.last["offset"], -1)

    def test_a_changelog_gives_offsets_to_one_writer_after_the_other(self):
        self.topic += "-changelog"
        self.succeed(self.begun(b"a").commit())
        self.assertEqual(self.begun(b"b", name=self.name + "-next").last["offset"], 1)

    def test_a_decision_can_be_retried_but_not_reversed(self):
        producer = self.begun(b"a")
        self.assertEqual([producer.commit(), producer.commit(), producer.abort()], [0, 0, INVALID_TXN_STATE])
        self.succeed(producer.add(), producer.send(b"b"))
        self.assertEqual([producer.abort(), producer.abort(), producer.commit()], [0, 0, INVALID_TXN_STATE])
        self.assertEqual(self.values(), [b"a"])

    def check_fenced(self, old):
        results = old.send(b"x"), old.add(), old.add_group(), old.send_offset(1), old.commit(), old.abort(), old.init()
        self.assertEqual(results, (OLD_EPOCH, FENCED, FENCED, OLD_EPOCH, FENCED, FENCED, FENCED))

    def test_a_refused_commit_and_its_retry_get_a_code_that_their_version_has(self):
        producer = Producer(self.connect(), self.name, self.name)
        self.client.create(self.name)
        self.succeed(producer.init(), producer.add(), producer.send(b"lost"))
        self.assertEqual(self.leader.client.request("POST", f"/v1/events/{self.name}?last=1", "0").status, 201)
        self.assertEqual([producer.commit(), producer.commit(via=self.connect())], [wire.UNKNOWN_PRODUCER] * 2)
        producer.version = 0
        self.assertEqual([producer.commit(), producer.abort()], [wire.WRONG_PRODUCER, 0])
        self.assertEqual(producer.described()["state"], "CompleteAbort")
        wait_until(lambda: "was closed, so the transaction is aborted" in self.leader.log_text(), 20, "it is logged")

    def test_a_new_producer_aborts_and_fences_the_old_one(self):
        old, new = self.begun(b"old"), self.begun(b"new")
        self.check_fenced(old)
        self.succeed(new.commit())
        self.assertEqual(self.values(), [b"new"])

    def test_a_timeout_aborts_and_fences(self):
        producer = self.producer(timeout=50)
        self.succeed(producer.add())
        self.assertIn(producer.send(b"x"), (0, OLD_EPOCH))
        wait_until(lambda: producer.described()["state"] == "CompleteAbort", 30, "the timeout")
        self.check_fenced(producer)
        self.assertEqual(self.values(), [])

    def test_raising_the_own_epoch_can_be_retried(self):
        producer = self.producer()
        first = producer.who
        self.succeed(producer.init(), producer.init(**first))
        self.assertEqual(producer.who, {**first, "epoch": 1})

    def test_older_versions_get_the_older_code_for_fencing(self):
        old = self.begun(b"old")
        self.producer()
        for old.version, error in (1, OLD_EPOCH), (2, FENCED):
            self.assertEqual([old.add(), old.add_group(), old.abort()], [error] * 3)
        old.version = 3
        self.assertEqual(old.init(), OLD_EPOCH)

    def test_the_producer_zero_gets_a_new_id_and_no_known_one(self):
        first, second = (Producer(self.client, self.name, self.topic) for _ in range(2))
        self.assertEqual([first.init(producer=0, epoch=0), second.init(producer=0, epoch=0)], [0, FENCED])
        self.succeed(first.add(), first.send(b"a"), first.commit())


class Offsets(TransactionCase):
    def fetched(self, **fields):
        result = self.client.ask("OffsetFetch", 7, group=self.name, **fields)
        return [(each["error"], each["offset"]) for topic in result["topics"] for each in topic["partitions"]]

    def test_offsets_are_unstable_until_the_transaction_ends(self):
        producer, both = self.producer(), [{"name": self.topic, "partitions": [0, 1]}]
        for offset, end, before in (5, producer.commit, []), (9, producer.abort, [(0, 5)]):
            self.succeed(producer.add_group(), producer.send_offset(offset))
            self.assertEqual(self.fetched(stable=True, topics=both), [(wire.UNSTABLE, -1), (0, -1)])
            self.assertEqual((self.fetched(stable=True), self.fetched()), ([(wire.UNSTABLE, -1)], before))
            self.succeed(end())
            self.assertEqual(self.fetched(stable=True), [(0, 5)])

    def test_the_group_fences_offsets(self):
        joined = self.client.ask("JoinGroup", 3, **wire.example("JoinGroup", self.topic, self.name))
        me, generation = joined["member"], joined["generation"]
        self.succeed(self.client.ask("SyncGroup", group=self.name, member=me, generation=generation)["error"])
        producer = self.producer()
        self.succeed(producer.add_group())
        self.assertEqual(producer.send_offset(1, member=me, generation=generation - 1), wire.ILLEGAL_GENERATION)
        self.assertEqual(producer.send_offset(2, member="gone", generation=generation), wire.UNKNOWN_MEMBER)
        self.succeed(producer.send_offset(3), producer.send_offset(4, member=me, generation=generation))
        self.succeed(producer.commit())
        self.assertEqual(self.fetched(), [(0, 4)])

    def ends(self, version=None, **fields):
        topics = [{"name": self.topic, "partitions": [{"index": 0}, {"index": 1}]}]
        result = self.client.ask("ListOffsets", version, topics=topics, **fields)
        return list(zip(all_of("error", result), all_of("offset", result)))

    def test_the_uncommitted_end_waits_only_where_state_is_restored_from(self):
        producer = self.producer()
        keyed = wire.sealed(wire.records([b"a"], [b"k"]), 1, wire.TRANSACTIONAL, sequence=0, **producer.who)
        self.succeed(producer.add(), producer.produce(keyed), producer.add_group(), producer.send_offset(1))
        self.assertEqual(self.ends(), [(0, 0), (0, 0)])
        self.cluster.put_topic(f"{self.name}/t", compact=True)
        self.assertEqual(self.ends(), [(wire.OFFSET_NOT_AVAILABLE, -1), (0, 0)])

    def test_the_uncommitted_end_waits_for_a_transaction_that_has_sent_offsets(self):
        self.topic += "-changelog"
        self.client.create(self.topic, 2)
        producer = self.begun(b"a", b"b")
        self.assertEqual(self.ends(), [(0, 0), (0, 0)])
        self.succeed(producer.add_group(), producer.send_offset(1))
        self.assertEqual(self.ends(isolation=1), [(0, 0), (0, 0)])
        self.succeed(self.client.partition("ListOffsets", self.topic, time=-2)["error"])
        self.assertEqual(self.ends(), [(wire.OFFSET_NOT_AVAILABLE, -1), (0, 0)])
        self.assertEqual(self.ends(4), [(wire.LEADER_NOT_AVAILABLE, -1), (0, 0)])
        self.client.send(wire.request("ListOffsets", topics=one_partition(self.topic)))
        self.succeed(producer.commit())
        waited = wire.response(self.client.frame(), "ListOffsets")
        self.assertIn((errors(waited), all_of("offset", waited)), [(set(), [2]), ({wire.OFFSET_NOT_AVAILABLE}, [-1])])
        self.assertEqual(self.ends(), [(0, 2), (0, 0)])


class Admin(TransactionCase):
    def test_describe_follows_a_transaction(self):
        self.assertEqual(Producer(self.client, self.name, self.topic).described()["error"], wire.NO_SUCH_TXN)
        producer = self.producer()
        idle = {"error": 0, "id": self.name, "timeout": HOUR_MS, "began": -1, "topics": [], **producer.who}
        self.assertEqual(producer.described(), {**idle, "state": "Empty"})
        self.succeed(producer.add(0, 1))
        found = producer.described()
        self.assertEqual((found["state"], found["topics"]), ("Ongoing", [{"name": self.topic, "partitions": [0, 1]}]))
        self.assertGreater(found["began"], 0)
        self.succeed(producer.commit())
        self.assertEqual(producer.described(), {**idle, "state": "CompleteCommit"})

    def test_the_list_has_what_the_filters_and_the_token_allow(self):
        busy, idle = self.begun(b"a", name=f"{self.name}-busy"), self.producer(name=f"{self.name}-idle")
        self.producer(name="hidden")
        client = self.connect_with(f"txn:{self.name}-*")
        for version, filters, expected in [
            (0, {}, [busy.name, idle.name]),
            (0, {"states": ["Ongoing", "Dead"]}, [busy.name]),
            (1, {"producers": [idle.who["producer"], 1]}, [idle.name]),
            (1, {"older": HOUR_MS}, []),
        ]:
            self.assertEqual(all_of("id", client.ask("ListTransactions", version, **filters)), expected)
        wait_until(lambda: all_of("id", client.ask("ListTransactions", older=1)) == [busy.name], 30, "it has aged")
        self.assertEqual(client.ask("ListTransactions", states=["Odd", "Dead"])["unknown"], ["Odd"])
        described = client.ask("DescribeTransactions", ids=[busy.name, "hidden", "missing"])
        self.assertEqual(all_of("error", described), [0, TRANSACTION_DENIED, TRANSACTION_DENIED])
        self.assertNotIn(self.topic, repr(described))

    def test_each_request_needs_the_right_to_its_transactional_id(self):
        owner = self.begun(b"a", client=self.connect_with(f"txn:{self.name}", "pub:**"))
        other = self.connect_with(f"txn:{self.name}-*", "pub:**", "sub:**", "group:*", "topic:**")
        results = [
            request(via=other) for request in (owner.init, owner.add, owner.add_group, owner.commit, owner.abort)
        ]
        results += [owner.send(b"b", via=other), owner.send_offset(1, via=other)]
        results += all_of("error", other.ask("FindCoordinator", kind=1, keys=[self.name]))
        self.assertEqual(results, [TRANSACTION_DENIED] * 8)
        self.succeed(owner.commit())
        self.assertEqual(self.values(), [b"a"])

    def test_the_id_gives_no_right_to_topics_and_groups(self):
        producer = self.begun(b"a")
        producer.client = self.connect_with("txn:*", "pub-self:**", f"group:{self.name}")
        self.assertEqual([producer.add(1), producer.send(b"b"), producer.send_offset(1)], [wire.TOPIC_DENIED] * 3)
        producer.client = self.connect_with("txn:*", "sub:**")
        self.assertEqual([producer.add_group(), producer.send_offset(1)], [wire.GROUP_DENIED] * 2)


class Limits(TransactionCase):
    def test_a_rate_counts_each_staged_record(self):
        body = json.dumps({"allow": ["txn:*", "pub:**"], "rate": "5/s"})
        token = self.leader.client.request("PUT", "/v1/tokens/paced", body).json()["token"]
        producer = self.begun(*[b"x"] * 2000, client=self.connect(token))
        self.assertEqual(producer.send(b"x", via=self.connect(token)), NOT_ENOUGH_REPLICAS)

    def test_staged_bytes_count_towards_a_quota_until_the_abort(self):
        self.cluster.put_topic(f"{self.name}/*", quota={"bytes": 2000})
        producer = self.begun(b"x" * 1000)
        self.assertEqual(producer.send(b"x" * 1000), wire.POLICY_VIOLATION)
        self.succeed(producer.abort(), producer.add(), producer.send(b"x" * 1000), producer.commit())
        self.assertEqual(len(self.values()), 1)

    def test_a_transaction_with_too_many_partitions_can_be_aborted(self):
        producer, results = self.producer(), []
        for number in range(11):
            producer.topic = f"{self.topic}{number}"
            self.client.create(producer.topic, 1000)
            results.append(producer.add(*range(1000)))
        self.assertEqual(results + [producer.abort()], [0] * 10 + [wire.POLICY_VIOLATION, 0])
        self.assertEqual(self.leader.metric('weir_limits_reached_total{limit="kafka_transactions"}'), 1)

    def test_the_largest_batches_are_staged_and_published(self):
        producer, sequence = self.producer(), 0
        self.succeed(producer.add())
        large = b"x" * ((1 << 20) - 16)
        for values, error in ([large] * 8, 0), ([b"x" * 20] * (1 << 18), 0), ([large] * 9, wire.MESSAGE_TOO_LARGE):
            body = gzip.compress(wire.records(values), 1)
            batch = wire.sealed(body, len(values), wire.TRANSACTIONAL | wire.GZIP, sequence=sequence, **producer.who)
            self.assertEqual(producer.produce(batch, timeout=20_000), error, producer.last)
            sequence += 0 if error else len(values)
        self.succeed(producer.commit())
        self.assertEqual(self.client.partition("ListOffsets", self.topic)["offset"], sequence)

    def test_a_record_without_a_key_is_named_and_the_batch_behind_it_fails_at_its_retry(self):
        self.cluster.put_topic(f"{self.name}/t", compact=True)
        producer = self.producer()
        first, second = (
            wire.sealed(wire.records([b"a", b"b"], keys), 2, wire.TRANSACTIONAL, sequence=sequence, **producer.who)
            for sequence, keys in ((0, [b"k", None]), (2, [b"k", b"k"]))
        )
        self.assertEqual([producer.add(), producer.produce(first)], [0, wire.INVALID_RECORD])
        self.assertEqual(all_of("index", producer.last["faults"]), [1])
        self.assertEqual([producer.produce(second), producer.produce(second)], [NOT_ENOUGH_REPLICAS, wire.OUT_OF_ORDER])

    def test_ids_and_timeouts_are_bounded(self):
        producer = self.producer(name="x" * 255, timeout=2 * HOUR_MS)
        for timeout in -1, 0, 2 * HOUR_MS + 1:
            self.assertEqual(producer.init(timeout), wire.INVALID_TXN_TIMEOUT)
        self.assertEqual([producer.init(producer=-1), producer.init(epoch=-1)], [wire.INVALID_REQUEST] * 2)
        for wrong in (
            {"producer": -1},
            {"producer": 2**63 - 1},
            {"epoch": -1},
            {"transaction": "other"},
        ):
            self.assertEqual([producer.add(**wrong), producer.abort(**wrong)], [wire.WRONG_PRODUCER] * 2, wrong)
        self.assertEqual([producer.add(producer=1), producer.abort(producer=1)], [FENCED] * 2)
        for producer.name in "", "x" * 256, "a\0b":
            self.assertEqual([producer.init(), producer.add(), producer.send(b"a")], [wire.INVALID_REQUEST] * 3)
            self.assertIn("1 to 255 bytes", self.client.ask("FindCoordinator", 3, kind=1, key=producer.name)["text"])
        self.assertEqual(errors(self.client.ask("FindCoordinator", kind=2, keys=["k"])), {wire.INVALID_REQUEST})

    def test_only_an_open_transaction_takes_records_and_only_for_its_partitions(self):
        producer = self.producer()
        producer.add(0, 2)
        self.assertEqual(all_of("error", producer.last), [wire.NOT_ATTEMPTED, wire.UNKNOWN_TOPIC])
        self.assertEqual([producer.send(b"a"), producer.send_offset(1), producer.commit()], [INVALID_TXN_STATE] * 3)
        self.assertEqual([producer.add(1), producer.send(b"a")], [0, INVALID_TXN_STATE])
        self.assertEqual([producer.send_offset(1, group=name) for name in ("", "g" * 256)], [wire.INVALID_GROUP] * 2)

    def test_a_batch_must_agree_with_its_request(self):
        producer = self.producer()
        self.succeed(producer.add())
        results = [
            producer.send(b"no id in the request", transaction=None),
            producer.produce(producer.batch(b"no flag", attributes=0)),
            producer.produce(producer.batch(b"a marker", attributes=wire.TRANSACTIONAL | wire.CONTROL)),
            producer.produce(wire.batch(b"no producer", attributes=wire.TRANSACTIONAL)),
        ]
        self.assertEqual((results, producer.commit(), self.values()), ([wire.INVALID_RECORD] * 4, 0, []))

    def test_no_client_can_name_or_list_the_staging_topic(self):
        self.begun(b"unseen")
        self.assertTrue(self.client.produce("$staged", wire.batch(b"x"))[0])
        self.assertTrue(self.client.partition("Fetch", "$staged")["error"])
        http = self.leader.client
        self.assertEqual(
            [http.request("POST", "/v1/events/$staged", "1").status, http.pull("$staged").status], [400] * 2
        )
        self.assertNotIn("$staged", repr([self.client.ask("Metadata"), http.get("/v1/topics").json()]))


class ThreeNodes(TransactionCase):
    NODES = 3

    def test_any_node_serves_a_transaction_and_another_connection_commits_it_after_a_failover(self):
        one, other = (broker for broker in self.cluster if broker is not self.leader)
        producer = self.begun(b"a", client=self.connect(broker=one))
        found = producer.client.ask("FindCoordinator", kind=1, keys=[self.name])
        self.assertEqual(all_of("port", found), [self.cluster.kafka_port(self.leader)])
        lists = [self.connect(broker=broker).ask("ListTransactions") for broker in self.cluster]
        self.assertEqual(all_of("id", lists), [self.name])
        self.succeed(producer.commit(), producer.add(), producer.send(b"b"))
        self.assertEqual(producer.last["offset"], 1)
        self.leader.kill()
        self.cluster.wait_for_leader()
        producer.client = self.client = self.connect(broker=other)
        wait_until(lambda: producer.commit() == 0, 30, "the commit")
        self.assertEqual(self.values(), [b"a", b"b"])


if __name__ == "__main__":
    unittest.main(verbosity=2)

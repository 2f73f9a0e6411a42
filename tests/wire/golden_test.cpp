// Formats that are on disks and between versions: the bytes of testdata/golden.txt must be read for ever, and be what
// is written as long as nobody decides otherwise. WEIR_REWRITE=1 writes the file anew; review its diff like code.
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <map>

#include "tests/wire/samples.hpp"
#include "wire/config_entry.hpp"
#include "wire/dedup_entry.hpp"
#include "wire/digest_entry.hpp"
#include "wire/entry_checksum.hpp"
#include "wire/group_entry.hpp"
#include "wire/kafka_entry.hpp"
#include "wire/level_entry.hpp"
#include "wire/pack_entry.hpp"
#include "wire/retain_entry.hpp"
#include "wire/token_entry.hpp"
#include "wire/topic_entry.hpp"

namespace weir::wire::test {
namespace {

constexpr const char* kFile = "testdata/golden.txt";

std::string hex_of(Hash128 hash) {
  std::string bytes;
  for (const auto half : {hash.high, hash.low}) {
    for (int shift = 56; shift >= 0; shift -= 8) { bytes += static_cast<char>(half >> static_cast<unsigned>(shift)); }
  }
  return to_hex(bytes);
}

ConfigEntry golden_config() {
  return {"k7m2qxa4", "e7h3kq2mz", {{node_id("n1"), "n1", "10.0.0.1:7400", "10.0.0.1:7480", 77}}};
}

DedupEntry golden_dedup() {
  return {1'700'000'000'000, {{"orders", "", "a1"}, {"stock", "till-7", "a2"}}};
}

TopicEntry golden_topic() {
  return {1'700'000'000'000,
          {{"orders", TopicAction::put, {{Setting::Kind::value, 7}, {Setting::Kind::off, 0}, {}, {}}},
           {"old", TopicAction::remove, {}}}};
}

/// As from level 4 on.
DedupEntry golden_owned() {
  return {1'700'000'000'000,
          {{.topic = "mails", .source = "", .id = "m1", .owner = "w1", .lease_ms = 30'000},
           {.topic = "mails", .source = "", .id = "m2", .owner = "w1", .action = ClaimAction::release}}};
}

/// As from level 4 on.
TopicEntry golden_senders() {
  return {1'700'000'000'000,
          {{.topic = "hooks",
            .action = TopicAction::put,
            .settings = {},
            .senders = {.lines = LineForm::data,
                        .id_from = std::vector<std::string>{"header:X-Delivery", "json:/id"},
                        .keep = std::vector<std::string>{"x-event"}}}}};
}

GroupEntry golden_group() {
  return {
      1'700'000'000'000,
      {{.group = "billing", .action = GroupAction::create, .patterns = {"orders/**"}, .start = GroupStart::latest},
       {.group = "billing", .action = GroupAction::claim, .from = Position{3}, .to = Position{9}, .lease_ms = 30'000},
       {.group = "billing", .action = GroupAction::commit, .to = Position{9}, .lease = 7}}};
}

/// As from level 4 on.
GroupEntry golden_deliveries() {
  return {1'700'000'000'000,
          {{.group = "billing",
            .action = GroupAction::put,
            .dead_letters = DeadLetters{.max_deliveries = 5, .topic = "orders-dead"}},
           {.group = "billing",
            .action = GroupAction::claim,
            .from = Position{3},
            .to = Position{4},
            .lease_ms = 30'000,
            .kind = ClaimKind::single},
           {.group = "billing", .action = GroupAction::renew, .lease_ms = 30'000, .lease = 8},
           {.group = "billing", .action = GroupAction::nack, .lease = 8, .delay_ms = 5'000, .reason = "no price"}}};
}

TokenEntry golden_token() {
  TokenDigest digest;
  digest.fill(0xd1);
  return {1'700'000'000'000,
          {{.name = "till-7",
            .action = TokenAction::create,
            .digest = digest,
            .grants = {{Verb::publish, "orders/**"}, {Verb::metrics, ""}},
            .expires_ms = 1'800'000'000'000},
           {.name = "old", .action = TokenAction::remove}}};
}

RetainEntry golden_retain() {
  return {1'700'000'000'000, {{"orders", Offset{42}}, {"stock", Offset{7}}}, raft::Index{99}};
}

/// As from level 5 on.
RetainEntry golden_removals() {
  return {1'700'000'000'000, {{"orders", Offset{42}, Offset{40}, Position{77}, 500}}, {}, 1'600'000'000'000};
}

PackEntry golden_pack() {
  return {1'700'000'000'000, PackAction::merge, raft::Index{2}, raft::Index{99}};
}

DigestEntry golden_digest() {
  return {1'700'000'000'000, raft::Index{1'024}, {{raft::NodeId{3}, 0x5f3a}, {raft::NodeId{9}, 0x5f3b}}};
}

LevelEntry golden_level() {
  return {1'700'000'000'000, Level{2}};
}

/// As from level 2 on.
raft::Bytes golden_numbered() {
  const std::vector<PublishView> views{viewed(built({.events = {{.topic = "stock", .id = "a1", .body = "plain"}}})),
                                       viewed(built({.events = {{.topic = "stock", .id = "a2", .body = "other"}}}))};
  const std::vector<std::uint64_t> numbers{request_number(77, 1), 0};
  return merge(views, 1'700'000'000'000, numbers);
}

raft::Bytes golden_merge() {
  const std::vector<PublishView> views{viewed(built(full_request())),
                                       viewed(built({.events = {{.topic = "stock", .body = "plain"}}}))};
  return merge(views, 1'700'000'000'000);
}

/// As from level 5 on.
KafkaEntry golden_kafka() {
  const KafkaMember member{"m-1", "pod-0", "billing", "/10.0.0.7", 45'000, 300'000, {{"range", "orders"}}, "0,1"};
  return {1'700'000'000'000,
          {{},
           {.action = KafkaAction::rebalance,
            .name = "g",
            .term = raft::Term{3},
            .generation = {2, "consumer", "range", "m-1", {member}}},
           {.action = KafkaAction::commit,
            .name = "g",
            .committer = {2, "m-1", "pod-0"},
            .offsets = {{"orders$1", Offset{9}, "note"}}},
           {.action = KafkaAction::configure, .name = "orders", .configs = {{"segment.ms", "1"}}}}};
}

constexpr ProducerBatch kGoldenProducer{.id = 77, .epoch = 32'767, .sequence = 2'147'483'647};

/// A record batch between two other requests.
raft::Bytes golden_producer() {
  PublishBuilder builder;
  builder.add({.topic = "orders$1", .body = "record"});
  builder.set_producer(kGoldenProducer);
  const PublishView other = viewed(built(full_request()));
  return merge(std::vector{other, viewed(builder.finish().value()), other}, 1'700'000'000'000);
}

std::map<std::string, std::string> made() {
  std::map<std::string, std::string> golden;
  for (const auto& [name, message] : every_message()) { golden["frame-" + name] = to_hex(joined(encode(message))); }
  golden["entry-publish"] = to_hex(built(full_request()).view());
  golden["entry-publish-merged"] = to_hex(golden_merge().view());
  golden["entry-dedup"] = to_hex(encode(golden_dedup()).view());
  golden["entry-dedup-owned"] = to_hex(encode(golden_owned()).view());
  golden["entry-topic"] = to_hex(encode(golden_topic()).view());
  golden["entry-topic-senders"] = to_hex(encode(golden_senders()).view());
  golden["entry-group"] = to_hex(encode(golden_group()).view());
  golden["entry-group-deliveries"] = to_hex(encode(golden_deliveries()).view());
  golden["entry-token"] = to_hex(encode(golden_token()).view());
  golden["entry-batch"] = to_hex(built(full_batch()).view());
  golden["entry-retain"] = to_hex(encode(golden_retain()).view());
  golden["entry-retain-removals"] = to_hex(encode(golden_removals()).view());
  golden["entry-pack"] = to_hex(encode(golden_pack()).view());
  golden["entry-kafka"] = to_hex(encode(golden_kafka()).view());
  golden["entry-publish-producer"] = to_hex(golden_producer().view());
  golden["entry-digest"] = to_hex(encode(golden_digest()).view());
  golden["entry-config"] = to_hex(encode(golden_config()).view());
  golden["entry-level"] = to_hex(encode(golden_level()).view());
  golden["entry-publish-numbered"] = to_hex(golden_numbered().view());
  golden["hash-entry-checksum"] = std::to_string(entry_checksum(raft::Command::publish, "weir"));
  golden["hash-node-id"] = std::to_string(node_id("n1").value);
  golden["hash-id"] = hex_of(id_hash("orders", "till-7", "a1"));
  golden["hash-content"] = hex_of(content_digest(full_request().events[0].view()));
  return golden;
}

std::map<std::string, std::string> kept() {
  std::map<std::string, std::string> golden;
  std::ifstream file(kFile);
  for (std::string name, value; file >> name >> value;) { golden[name] = value; }
  return golden;
}

TEST(Golden, WhatIsWrittenIsWhatIsKept) {
  const auto golden = made();
  if (std::getenv("WEIR_REWRITE") != nullptr) {
    std::ofstream file(kFile);
    for (const auto& [name, value] : golden) { file << name << ' ' << value << '\n'; }
  }
  EXPECT_EQ(golden, kept());
}

TEST(Golden, WhatIsKeptIsRead) {
  auto golden = kept();
  for (const auto& [name, message] : every_message()) {
    const auto got = received(from_hex(golden["frame-" + name]));
    ASSERT_TRUE(got) << name;
    EXPECT_EQ(*got, message) << name;
  }
  const auto bytes = [&](const char* name) { return tight(from_hex(golden[name])); };
  EXPECT_EQ(copy_of(viewed(bytes("entry-publish"))), std::vector{full_request()});
  EXPECT_EQ(viewed(bytes("entry-publish-merged")).time_ms(), 1'700'000'000'000U);
  EXPECT_EQ(copy_of(viewed(bytes("entry-publish-merged"))).at(1).events.at(0).body, "plain");
  EXPECT_EQ(decode_dedup(bytes("entry-dedup")).value(), golden_dedup());
  EXPECT_EQ(decode_dedup(bytes("entry-dedup-owned")).value(), golden_owned());
  EXPECT_EQ(decode_topic(bytes("entry-topic")).value(), golden_topic());
  EXPECT_EQ(decode_topic(bytes("entry-topic-senders")).value(), golden_senders());
  EXPECT_EQ(decode_group(bytes("entry-group")).value(), golden_group());
  EXPECT_EQ(decode_group(bytes("entry-group-deliveries")).value(), golden_deliveries());
  EXPECT_EQ(decode_token(bytes("entry-token")).value(), golden_token());
  EXPECT_EQ(copy_of(viewed(bytes("entry-batch"))), std::vector{full_batch()});
  EXPECT_EQ(decode_retain(bytes("entry-retain")).value(), golden_retain());
  EXPECT_EQ(decode_retain(bytes("entry-retain-removals")).value(), golden_removals());
  EXPECT_EQ(decode_pack(bytes("entry-pack")).value(), golden_pack());
  EXPECT_EQ(decode_kafka(bytes("entry-kafka")).value(), golden_kafka());
  EXPECT_EQ(viewed(bytes("entry-publish-producer")).request(1).producer, kGoldenProducer);
  EXPECT_EQ(viewed(bytes("entry-publish-producer")).request(2).producer, std::nullopt);
  EXPECT_EQ(decode_digest(bytes("entry-digest")).value(), golden_digest());
  EXPECT_EQ(decode_config(bytes("entry-config")).value(), golden_config());
  EXPECT_EQ(decode_level(bytes("entry-level")).value(), golden_level());
  EXPECT_EQ(viewed(bytes("entry-publish-numbered")).number_of(0), request_number(77, 1));
}

}  // namespace
}  // namespace weir::wire::test

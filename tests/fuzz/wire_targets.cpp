#include <algorithm>

#include "tests/fuzz/targets.hpp"
#include "tests/wire/samples.hpp"
#include "wire/config_entry.hpp"
#include "wire/dedup_entry.hpp"
#include "wire/digest_entry.hpp"
#include "wire/entry_limits.hpp"
#include "wire/group_entry.hpp"
#include "wire/level_entry.hpp"
#include "wire/pack_entry.hpp"
#include "wire/peer_message.hpp"
#include "wire/publish_columns.hpp"
#include "wire/retain_entry.hpp"
#include "wire/token_entry.hpp"
#include "wire/topic_entry.hpp"

namespace weir::fuzz {
namespace {

namespace test = wire::test;

/// A fuzzer does not guess checksums: they are made right, so that it gets past them.
std::string with_right_checksum(std::string_view bytes) {
  if (bytes.size() < wire::kFrameHeaderBytes) { return std::string(bytes); }
  const auto header = wire::decode_header(bytes, wire::kFrameBytesMax);
  return header ? test::framed(header->type, bytes.substr(wire::kFrameHeaderBytes)) : std::string(bytes);
}

}  // namespace

void run_peer_frame(std::string_view bytes) {
  const std::string frame = with_right_checksum(bytes);
  const auto message = test::received(frame);
  if (!message) { return; }
  const auto again = test::round_trip(*message);
  promise(again.has_value(), "what was decoded is encoded to a frame that decodes");
  promise(*again == *message, "and to the same message");
}

std::vector<std::string> peer_frame_seeds() {
  std::vector<std::string> seeds;
  for (const auto& [name, message] : test::every_message()) { seeds.push_back(test::joined(wire::encode(message))); }
  return seeds;
}

void run_publish_entry(std::string_view bytes) {
  const auto view = wire::PublishView::verify(test::tight(bytes));
  if (!view) { return; }
  const auto requests = test::copy_of(*view);
  promise(requests.size() == view->request_count(), "every request can be read");
  if (view->merged_bytes_max() > wire::kEntryBytesMax / 2) { return; }
  const std::vector<wire::PublishView> twice{*view, *view};
  const auto merged = wire::PublishView::verify(wire::merge(twice, 1));
  promise(merged.has_value(), "what was merged verifies");
  auto expected = requests;
  expected.insert(expected.end(), requests.begin(), requests.end());
  promise(test::copy_of(*merged) == expected, "merging keeps every byte");
}

std::vector<std::string> publish_entry_seeds() {
  std::vector<std::string> seeds{std::string(test::built(test::full_request()).view()),
                                 std::string(test::honest_entry().build().view())};
  std::mt19937_64 random(1);
  for (int i = 0; i < 20; ++i) { seeds.emplace_back(test::built(test::random_request(random)).view()); }
  return seeds;
}

void run_framed_entry(std::string_view bytes) {
  const auto view = wire::PublishView::verify_framed(test::tight(bytes));
  if (!view) { return; }
  promise(view->columns().body.plain_bytes() <= wire::kMergedBytesMax, "its bodies have a bound");
  promise(!view->has_frames() || !wire::PublishView::verify(test::tight(bytes)), "no client can send frames");
  for (std::uint32_t number = 0; number < view->columns().frame_count(); ++number) {
    if (!view->decompress(number)) { return; }
  }
  for (std::uint32_t ordinal = 0; ordinal < view->event_count(); ++ordinal) {
    promise(view->body(ordinal).size() == view->body_size(ordinal), "each body has its size");
    static_cast<void>(wire::normal_content_digest(*view, ordinal));
  }
  if (view->merged_bytes_max() + view->plain_bytes() > wire::kEntryBytesMax / 2) { return; }
  const std::vector<wire::PublishView> twice{*view, *view};
  const auto merged = wire::PublishView::verify_framed(wire::merge(twice, 1));
  promise(merged.has_value(), "what was merged verifies");
  const std::uint32_t count = view->event_count();
  const raft::Bytes plain = wire::excerpt(*view, 0, count, 1);
  promise(wire::PublishView::verify(plain).has_value(), "a client can read an excerpt");
  promise(wire::excerpt(*merged, count, count, 1) == plain, "merging keeps every byte");
}

std::vector<std::string> framed_entry_seeds() {
  std::vector<std::string> seeds;
  std::mt19937_64 random(1);
  for (int i = 0; i < 10; ++i) {
    test::Request request = test::random_request(random);
    request.events.back().body.append(200, 'x');
    seeds.emplace_back(test::in_frames(test::viewed(test::built(request)), 12).bytes().view());
  }
  return seeds;
}

void run_small_entries(std::string_view bytes) {
  if (const auto claims = wire::decode_dedup(test::tight(bytes))) {
    const auto again = wire::decode_dedup(wire::encode(*claims));
    promise(again && *again == *claims, "a DEDUP entry survives encoding");
  }
  if (const auto changes = wire::decode_topic(test::tight(bytes))) {
    const auto again = wire::decode_topic(wire::encode(*changes));
    promise(again && *again == *changes, "a TOPIC entry survives encoding");
  }
  if (const auto changes = wire::decode_group(test::tight(bytes))) {
    const auto again = wire::decode_group(wire::encode(*changes));
    promise(again && *again == *changes, "a GROUP entry survives encoding");
  }
  if (const auto changes = wire::decode_token(test::tight(bytes))) {
    const auto again = wire::decode_token(wire::encode(*changes));
    promise(again && *again == *changes, "a TOKEN entry survives encoding");
  }
  if (const auto digest = wire::decode_digest(test::tight(bytes))) {
    const auto again = wire::decode_digest(wire::encode(*digest));
    promise(again && *again == *digest, "a DIGEST entry survives encoding");
  }
  if (const auto level = wire::decode_level(test::tight(bytes))) {
    const auto again = wire::decode_level(wire::encode(*level));
    promise(again && *again == *level, "a LEVEL entry survives encoding");
  }
  if (const auto config = wire::decode_config(test::tight(bytes))) {
    const auto again = wire::decode_config(wire::encode(*config));
    promise(again && *again == *config, "a CONFIG entry survives encoding");
  }
}

std::vector<std::string> small_entries_seeds() {
  const wire::DedupEntry claims{.time_ms = 7, .claims = {{"orders/new", "", "12345"}, {"a", "urn:x", "id"}}};
  const wire::ConfigEntry config{.cluster_id = "c7",
                                 .epoch = "eabcdefgh",
                                 .members = {{wire::node_id("n1"), "n1", "127.0.0.1:7401", "127.0.0.1:7400", 11},
                                             {wire::node_id("n2"), "n2", "127.0.0.1:7403", "127.0.0.1:7402", 12}}};
  const wire::DigestEntry digest{
      .time_ms = 7, .index = raft::Index{9}, .reports = {{raft::NodeId{1}, 5}, {raft::NodeId{2}, 6}}};
  const wire::TopicEntry changes{
      .time_ms = 7,
      .changes = {{"orders/new", wire::TopicAction::change, {{wire::Setting::Kind::value, 60'000}, {}, {}, {}}}}};
  const wire::GroupEntry groups{
      .time_ms = 7,
      .changes = {
          {.group = "billing", .action = wire::GroupAction::create, .patterns = {"orders/**"}},
          {.group = "billing", .action = wire::GroupAction::commit, .to = Position{9}, .lease = 7},
          {.group = "billing", .action = wire::GroupAction::nack, .lease = 7, .delay_ms = 5, .reason = "no"},
          {.group = "billing", .action = wire::GroupAction::want, .lease_ms = 9, .claim_id = 3, .want = {5, 6, 7}},
          {.group = "billing",
           .action = wire::GroupAction::queue,
           .to = Position{9},
           .order = wire::GroupOrder{.by = wire::OrderBy::key, .lanes = 4},
           .parts = {{.lane = 3, .count = 2, .from = Position{1}, .to = Position{9}}}},
          {.group = "billing",
           .action = wire::GroupAction::put,
           .dead_letters = wire::DeadLetters{.max_deliveries = 5, .topic = "dead"}}}};
  const wire::TokenEntry tokens{.time_ms = 7,
                                .changes = {{.name = "till-7",
                                             .action = wire::TokenAction::create,
                                             .digest = {1, 2, 3},
                                             .grants = {{wire::Verb::publish, "orders/**"}, {wire::Verb::metrics, ""}},
                                             .expires_ms = 9},
                                            {.name = "old", .action = wire::TokenAction::remove}}};
  return {std::string(wire::encode(changes).view()),
          std::string(wire::encode(tokens).view()),
          std::string(wire::encode(claims).view()),
          std::string(wire::encode(groups).view()),
          std::string(wire::encode(config).view()),
          std::string(wire::encode(digest).view()),
          std::string(wire::encode(wire::LevelEntry{.time_ms = 7, .level = wire::kLevelKnown}).view())};
}

void run_removal_entries(std::string_view bytes) {
  if (const auto retain = wire::decode_retain(test::tight(bytes))) {
    const auto again = wire::decode_retain(wire::encode(*retain));
    promise(again && *again == *retain, "a RETAIN entry survives encoding");
    for (const wire::Floor& floor : retain->floors) {
      promise(floor.removed_to == Position{} || floor.from < floor.first_offset, "a floor that removes events rises");
    }
  }
  if (const auto pack = wire::decode_pack(test::tight(bytes))) {
    const auto again = wire::decode_pack(wire::encode(*pack));
    promise(again && *again == *pack, "a PACK entry survives encoding");
    promise(pack->first <= pack->last, "its stretch runs forwards");
  }
}

std::vector<std::string> removal_entries_seeds() {
  const wire::RetainEntry retain{.time_ms = 7,
                                 .floors = {{"a", Offset{3}}, {"b", Offset{9}, Offset{4}, Position{77}, 500}},
                                 .claims_before = raft::Index{5},
                                 .claims_before_ms = 6};
  std::vector<std::string> seeds{std::string(wire::encode(retain).view())};
  for (const wire::PackEntry& entry :
       {wire::PackEntry{7, wire::PackAction::cut, {}, raft::Index{9}},
        wire::PackEntry{7, wire::PackAction::merge, raft::Index{2}, raft::Index{9}},
        wire::PackEntry{
            7, wire::PackAction::store, raft::Index{2}, raft::Index{9}, {}, {.pack = 10, .key = "k", .bytes = 9}},
        wire::PackEntry{7, wire::PackAction::mark}}) {
    seeds.emplace_back(wire::encode(entry).view());
  }
  return seeds;
}

}  // namespace weir::fuzz

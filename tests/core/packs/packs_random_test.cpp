// Two nodes get the same requests at the same times. One packs all the time, is restarted and falls behind with
// building; the other never packs. No client may be able to tell them apart.
#include <gtest/gtest.h>

#include <random>

#include "tests/support/core/packed_node.hpp"

namespace weir::broker::test {
namespace {

class PackedTwins : public testing::TestWithParam<std::uint64_t> {
 protected:
  [[nodiscard]] std::uint64_t below(std::uint64_t end) { return random() % end; }
  [[nodiscard]] std::string topic() { return std::array{"a/1", "a/10", "a/2", "b/1", "b", "c"}[below(6)]; }
  [[nodiscard]] std::string id() { return "i" + std::to_string(below(60)); }

  /// Most ids and keys always come with the same content.
  [[nodiscard]] Request request() {
    if (!sent.empty() && below(4) == 0) { return sent[below(sent.size())]; }
    Request made;
    for (std::uint64_t left = 1 + below(below(3) == 0 ? 8 : 2); left > 0; --left) {
      Event event{.topic = topic(), .id = below(3) == 0 ? "" : id(), .body = {}};
      event.body = event.id + std::string(below(12) == 0 ? 30'000 + below(90'000) : event.id.size(), 'x');
      event.source = below(8) == 0 ? "s" : "";
      made.events.push_back(std::move(event));
    }
    if (below(4) == 0) { made.key = id(); }
    made.principal = sent.size() % 4;
    return sent.emplace_back(std::move(made));
  }

  [[nodiscard]] wire::Setting setting(std::uint64_t low, std::uint64_t high) {
    using Kind = wire::Setting::Kind;
    return below(3) > 0 ? wire::Setting{} : wire::Setting{.kind = Kind::value, .value = low + below(high - low)};
  }

  [[nodiscard]] WriteRequest change() {
    switch (below(8)) {
      case 0:
        return wire::TopicChange{.topic = topic(), .action = wire::TopicAction::remove, .settings = {}};
      case 1:
      case 2: {
        wire::TopicSettings settings{.age_ms = setting(5'000, 40'000),
                                     .bytes = setting(20, 200'000),
                                     .count = setting(1, 30),
                                     .dedup_ms = setting(100, 20'000)};
        if (below(6) == 0) {
          settings.dedup_ms = {.kind = below(2) == 0 ? wire::Setting::Kind::off : wire::Setting::Kind::forever};
        }
        return wire::TopicChange{.topic = topic(), .action = wire::TopicAction::put, .settings = settings};
      }
      default: {
        wire::IdClaim claim{
            .topic = topic(), .source = {}, .id = "i" + std::to_string(below(4)), .owner = below(3) == 0 ? "" : "w"};
        if (!claim.owner.empty() && below(2) == 0) { claim.action = wire::ClaimAction::release; }
        return claim;
      }
    }
  }

  [[nodiscard]] std::vector<std::string> patterns() {
    return std::array<std::vector<std::string>, 5>{
        {{topic()}, {topic(), "c"}, {"a/*"}, {"*/1", "a/**"}, {"**"}}}[below(5)];
  }
  [[nodiscard]] std::uint64_t some_time_ms() { return began_ms + below(plain.clock.wall - began_ms + 100); }

  void write(const WriteRequest& request) { ASSERT_EQ(text_of(packed.write(request)), text_of(plain.write(request))); }

  void compare_reads() {
    auto wanted = patterns();
    const Position position{below(plain.state().last_position().value + 1)};
    From from = std::array<From, 4>{FromEarliest{}, FromLast{below(40)}, FromTime{some_time_ms()},
                                    FromCursor{.epoch = plain.node->status().epoch, .position = position}}[below(4)];
    if (below(4) == 0) {
      wanted = {topic()};
      from = FromOffset{Offset{below(80)}};
    }
    const ReadLimits limits{.events_max = 1 + below(50)};
    ASSERT_EQ(packed.read(wanted, from, limits), plain.read(wanted, from, limits))
        << wanted.front() << ", from " << from.index();
    const wire::IdClaim claim{.topic = topic(), .source = {}, .id = id()};
    ASSERT_EQ(packed.find_id(claim), plain.find_id(claim));
  }

  void compare_topics() {
    const Topics& ours = packed.state().topics();
    const Topics& theirs = plain.state().topics();
    for (TopicId each; each.value < theirs.size(); each = each.next()) {
      ASSERT_EQ(ours[each].first_offset, theirs[each].first_offset) << theirs[each].name;
      ASSERT_EQ(ours[each].removed_to, theirs[each].removed_to) << theirs[each].name;
      ASSERT_EQ(ours[each].bytes, theirs[each].bytes) << theirs[each].name;
    }
  }

  /// A group that starts at a time has what a reader from that time gets.
  void check_group() {
    const auto wanted = patterns();
    const std::uint64_t time_ms = some_time_ms();
    const wire::GroupChange put{.group = "g", .patterns = wanted, .start = wire::GroupStart::time, .time_ms = time_ms};
    ASSERT_TRUE(std::holds_alternative<wire::GroupChanged>(packed.write(put)));
    plain.write(put);
    ASSERT_EQ(packed.groups().at(0).lag, plain.read(wanted, FromTime{time_ms}).size());
    ASSERT_EQ(packed.groups().at(0).oldest_ms, plain.groups().at(0).oldest_ms);
  }

  /// Retention looks once a second, and takes a further look for each border between packs and log.
  void pass_seconds(std::uint64_t seconds) {
    packed.pass_ms(seconds * 1'000);
    plain.pass_ms(seconds * 1'000);
    for (int i = 0; i < 20 && packed.state().topics().kept_event_count() != plain.state().topics().kept_event_count();
         ++i) {
      packed.pass_ms(1'000);
      plain.pass_ms(1'000);
    }
  }

  const std::uint64_t seed = seed_or(GetParam());
  std::mt19937_64 random{seed};
  PackedNode packed{[](NodeConfig& config) {
    config.packs.pack_bytes = 600'000;
    config.packs.cache_bytes = 100'000;
    config.looks_per_turn = 3;
  }};
  PackedNode plain{[](NodeConfig& config) { config.packs.after_ms = UINT64_MAX; }};
  const std::uint64_t began_ms = plain.clock.wall;
  std::vector<Request> sent;
};

TEST_P(PackedTwins, GiveTheSameResponses) {
  SCOPED_TRACE("WEIR_SEED=" + std::to_string(seed));
  // A key of a batch that stored nothing lasts while anything before it does, and a pack goes later than its events.
  write(view_of({.events = {{.topic = "first"}}}));
  for (int round = 0; round < 120 && !HasFailure(); ++round) {
    SCOPED_TRACE(round);
    for (std::uint64_t left = below(8); left > 0; --left) { write(below(4) == 0 ? change() : view_of(request())); }
    packed.builds = below(4) > 0;
    if (below(12) == 0) {
      packed.restart();
      plain.restart();
    }
    pass_seconds(1 + below(2));
    compare_topics();
    check_group();  // also gives both the same log time, by which ids leave their windows
    for (int i = 0; i < 3; ++i) { compare_reads(); }
  }
  EXPECT_GT(packed.pack_reads, 100U);
  EXPECT_GT(packed.store().first_index(), raft::Index{100});
  EXPECT_EQ(plain.pack_reads, 0U);
}

INSTANTIATE_TEST_SUITE_P(Seeds, PackedTwins, testing::Values(1, 2, 3, 4));

}  // namespace
}  // namespace weir::broker::test

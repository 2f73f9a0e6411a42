// Reads in both directions through the log, packs and the bucket (docs/design/reading.md#backward).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <ranges>

#include "broker/core/reading/log_reader.hpp"
#include "tests/support/core/bucket_node.hpp"

namespace weir::broker::test {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;

struct Seen {
  std::uint64_t position = 0;
  std::uint64_t offset = 0;
  std::uint64_t time_ms = 0;
  std::string topic;
  std::string key;
  std::size_t body_hash = 0;
  friend auto operator<=>(const Seen&, const Seen&) = default;
  friend std::ostream& operator<<(std::ostream& out, const Seen& seen) {
    return out << seen.topic << ' ' << seen.offset << '@' << seen.position;
  }
};
using Events = std::vector<Seen>;

constexpr Position kEnd{kNumberLimit};

/// A LogReader beside that of a node, with caches and turns of its own.
struct Pager {
  Pager(PackedNode& owner, std::size_t looks, std::size_t cache_bytes)
      : one(owner),
        cache(cache_bytes),
        turns([] {}, looks),
        packs(one.state(), one.disk(), bucket.link, turns, cache_bytes,
              [](const PackError& trouble) { ADD_FAILURE() << trouble.error.text; }) {}

  std::expected<ReadBatch, ReadError> read(const Selector& selector, Position from, ReadLimits limits,
                                           Direction direction) {
    ReadState state;
    state.after = from;
    state.direction = direction;
    state.known_losses = direction == Direction::forward ? wire::kAllLosses : wire::KnownLosses{};
    std::optional<std::expected<ReadBatch, ReadError>> batch;
    reader.read(selector, state, limits, [&batch](auto result) { batch = std::move(result); });
    for (int turn = 0; turn < 1'000'000 && !batch; ++turn) {
      between_turns();
      one.settle();
      turns.go_on();
    }
    return batch.value();
  }

  /// Reads until it has `count` events, or there are no more.
  Events events(const Selector& selector, Position from, ReadLimits limits, Direction direction,
                std::size_t count = SIZE_MAX) {
    Events all;
    for (bool is_at_end = false; !is_at_end && all.size() < count;) {
      limits.events_max = std::min(limits.events_max, count - all.size());
      const ReadBatch batch = read(selector, from, limits, direction).value();
      EXPECT_FALSE(batch.removed);
      EXPECT_LE(batch.events.size(), limits.events_max);
      EXPECT_TRUE(batch.up_to_date || !batch.events.empty()) << "only the last page may be empty";
      for (const ReadEvent& event : batch.events) {
        const wire::EventView view = event.view();
        all.push_back({.position = event.position.value,
                       .offset = event.offset.value,
                       .time_ms = event.time_ms,
                       .topic = std::string(view.topic),
                       .key = std::string(view.key),
                       .body_hash = std::hash<std::string_view>{}(view.body)});
      }
      from = batch.next.after;
      is_at_end = batch.up_to_date || batch.events.empty();
    }
    return all;
  }
  Events last(const std::string& pattern, std::size_t count) {
    return events(selector_of({pattern}), kEnd, {}, Direction::backward, count);
  }

  PackedNode& one;
  std::function<void()> between_turns = [] {};
  EntryCache cache;
  ReadPace pace{std::size_t{1} << 20U};
  Turns turns;
  NoBucket bucket{one.state(), one.disk()};
  PackReads packs;
  LogReader reader{one.state(),
                   cache,
                   one.disk(),
                   packs,
                   pace,
                   turns,
                   [](const storage::Error& error) {
                     ADD_FAILURE() << error.text; }};
};

constexpr std::size_t kLargeCache = std::size_t{64} << 20U;

[[nodiscard]] std::vector<std::uint64_t> positions_of(const Events& events) {
  std::vector<std::uint64_t> positions(events.size());
  std::ranges::transform(events, positions.begin(), &Seen::position);
  return positions;
}

void never_packs(NodeConfig& config) {
  config.packs.after_ms = UINT64_MAX;
}

// --- against forward reads

class BothDirections : public testing::TestWithParam<std::uint64_t> {
 protected:
  [[nodiscard]] std::uint64_t below(std::uint64_t end) { return random() % end; }
  [[nodiscard]] std::string topic() {
    return below(30) == 0 ? "rare/1" : std::array{"a/1", "a/10", "a/2", "b/1", "b", "keys"}[below(6)];
  }
  [[nodiscard]] std::string key() { return "k" + std::to_string(below(5)); }
  [[nodiscard]] Selector selector() {
    return selector_of(std::array<std::vector<std::string>, 7>{
        {{topic()}, {topic(), "keys"}, {"a/*"}, {"*/1", "a/**"}, {"rare/*"}, {"none", "b"}, {"**"}}}[below(7)]);
  }
  [[nodiscard]] ReadLimits limits() {
    return {.events_max = 1 + below(30),
            .bytes_max = below(4) == 0 ? below(200) : std::size_t{1} << 20U,
            .end = below(2) == 0 ? BatchEnd::anywhere : BatchEnd::between_entries};
  }

  /// An id that comes again is a duplicate, which has no position in its entry.
  void publish() {
    Request request;
    for (std::uint64_t left = 1 + below(below(3) == 0 ? 12 : 2); left > 0; --left) {
      if (below(5) == 0) {
        request.events.push_back({.topic = topic(), .id = "i" + std::to_string(below(10))});
        continue;
      }
      const std::size_t size = below(25) == 0 ? 30'000 + below(90'000) : 0;
      request.events.push_back(
          {.topic = topic(), .body = std::to_string(++bodies) + std::string(size, 'x'), .key = key()});
    }
    one.publish(request);
  }
  void change_topic() {
    wire::TopicChange change{.topic = topic(), .action = wire::TopicAction::put, .settings = {}};
    if (change.topic == "keys") {
      change.settings.compact = true;
    } else if (below(4) == 0) {
      change.action = wire::TopicAction::remove;
    } else {
      change.settings.count = {.kind = wire::Setting::Kind::value, .value = 5 + below(60)};
    }
    one.write(change);
  }

  /// The events up to a place, and those after it, are all events.
  void compare(Pager& pager) {
    const Selector wanted = selector();
    const Position place = below(2) == 0 ? kEnd : Position{below(one.state().last_position().value + 1)};
    Events found = pager.events(wanted, place, limits(), Direction::backward);
    std::ranges::reverse(found);
    std::ranges::copy(pager.events(wanted, place, limits(), Direction::forward), std::back_inserter(found));
    ASSERT_EQ(found, pager.events(wanted, {}, {}, Direction::forward)) << wanted.text() << "at " << place.value;
  }

  /// A topic is read by another way than a pattern.
  void compare_topic(Pager& pager) {
    const std::string name = topic();
    Events expected = pager.events(selector_of({"**"}), {}, {}, Direction::forward);
    std::erase_if(expected, [&name](const Seen& seen) { return seen.topic != name; });
    ASSERT_EQ(pager.events(selector_of({name}), {}, limits(), Direction::forward), expected) << name;
  }

  /// Events are packed, evicted and removed between the turns of a read.
  void compare_while_it_changes(Pager& pager) {
    const Selector wanted = selector();
    const Events before = pager.events(wanted, {}, {}, Direction::forward);
    int pauses = 8;
    pager.between_turns = [&] {
      const bool is_paused = pauses > 0 && below(3) == 0;
      if (is_paused) { --pauses; }
      one.pass_ms(is_paused ? 300 : 0);
    };
    Events found = pager.events(wanted, kEnd, limits(), Direction::backward);
    pager.between_turns = [] {};
    std::ranges::reverse(found);
    ASSERT_TRUE(std::ranges::is_sorted(found));
    ASSERT_TRUE(std::ranges::includes(before, found)) << wanted.text();
    ASSERT_TRUE(std::ranges::includes(found, pager.events(wanted, {}, {}, Direction::forward))) << wanted.text();
  }

  void compare_key(Pager& pager) {
    const std::string name = topic();
    const FromKey from{.key = key(), .count = 2 + below(3)};
    Events found = pager.last(name, SIZE_MAX);
    std::erase_if(found, [&from](const Seen& seen) { return seen.key != from.key; });
    if (found.empty()) { return; }
    Position start;
    one.node->start_read(selector_of({name}), from, [&start](const auto& begun) { start = begun.value().state.after; });
    one.settle();
    ASSERT_EQ(found[std::min<std::size_t>(from.count, found.size()) - 1].position, start.next().value) << name;
  }

  const std::uint64_t seed = seed_or(GetParam());
  std::mt19937_64 random{seed};
  BucketNode one{[this](NodeConfig& config) {
    config.packs.after_ms = 2'000;
    config.packs.pack_bytes = 900'000;
    config.packs.merges = seed % 4 != 0;
    config.packs.bucket.keep_local_ms = 15'000;
  }};
  std::uint64_t bodies = 0;
};

TEST_P(BothDirections, PagesBackwardAreThePagesForwardReversed) {
  SCOPED_TRACE("WEIR_SEED=" + std::to_string(seed));
  Pager tight(one, 1, 0);
  Pager roomy(one, kLooksPerTurn, kLargeCache);
  one.write(wire::TopicChange{.topic = "keys",
                              .action = wire::TopicAction::put,
                              .settings = {.age_ms = {}, .bytes = {}, .count = {}, .dedup_ms = {}, .compact = true}});
  int rounds_with_all_tiers = 0;
  for (int round = 0; round < 40 && !HasFailure(); ++round) {
    SCOPED_TRACE(round);
    one.builds = below(4) > 0;
    one.pass_ms(below(20) * 100);
    for (std::uint64_t left = below(12); left > 0; --left) { below(12) == 0 ? change_topic() : publish(); }
    const std::uint64_t evicted = one.status().evicted_packs;
    const bool has_log = one.state().last_position() > one.shelf().last_position;
    rounds_with_all_tiers += evicted > 0 && evicted < one.shelf().packs.size() && has_log ? 1 : 0;
    compare(tight);
    compare(roomy);
    compare_topic(roomy);
    compare_key(roomy);
    compare_while_it_changes(below(2) == 0 ? tight : roomy);
  }
  EXPECT_GT(rounds_with_all_tiers, 0);
  EXPECT_GT(one.state().topics().removal_count(), 0U);
  EXPECT_GT(one.state().packs().replaced_to(), Position{}) << "nothing was compacted";
}

INSTANTIATE_TEST_SUITE_P(Seeds, BothDirections, testing::Values(1, 2, 3, 4));

// --- cost

enum class Tier : std::uint8_t { log = 1, packs = 2, bucket = 3 };

struct Cost {
  std::uint64_t turns = 0;  ///< of four looks
  std::uint64_t log_bytes = 0;
  std::uint64_t pack_steps = 0;
  std::uint64_t downloads = 0;
};

/// A topic that has been quiet since the beginning, and two that are busy. Each round is a pack.
[[nodiscard]] std::unique_ptr<BucketNode> history_of(int rounds, Tier tier) {
  auto one = std::make_unique<BucketNode>([tier](NodeConfig& config) {
    config.packs.merges = false;
    if (tier == Tier::log) { never_packs(config); }
    if (tier == Tier::packs) { config.packs.bucket.keep_local_ms = UINT32_MAX; }
  });
  for (int round = 0; round < rounds; ++round) {
    for (int i = 0; i < 12; ++i) { one->put(round == 0 ? "quiet/1" : "busy/" + std::to_string(i % 2)); }
    if (tier != Tier::log) { one->pack_all(); }
  }
  if (tier == Tier::bucket) { one->evict_all(); }
  EXPECT_GE(one->shelf().packs.size(), tier == Tier::log ? 0U : static_cast<std::size_t>(rounds));
  return one;
}

[[nodiscard]] Cost last_page_cost(BucketNode& one, const std::string& pattern, std::size_t count) {
  one.restart();  // forgets the blocks that were fetched
  Pager pager(one, 4, kLargeCache);
  one.requests.clear();
  one.pack_reads = 0;
  EXPECT_THAT(pager.last(pattern, 20), SizeIs(count));
  return {.turns = pager.turns.steps(),
          .log_bytes = pager.cache.bytes(),
          .pack_steps = one.pack_reads,
          .downloads = one.sizes_of(BucketCall::get).size()};
}

class LastPage : public testing::TestWithParam<Tier> {};

TEST_P(LastPage, CostsTheSameInALongHistoryAsInAShortOne) {
  const auto brief = history_of(10, GetParam());
  const auto extensive = history_of(200, GetParam());
  const std::vector<std::pair<std::string, std::size_t>> pages{{"busy/0", 20},  {"busy/*", 20},  {"**", 20},
                                                               {"quiet/1", 12}, {"quiet/*", 12}, {"none/*", 0}};
  for (const auto& [pattern, count] : pages) {
    SCOPED_TRACE(pattern);
    const Cost low = last_page_cost(*brief, pattern, count);
    const Cost high = last_page_cost(*extensive, pattern, count);
    EXPECT_EQ(high.turns, low.turns);
    EXPECT_LE(high.log_bytes, low.log_bytes + (low.log_bytes / 10)) << "only the ids are longer";
    EXPECT_EQ(high.pack_steps, low.pack_steps);
    EXPECT_EQ(high.downloads, low.downloads);
    EXPECT_EQ(high.log_bytes > 0, count > 0 && GetParam() == Tier::log);
    EXPECT_EQ(high.downloads > 0, count > 0 && GetParam() == Tier::bucket);
  }
}

INSTANTIATE_TEST_SUITE_P(Tiers, LastPage, testing::Values(Tier::log, Tier::packs, Tier::bucket));

TEST(ReadingATopic, TakesOneLookForEachEntryHoweverManyTopicsThatHas) {
  PackedNode one(never_packs);
  for (int entry = 0; entry < 50; ++entry) {
    Request request;
    for (int room = 0; room < 200; ++room) { request.events.push_back({.topic = "rooms/" + std::to_string(room)}); }
    one.publish(request);
  }
  const Selector room = selector_of({"rooms/7"});
  Pager pager(one, 100, kLargeCache);
  ASSERT_THAT(pager.events(room, {}, {}, Direction::forward), SizeIs(50)) << "which fills the cache";
  for (const auto& [from, direction] :
       {std::pair(Position{}, Direction::forward), std::pair(kEnd, Direction::backward)}) {
    const std::uint64_t before = pager.turns.steps();
    EXPECT_THAT(pager.events(room, from, {}, direction), SizeIs(50));
    EXPECT_LE(pager.turns.steps() - before, 2U);
  }
}

TEST(ReadingBackward, PassesThePacksBetweenTheEventsOfARarePattern) {
  const auto one = history_of(140, Tier::packs);
  one->put("quiet/2");
  one->pack_all();
  EXPECT_EQ(last_page_cost(*one, "quiet/*", 13).pack_steps, 1U) << "a step opens at most 64 packs";
}

TEST(ReadingBackward, DownloadsOnlyTheBlocksOfItsPages) {
  BucketNode one;
  for (int i = 0; i < 12; ++i) { one.put("t", kBlockBody); }
  one.evict_all();
  Pager pager(one, kLooksPerTurn, kLargeCache);
  EXPECT_THAT(positions_of(pager.events(selector_of({"t"}), Position{9}, {.events_max = 1}, Direction::backward, 3)),
              ElementsAre(9, 8, 7));
  EXPECT_EQ(one.downloaded_bytes() / kBlockBody, 3U);
}

TEST(ReadingBackward, EndsAtTheFirstPackedEventThatRetentionHasRemoved) {
  BucketNode one([](NodeConfig& config) { config.packs.bucket.keep_local_ms = UINT32_MAX; });
  for (int i = 0; i < 100; ++i) { one.put("t"); }
  one.put("stays", 100'000);
  one.pack_all();
  wire::TopicChange change{.topic = "t", .action = wire::TopicAction::put, .settings = {}};
  change.settings.count = {.kind = wire::Setting::Kind::value, .value = 2};
  one.write(change);
  one.pass_until([&one] { return one.state().topics().removal_count() == 98; });
  ASSERT_EQ(one.shelf().packs.events(), 101U);
  Pager pager(one, kLooksPerTurn, kLargeCache);
  one.pack_reads = 0;
  EXPECT_THAT(positions_of(pager.events(selector_of({"t"}), kEnd, {.events_max = 1}, Direction::backward)),
              ElementsAre(100, 99));
  EXPECT_EQ(one.pack_reads, 3U);
}

// --- single cases

TEST(ReadingBackward, FindsTheRowsOfMoreTopicsThanASearchKeepsInMind) {
  PackedNode one(never_packs);
  // Between the rows that match lie more looks than the matching topics take.
  for (int row = 0; row < 4; ++row) {
    one.publish(to_topics_of_their_own(700, "wanted/" + std::to_string(row % 3)));
    for (int i = 0; i < 8; ++i) { one.publish(to_topics_of_their_own(1'000, "other")); }
  }
  Pager pager(one, 100, kLargeCache);
  const Selector wanted = selector_of({"wanted/**"});
  const Events forward = pager.events(wanted, {}, {}, Direction::forward);
  ASSERT_THAT(forward, SizeIs(2'800));
  Events found = pager.events(wanted, kEnd, {.events_max = 5'000}, Direction::backward);
  std::ranges::reverse(found);
  EXPECT_EQ(found, forward);
}

TEST(ReadingBackward, GetsThroughEntriesThatAreLargerThanTheIndexKnows) {
  PackedNode one(never_packs);
  const Event duplicate{.topic = "t", .id = "once", .body = std::string(400'000, 'x')};
  for (int i = 0; i < 8; ++i) { one.publish({.events = {duplicate, {.topic = "t"}}}); }
  Pager pager(one, kLooksPerTurn, 0);
  EXPECT_THAT(positions_of(pager.last("t", SIZE_MAX)), ElementsAre(9, 8, 7, 6, 5, 4, 3, 2, 1));
}

TEST(ReadingBackward, GivesWhatIsLocalAndThenFailsWhileTheBucketIsDown) {
  BucketNode one;
  one.put("t");
  one.evict_all();
  one.put("t");
  one.fail(BucketFault::fails);
  Pager pager(one, kLooksPerTurn, kLargeCache);
  const ReadBatch local = pager.read(selector_of({"t"}), kEnd, {}, Direction::backward).value();
  EXPECT_THAT(local.events, SizeIs(1));
  EXPECT_FALSE(local.up_to_date);
  const auto evicted = pager.read(selector_of({"t"}), local.next.after, {}, Direction::backward);
  ASSERT_FALSE(evicted);
  EXPECT_EQ(evicted.error(), ReadError::bucket_unavailable);
}

TEST(ReadingBackward, AnEmptyLogIsAtItsBeginning) {
  PackedNode one;
  const ReadBatch batch = Pager(one, 1, 0).read(selector_of({"**"}), kEnd, {}, Direction::backward).value();
  EXPECT_THAT(batch.events, IsEmpty());
  EXPECT_TRUE(batch.up_to_date);
}

}  // namespace
}  // namespace weir::broker::test

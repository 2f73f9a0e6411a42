// Seeks by timestamp find what a scan finds, and read little (docs/design/kafka.md#seeking-by-time).
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <optional>
#include <random>
#include <span>
#include <string>
#include <vector>

#include "broker/core/features/kafka/kafka.hpp"
#include "broker/core/reading/timestamp_spans.hpp"
#include "tests/storage/memory_pack.hpp"
#include "tests/support/core/bucket_node.hpp"
#include "tests/support/core/kafka_samples.hpp"
#include "values/partition_name.hpp"
#include "values/stored_header.hpp"

namespace weir::broker {

// NOLINTNEXTLINE(readability-identifier-naming): GoogleTest looks for this name
static void PrintTo(const TimedOffset& record, std::ostream* out) {
  *out << "offset " << record.offset.value << " at " << record.time_ms;
}

namespace test {
namespace {

using Sought = std::optional<std::int64_t>;
constexpr Sought kLargestSought = std::nullopt;
/// A copy of old records: long before the log time.
constexpr std::int64_t kCopiedFromMs = 1'000'000'000;

/// As releases before Slice::timestamps_below have built it.
std::string without_timestamps(std::string_view file) {
  return storage::packs::with_changed_slices(file, [](storage::packs::Slice& slice) { slice.timestamps_below = 0; });
}

void store_built(PackedNode& one, wire::PublishBuilder& builder) {
  const wire::Outcome outcome = one.write(to_write_request(builder.finish().value()).value());
  ASSERT_TRUE(std::holds_alternative<wire::Published>(outcome)) << text_of(outcome);
}

std::expected<SeekStep, ReadError> step_of_seek(PackedNode& one, const std::string& partition, Sought time_ms) {
  std::expected<SeekStep, ReadError> result = std::unexpected(ReadError::stopping);
  one.node->feature<Kafka>().seek_step({.partition = partition, .end = Offset{kNumberLimit}, .time_ms = time_ms},
                                       [&result](const std::expected<SeekStep, ReadError>& step) { result = step; });
  one.settle();
  return result;
}

struct WholeSeek {
  std::optional<TimedOffset> found;
  std::size_t steps = 0;
};

WholeSeek whole_seek(PackedNode& one, const std::string& partition, Sought time_ms) {
  for (std::size_t steps = 1; steps < 100'000; ++steps) {
    const SeekStep step = step_of_seek(one, partition, time_ms).value();
    if (step.is_last) { return {.found = step.found, .steps = steps}; }
  }
  ADD_FAILURE() << "the seek does not end";
  return {};
}

/// What Kafka responds, for records in the order of their offsets.
std::optional<TimedOffset> found_by_scan(std::span<const TimedOffset> records, Sought time_ms) {
  if (records.empty()) { return std::nullopt; }
  const std::int64_t least = time_ms ? *time_ms : std::ranges::max(records, {}, &TimedOffset::time_ms).time_ms;
  const auto first = std::ranges::find_if(records, [least](const TimedOffset& each) { return each.time_ms >= least; });
  return first == records.end() ? std::nullopt : std::optional(*first);
}

// --- in every state of a node

/// `plain` loses its oldest records, `table` is compacted, and `parted$1` is a later partition.
class RandomSeeks : public testing::TestWithParam<std::uint64_t> {
 protected:
  std::uint64_t below(std::uint64_t end) { return random() % end; }

  void add_record(wire::PublishBuilder& builder, const std::string& topic) {
    const std::string key = std::to_string(below(25));
    const std::string body(below(40) == 0 ? 100'000 : 10, 'x');
    std::string created = std::to_string(kCopiedFromMs + (added++ * 10) + static_cast<std::int64_t>(below(3'000)));
    if (has_outliers && below(150) == 0) { created = std::to_string(kAnyTimestamp); }
    if (has_outliers && below(150) == 0) { created = below(2) == 0 ? "" : "0"; }
    wire::EventView event{.topic = topic, .key = key, .body = body};
    if (!has_outliers || below(100) != 0) { event.headers = {{"other", "7"}, {values::kCreatedHeader, created}}; }
    builder.add(event);
  }

  void add_records() {
    wire::PublishBuilder builder;
    const bool is_batch = below(3) == 0;
    for (std::uint64_t left = 1 + below(20); left > 0; --left) {
      add_record(builder, is_batch ? partitions[2] : partitions[below(2)]);
    }
    if (is_batch) { builder.set_producer({}); }
    store_built(one, builder);
  }

  PartitionInfo bounds_of(const std::string& partition) {
    return one.node->feature<Kafka>().partitions({&partition, 1}).partitions.at(0).info;
  }

  void delete_records() {
    const std::string& partition = partitions[below(2) * 2];
    const PartitionInfo info = bounds_of(partition);
    const Offset before = info.first_offset + below(((info.next_offset - info.first_offset) / 2) + 1);
    one.write(wire::KafkaChange{.action = wire::KafkaAction::truncate,
                                .name = std::string(values::whole_topic(partition)),
                                .offsets = {{partition, before}}});
  }

  /// What a consumer gets.
  std::vector<TimedOffset> scan(const std::string& partition) {
    const auto [topic, number] = values::split_partition(partition);
    const Selector selector{{Pattern::partition(topic, number)}};
    ReadBatch batch;
    batch.next = {.offset_floor = bounds_of(partition).first_offset, .known_losses = wire::kAllLosses};
    std::vector<TimedOffset> records;
    while (!batch.up_to_date) {
      one.node->read(selector, batch.next, {}, [&batch](auto read) { batch = std::move(read).value(); });
      one.settle();
      for (const ReadEvent& event : batch.events) {
        const std::vector<wire::Header> headers = event.view().headers;
        const std::string created(headers.empty() ? "" : headers.back().value);
        const auto log_time_ms = static_cast<std::int64_t>(event.time_ms);
        records.push_back({.offset = event.offset, .time_ms = created.empty() ? log_time_ms : std::stoll(created)});
      }
    }
    return records;
  }

  void compare(const std::string& partition) {
    const std::vector<TimedOffset> records = scan(partition);
    std::vector<Sought> times{kLargestSought, 0, static_cast<std::int64_t>(one.clock.wall)};
    for (int i = 0; i < 3 && !records.empty(); ++i) {
      const std::int64_t time_ms = records[below(records.size())].time_ms;
      times.emplace_back(time_ms);
      times.emplace_back(std::min(time_ms, kAnyTimestamp - 1) + 1);
    }
    std::ranges::shuffle(times, random);
    for (const Sought time_ms : times) {
      ASSERT_EQ(whole_seek(one, partition, time_ms).found, found_by_scan(records, time_ms))
          << partition << " at " << time_ms.value_or(-3);
    }
  }

  const std::vector<std::string> partitions{"plain", "table", "parted$1"};
  const std::uint64_t seed = seed_or(GetParam());
  const bool evicts = (seed & 1U) != 0;
  const bool has_old_packs = (seed & 2U) != 0;
  const bool has_outliers = (seed & 4U) != 0;  ///< with those that have their log time
  std::mt19937_64 random{seed};
  std::int64_t added = 0;
  BucketNode one{[this](NodeConfig& config) {
    config.entry_cache_bytes = 200'000;
    config.packs.bucket.keep_local_ms = evicts ? 0 : 3'600'000;
  }};
};

TEST_P(RandomSeeks, FindWhatAScanFinds) {
  SCOPED_TRACE("WEIR_SEED=" + std::to_string(seed));
  wire::TopicChange plain = with_partitions("plain", 1);
  plain.settings.count = {.kind = wire::Setting::Kind::value, .value = 150};
  one.write(plain);
  wire::TopicChange table = with_partitions("table", 1);
  table.settings.compact = true;
  one.write(table);
  one.write(with_partitions("parted", 2));
  for (int round = 0; round < 120; ++round) {
    if (has_old_packs) { one.image.packs().repack = round < 80 ? without_timestamps : nullptr; }
    add_records();
    one.pass_ms(10 * below(40));
    if (below(12) == 0) { one.builds = !one.builds; }
    if (below(15) == 0) { delete_records(); }
    if (below(25) == 0) { one.restart(); }
    if (below(2) == 0) { ASSERT_NO_FATAL_FAILURE(compare(partitions[below(3)])) << "round " << round; }
  }
  one.builds = true;
  evicts ? one.evict_all() : one.pack_all();
  one.pass_ms(10'000);
  for (const std::string& partition : partitions) { compare(partition); }
  EXPECT_GT(bounds_of("plain").first_offset, Offset{});
  EXPECT_TRUE(evicts || scan("table").size() < bounds_of("table").next_offset.value);

  one.write(wire::TopicChange{.topic = "table", .action = wire::TopicAction::remove, .settings = {}});
  EXPECT_EQ(whole_seek(one, "table", 0).found, std::nullopt);
  EXPECT_EQ(whole_seek(one, "unknown", kLargestSought).found, std::nullopt);
}

INSTANTIATE_TEST_SUITE_P(Seeds, RandomSeeks, testing::Range<std::uint64_t>(0, 8));

// --- what they cost

/// The only partition of `t`, whose timestamps rise, but lie up to a twentieth of their range out of order.
class CopiedHistory {
 public:
  explicit CopiedHistory(PackedNode& one) : one_(one) {}

  /// Each write is followed by 20 ms.
  void store(std::uint64_t count, std::uint64_t writes, std::size_t body_bytes) {
    std::string body(body_bytes, 'x');
    wire::EventView event{.topic = "t", .headers = {{values::kCreatedHeader, ""}}, .body = body};
    records.reserve(count);
    for (std::uint64_t write = 1; write <= writes; ++write) {
      wire::PublishBuilder builder;
      while (records.size() < count * write / writes) {
        const auto time_ms = kCopiedFromMs + static_cast<std::int64_t>(records.size() + (random_() % (count / 20)));
        const std::string created = std::to_string(time_ms);
        event.headers.front().value = created;
        body.back() = records.size() % 2 == 0 ? 'a' : 'b';  // a block stores equal neighbours only once
        builder.add(event);
        records.push_back({.offset = Offset{records.size()}, .time_ms = time_ms});
      }
      store_built(one_, builder);
      one_.pass_ms(20);
    }
  }

  /// Counts the blocks of events that are read from now on, and returns how many there are.
  std::size_t watch_blocks() {
    std::size_t blocks = 0;
    for (const auto& [number, file] : one_.image.packs().files) {
      const storage::packs::PackReader pack = storage::packs::open_pack(file->bytes()).value();
      blocks += pack.directory().value().find("t").value().rows.size();
      file->on_read = [this, end = pack.trailer().section(storage::packs::SectionKind::events).end](
                          std::uint64_t offset) { blocks_read += offset < end ? 1 : 0; };
    }
    return blocks;
  }

  /// Checks a seek, and returns how many blocks it has read.
  std::size_t check(Sought time_ms) {
    blocks_read = 0;
    EXPECT_EQ(whole_seek(one_, "t", time_ms).found, found_by_scan(records, time_ms)) << time_ms.value_or(-3);
    return blocks_read;
  }
  [[nodiscard]] std::int64_t some_time() { return records[random_() % records.size()].time_ms; }

  std::vector<TimedOffset> records;
  std::size_t blocks_read = 0;

 private:
  PackedNode& one_;
  std::mt19937_64 random_{seed_or(1)};
};

/// A page, the one that is prepared behind it, and the ends of their blocks.
constexpr std::size_t kBlocksPerSeek = 20;

void without_merges(NodeConfig& config) {
  config.packs.merges = false;
  config.packs.cache_bytes = std::size_t{4} << 20U;
}

/// WEIR_SEEK_RECORDS=20000000 makes it the long run of tests/README.md.
TEST(SeekCost, InPacksItIsAFewBlocksEvenAfterARestart) {
  const char* const given = std::getenv("WEIR_SEEK_RECORDS");  // NOLINT(concurrency-mt-unsafe): nothing writes it
  const std::uint64_t count = given == nullptr ? 20'000 : std::strtoull(given, nullptr, 10);
  PackedNode one(without_merges);
  CopiedHistory history(one);
  history.store(count, 2'000, std::max<std::uint64_t>(8, 40'000'000 / count));
  one.pack_all();
  one.restart();
  one.pack_all();
  const std::size_t blocks = history.watch_blocks();
  ASSERT_GT(blocks, 7 * kBlocksPerSeek);

  std::size_t most = history.check(history.records.back().time_ms);
  most = std::max({most, history.check(kLargestSought), history.check(0)});
  for (int i = 0; i < 20; ++i) { most = std::max(most, history.check(history.some_time())); }
  EXPECT_LE(most, kBlocksPerSeek);
  EXPECT_EQ(history.check(kAnyTimestamp), 0U);
  std::cout << count << " records in " << one.shelf().packs.size() << " packs: a seek read at most " << most << " of "
            << blocks << " blocks\n";
}

TEST(SeekCost, PacksWithoutTimestampsAreReadOnceHoweverOftenTheSeekIsInterrupted) {
  PackedNode one(without_merges);
  one.image.packs().repack = without_timestamps;
  CopiedHistory history(one);
  history.store(10'000, 200, 2'000);
  one.pack_all();
  const std::size_t blocks = history.watch_blocks();
  ASSERT_GT(blocks, 3 * kBlocksPerSeek);

  // Other seeks come in between, as they do between the retries of a client.
  const std::int64_t late_ms = history.records.back().time_ms;
  std::size_t steps = 1;
  for (; steps < 1'000 && !step_of_seek(one, "t", late_ms).value().is_last; ++steps) {
    EXPECT_TRUE(step_of_seek(one, "t", kAnyTimestamp).has_value());
  }
  EXPECT_GT(steps, 4U);
  EXPECT_GT(history.blocks_read, blocks / 2);
  EXPECT_LE(history.blocks_read, blocks + kBlocksPerSeek);

  history.check(kLargestSought);
  for (int i = 0; i < 10; ++i) { EXPECT_LE(history.check(history.some_time()), kBlocksPerSeek); }
}

TEST(SeekCost, InEvictedPacksItIsAFewDownloadsAndAnOutageIsAnError) {
  BucketNode one(without_merges);
  CopiedHistory history(one);
  history.store(10'000, 200, 2'000);
  one.evict_all();
  EXPECT_EQ(whole_seek(one, "t", kAnyTimestamp).found, std::nullopt);
  EXPECT_EQ(one.downloaded_bytes(), 0U);
  history.check(history.records[8'000].time_ms);
  EXPECT_GT(one.downloaded_bytes(), 0U);
  EXPECT_LT(one.downloaded_bytes(), one.status().evicted_bytes / 2);

  one.fail(BucketFault::fails);
  EXPECT_EQ(step_of_seek(one, "t", 0).error(), ReadError::bucket_unavailable);
  one.heal();
  one.pass_until([&one] { return step_of_seek(one, "t", 0).has_value(); });
  history.check(0);
}

TEST(SeekCost, InTheLogItIsAFewStepsWhateverSharesItsEntries) {
  PackedNode one([](NodeConfig& config) { config.packs.after_ms = 3'600'000; });
  constexpr std::int64_t kEntries = 100;
  constexpr std::int64_t kEach = 400;
  std::uint64_t last_entry_ms = 0;
  for (std::int64_t entry = 0; entry < kEntries; ++entry) {
    wire::PublishBuilder builder;
    for (std::int64_t i = entry * kEach; i < (entry + 1) * kEach; ++i) {
      const std::string created = std::to_string(kCopiedFromMs + i);
      builder.add({.topic = "live"});
      builder.add({.topic = "copied", .headers = {{values::kCreatedHeader, created}}});
    }
    one.pass_ms(10);
    store_built(one, builder);
    last_entry_ms = one.state().time_ms();
  }
  const Offset last{(kEntries * kEach) - 1};
  const std::int64_t last_ms = kCopiedFromMs + (kEntries * kEach) - 1;
  const WholeSeek copied = whole_seek(one, "copied", last_ms);
  EXPECT_EQ(copied.found, (TimedOffset{last, last_ms}));
  EXPECT_EQ(copied.steps, 2U);
  const WholeSeek live = whole_seek(one, "live", kLargestSought);
  EXPECT_EQ(live.found, (TimedOffset{Offset{(kEntries - 1) * kEach}, static_cast<std::int64_t>(last_entry_ms)}));
  EXPECT_EQ(live.steps, 3U);
}

TEST(TimestampSpans, StayFewAndTrueAndNeverThrowASeekBack) {
  constexpr std::uint64_t kOffsets = 5 * TimestampSpans::kCountMax;
  const Offset end{kOffsets};
  std::mt19937_64 random(seed_or(1));
  std::vector<std::int64_t> times(kOffsets);
  TimestampSpans spans;
  spans.lower(Offset{}, end, 2'000);
  for (std::uint64_t offset = 0; offset < kOffsets; ++offset) {
    ASSERT_EQ(spans.first_reaching(Offset{}, end, 1'000), Offset{offset});
    times[offset] = static_cast<std::int64_t>(random() % 1'000);
    spans.lower(Offset{offset}, Offset{offset + 1}, times[offset]);
    ASSERT_LE(spans.count(), TimestampSpans::kCountMax);
  }
  EXPECT_EQ(spans.first_reaching(Offset{}, end, 1'000), std::nullopt);
  EXPECT_EQ(spans.first_reaching(Offset{}, end.next(), 1'000), end);
  EXPECT_EQ(spans.largest(Offset{}, end), std::ranges::max(times));
  spans.forget_before(Offset{kOffsets / 2});
  for (std::uint64_t offset = kOffsets / 2; offset < kOffsets; ++offset) {
    ASSERT_GE(spans.largest(Offset{offset}, Offset{offset + 1}), times[offset]) << offset;
  }
}

}  // namespace
}  // namespace test
}  // namespace weir::broker

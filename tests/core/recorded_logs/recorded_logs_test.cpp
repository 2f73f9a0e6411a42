// Logs of earlier feature levels give the digests that they had when they were written (README.md).
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <iterator>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/history/checkpoints/log_contents.hpp"
#include "tests/sim/sim_log_store.hpp"
#include "values/base64.hpp"
#include "values/compression/decompressor.hpp"
#include "values/little_endian.hpp"
#include "wire/entry_checksum.hpp"

namespace weir::broker {
namespace {

constexpr std::size_t kRecordedBytesMax = std::size_t{16} << 20U;

struct RecordedDigest {
  raft::Index index;
  std::uint64_t value = 0;
};

struct RecordedLog {
  std::vector<raft::Entry> entries;
  std::vector<RecordedDigest> digests;
};

[[nodiscard]] RecordedLog read_recorded_log(const std::string& name) {
  std::ifstream file("recorded_logs/" + name + ".zst.b64");
  const std::string text(std::istream_iterator<char>(file), {});  // skips the line ends
  const std::string bytes =
      values::decompress(values::Compression::zstd, values::decode_base64(text).value(), kRecordedBytesMax).value();
  RecordedLog log;
  for (std::string_view rest = bytes; !rest.empty();) {
    raft::Entry& entry = log.entries.emplace_back();
    entry.index = raft::Index{log.entries.size()};
    entry.term = raft::Term{little_endian::take<std::uint64_t>(rest)};
    entry.command = static_cast<raft::Command>(little_endian::take<std::uint8_t>(rest));
    const auto size = little_endian::take<std::uint32_t>(rest);
    entry.data = raft::Bytes::copy_of(rest.substr(0, size));
    rest.remove_prefix(size);
    if (entry.command != raft::Command::noop) {
      entry.checksum = wire::entry_checksum(entry.command, entry.data.view());
    }
    if (const auto digest = little_endian::take<std::uint64_t>(rest); digest != 0) {
      log.digests.push_back({.index = entry.index, .value = digest});
    }
  }
  return log;
}

class RecordedLogs : public testing::TestWithParam<std::string> {};

TEST_P(RecordedLogs, GiveTheirOldDigests) {
  const RecordedLog log = read_recorded_log(GetParam());
  ASSERT_EQ(log.digests.back().index, log.entries.back().index);
  sim::SimDisk disk("n1", 1);
  const auto store = sim::SimLogStore::open(disk, "n1").value();
  const storage::LogWrite write{.hard_state = raft::HardState{.current_term = log.entries.back().term},
                                .truncate_from = {},
                                .entries = log.entries};
  ASSERT_TRUE(store->append({&write, 1}).has_value());

  const auto is_reproduced = [&store](const RecordedDigest& recorded) {
    const auto contents = contents_of_log(*store, recorded.index);
    return contents && contents->digest == recorded.value;
  };
  // Each digest covers all before it, so the others are only needed to locate a difference.
  EXPECT_TRUE(is_reproduced(log.digests.back()))
      << "a released rule of apply has changed; the first digest that differs is that of entry "
      << std::ranges::partition_point(log.digests, is_reproduced)->index.value;
}

INSTANTIATE_TEST_SUITE_P(Released, RecordedLogs,
                         testing::Values("collisions_1", "collisions_2", "collisions_3", "collisions_4", "collisions_5",
                                         "collisions_6", "collisions_7", "collisions_8", "collisions_9", "workload_5",
                                         "workload_6", "workload_8", "faults_8a", "faults_8b"),
                         [](const testing::TestParamInfo<std::string>& each) { return each.param; });

}  // namespace
}  // namespace weir::broker

#include "broker/core/history/packer/lag_watch.hpp"

#include <algorithm>
#include <vector>

namespace weir::broker {
namespace {

/// Topics and partitions for each call.
constexpr std::size_t kLagLooks = 64;

}  // namespace

bool LagWatch::needs_cut(const StateView& state, std::uint64_t unpacked_ms) {
  const Topics& topics = state.topics();
  const auto& buckets = state.kafka().notes.in_effect()->buckets();
  const auto has_unpacked = [&](TopicId each) { return topics[each].last_position > state.packs().last_position(); };
  std::size_t looks = 0;
  for (std::size_t left = buckets.size(); left > 0 && looks < kLagLooks; --left, ++looks) {
    for (const KafkaConfigTable::Row& row : buckets[next_++ % buckets.size()]) {
      const auto topic = row.configs.max_lag_ms <= unpacked_ms ? topics.find_live(row.topic) : std::nullopt;
      if (!topic || topics[*topic].settings.compact != true) { continue; }
      const std::vector<TopicId> later = topics.later_partitions(row.topic);
      if (has_unpacked(*topic) || std::ranges::any_of(later, has_unpacked)) { return true; }
      looks += later.size();
    }
  }
  return false;
}

}  // namespace weir::broker

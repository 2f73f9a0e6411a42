#include "broker/kafka/apis/operations.hpp"

namespace weir::broker::kafka {
namespace {

constexpr std::int32_t kMayRead = 1 << 3;
constexpr std::int32_t kMayWrite = 1 << 4;
constexpr std::int32_t kMayCreate = 1 << 5;
constexpr std::int32_t kMayDelete = 1 << 6;
constexpr std::int32_t kMayAlter = 1 << 7;
constexpr std::int32_t kMayDescribe = 1 << 8;
constexpr std::int32_t kMayDescribeConfigs = 1 << 10;
constexpr std::int32_t kMayAlterConfigs = 1 << 11;
constexpr std::int32_t kMayWriteIdempotently = 1 << 12;

}  // namespace

std::int32_t cluster_operations() {
  return kMayDescribe | kMayDescribeConfigs | kMayWriteIdempotently;
}

std::int32_t topic_operations(const Call& call, std::string_view kafka_topic) {
  const auto topic = topic_for(call, kafka_topic, std::nullopt);
  if (!topic) { return 0; }
  std::int32_t may = kMayDescribe | kMayDescribeConfigs;
  if (call.allows(wire::Verb::subscribe, *topic)) { may |= kMayRead; }
  if (call.allows(wire::Verb::publish, *topic)) { may |= kMayWrite; }
  if (call.allows(wire::Verb::topic, *topic)) { may |= kMayCreate | kMayDelete | kMayAlter | kMayAlterConfigs; }
  return may;
}

std::int32_t group_operations(const Call& call, std::string_view group) {
  return call.allows(wire::Verb::group, group) ? kMayRead | kMayDelete | kMayDescribe : 0;
}

}  // namespace weir::broker::kafka

#include "clients/cli/mirror/mirror_read.hpp"

#include <chrono>
#include <string>
#include <thread>

#include "clients/cpp/text.hpp"
#include "clients/cpp/views.hpp"

namespace weir::cli {

// A new cluster reaches its level within moments, and a member that lags learns it later than others.
client::Result<void> check_feature_level(client::Client& broker) {
  constexpr std::chrono::milliseconds kPause{100};
  const auto deadline = client::Clock::now() + broker.options().deadline;
  while (true) {
    const auto response = broker.get("/v1/cluster", "application/json");
    const auto cluster = response ? client::decode_cluster(response->body) : std::unexpected(response.error());
    if (!cluster) { return std::unexpected(cluster.error()); }
    if (cluster->level >= client::kFeatureLevelMin) { return {}; }
    if (client::Clock::now() >= deadline) {
      // Without a leader, the level may be unknown rather than low.
      if (cluster->leader.empty()) { return client::failure(client::errc::unreachable, "the cluster has no leader"); }
      return client::failure(client::errc::refused, "a mirror needs feature level " +
                                                        std::to_string(client::kFeatureLevelMin) +
                                                        "; upgrade all members, and remove cluster.hold_level");
    }
    broker.members().move_on();
    std::this_thread::sleep_for(kPause);
  }
}

client::Result<client::HttpResponse> read_one_event(client::Client& broker, std::string_view pattern,
                                                    std::string_view from, std::string_view accept) {
  std::string target = client::events_target(pattern) + "?limit=1";
  client::add_parameter(target, "from", from);
  return broker.get(target + "&missing=empty", accept);
}

}  // namespace weir::cli

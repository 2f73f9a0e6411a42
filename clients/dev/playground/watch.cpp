#include "clients/dev/playground/watch.hpp"

#include <chrono>
#include <thread>
#include <utility>

#include "clients/cpp/http.hpp"

namespace weir::cli {
namespace {

/// What a node did shortly before it could be followed is told too: it may have come back with something to truncate.
constexpr auto kWatchTarget = "/v1/raft/watch?since=5s";
/// A frozen node says nothing for as long as people like. One that is killed ends the connection.
constexpr std::chrono::hours kFreezeMax{24};
constexpr std::chrono::milliseconds kFollowAgain{100};

}  // namespace

PlaygroundWatch::PlaygroundWatch(const std::vector<DevNode>& nodes, DevAccess access, Take take)
    : access_(std::move(access)), take_(std::move(take)) {
  for (const DevNode& node : nodes) {
    std::thread([this, http = node.http] { follow(http); }).detach();
  }
}

void PlaygroundWatch::begin() {
  ++begun_;
  is_wanted_ = true;
  is_wanted_.notify_all();
}

void PlaygroundWatch::end() {
  is_wanted_ = false;
}

void PlaygroundWatch::follow(const std::string& http) {
  const auto endpoint = client::parse_endpoint(http);
  for (;; std::this_thread::sleep_for(kFollowAgain)) {
    is_wanted_.wait(false);
    if (!endpoint) { continue; }  // `weir dev` has written it, so it is one
    const std::uint64_t begun = begun_;
    client::HttpConnection connection(*endpoint, access_.token, access_.trust);
    std::string partial;
    // However it ends, it begins again.
    [[maybe_unused]] const auto ended =
        connection.download({.target = kWatchTarget}, kFreezeMax, [&](std::string_view bytes) {
          partial += bytes;
          const std::size_t end = partial.rfind('\n') + 1;  // 0 if there is no whole line
          if (end > 0) { take_(partial.substr(0, end)); }
          partial.erase(0, end);
          return is_wanted_ && begun == begun_;
        });
  }
}

}  // namespace weir::cli

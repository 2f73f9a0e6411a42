// Knows which topics expire, and so may use their offsets again. Any thread may call it.
#pragma once

#include <map>
#include <mutex>
#include <string>

#include "clients/cli/push/push_message.hpp"
#include "clients/cpp/client.hpp"

namespace weir::cli {

class ExpiringTopics {
 public:
  /// Asks the cluster that `members` keeps to.
  ExpiringTopics(client::ClientOptions options, client::Members members);

  /// Asks the cluster about the event's topic, unless it has done so lately. Fails only if no member responds.
  [[nodiscard]] client::Result<TopicOffsets> offsets_of(const client::ReceivedEvent& event);

 private:
  std::mutex mutex_;
  client::Client broker_;
  std::map<std::string, TopicOffsets> known_;
  client::Deadline known_until_;
};

}  // namespace weir::cli

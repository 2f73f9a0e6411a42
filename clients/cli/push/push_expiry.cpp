#include "clients/cli/push/push_expiry.hpp"

#include <algorithm>
#include <utility>

#include "clients/cpp/text.hpp"
#include "clients/cpp/views.hpp"

namespace weir::cli {
namespace {

/// A few megabytes.
constexpr std::size_t kExpiryKnownMax = 10'000;
/// Well below the default of `expire.remember`, which passes before an offset is used again.
constexpr std::chrono::minutes kExpiryKnownFor{1};
/// Short, because all deliveries wait for a look-up.
constexpr std::chrono::seconds kExpiryLookUpTimeout{2};

client::ClientOptions with_look_up_timeout(client::ClientOptions options) {
  options.deadline = kExpiryLookUpTimeout;
  return options;
}

}  // namespace

ExpiringTopics::ExpiringTopics(client::ClientOptions options, client::Members members)
    : broker_(with_look_up_timeout(std::move(options))) {
  broker_.members() = std::move(members);
}

client::Result<TopicOffsets> ExpiringTopics::offsets_of(const client::ReceivedEvent& event) {
  const std::scoped_lock lock(mutex_);
  if (known_.size() >= kExpiryKnownMax || client::Clock::now() >= known_until_) {
    known_.clear();
    known_until_ = client::Clock::now() + kExpiryKnownFor;
  }
  if (const auto known = known_.find(event.topic); known != known_.end()) { return known->second; }
  const auto response = broker_.get("/v1/topics/" + client::percent_encode(event.topic, client::Slash::keep), "");
  // The topic of a replayed event may be gone.
  if (!response && response.error().code == client::errc::refused) { return TopicOffsets::unique; }
  if (!response) { return std::unexpected(response.error()); }
  const auto topic = client::decode_topic(response->body);
  const bool expires = topic && std::ranges::any_of(topic->settings, [](const client::TopicSettingView& setting) {
                         return setting.name == "expire" && setting.value != "off";
                       });
  return known_[event.topic] = expires ? TopicOffsets::reusable : TopicOffsets::unique;
}

}  // namespace weir::cli

// Turns an event into the headers and the body that `weir push` sends (docs/guides/push.md#requests). Pure: no thread
// rule.
#pragma once

#include <cstdint>
#include <string>

#include "clients/cpp/event.hpp"

namespace weir::cli {

enum class PushFormat : std::uint8_t { published = 1, cloud_event = 2 };
/// A topic that has expired may begin again at offset 0. The `webhook-id` of its events also covers their time, which
/// a replay changes.
enum class TopicOffsets : std::uint8_t { unique = 1, reusable = 2 };

struct PushMessage {
  /// The `webhook-id`. It is the same for each delivery of an event, also after a replay, differs between events, and
  /// has no '.', which separates the parts of what is signed.
  std::string id;
  client::Headers headers;  ///< safe to send, whatever the publisher chose
  std::string body;
};

/// `event` must have been read with Payload::exact.
[[nodiscard]] PushMessage push_message(const client::ReceivedEvent& event, PushFormat format, TopicOffsets offsets);
/// Whether the payload was published as JSON, which a broker has then checked.
[[nodiscard]] bool has_json_type(const client::ReceivedEvent& event);

}  // namespace weir::cli

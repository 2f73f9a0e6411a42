// The messages of subprotocol cloudevents.json: CloudEvents in both directions, and nothing else
// (docs/api/senders.md#cloudevents). Pure: no thread rule.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/http/message/request.hpp"
#include "broker/http/websocket/ws_message.hpp"
#include "broker/service/limits.hpp"

namespace weir::broker::http {

/// Translates for one connection between its CloudEvents and the messages of weir.json.v1.
class CloudMessages {
 public:
  /// `name`: the topic or pattern in the URL, if it has one. Events that do not name their topic belong to it, or to
  /// `?topic=`.
  CloudMessages(const Request& request, const std::optional<std::string>& name);

  /// Reads an event to publish. Its rid is the number of the message, from 1.
  [[nodiscard]] WsOperation parse(std::string_view text, const HttpLimits& limits);
  /// Appends the CloudEvent for a message of the broker. Appends nothing if the message only says that all is well.
  void append(std::string& out, std::string_view message);

 private:
  std::string connection_;  ///< the ids of the broker's own messages begin with it
  std::string topic_;       ///< may be empty
  std::uint64_t received_ = 0;
  std::uint64_t sent_ = 0;
};

}  // namespace weir::broker::http

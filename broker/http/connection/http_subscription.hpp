// A subscription, and how its events are written for an HTTP or WebSocket client. Runs on its net thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "broker/http/api/read_query.hpp"
#include "broker/service/read/subscription.hpp"

namespace weir::broker::http {

class HttpSubscription : public Subscription {
 public:
  /// Fails as open_read() does, and if the read names a partition that does not exist.
  static boost::asio::awaitable<std::expected<std::shared_ptr<HttpSubscription>, Failure>> open(
      std::shared_ptr<ClientSession> session, ReadQuery query, HasLeft has_left);

  HttpSubscription(OpenedRead opened, Rendering rendering) : Subscription(std::move(opened)), rendering_(rendering) {}

  [[nodiscard]] const Rendering& rendering() const { return rendering_; }
  /// Like cursor(), with the rest of the plan's limit. An EventSource sends it back when it reconnects.
  [[nodiscard]] std::string event_id() const;
  /// The partition, if the read is of one among several. A client names it when it resumes by cursor.
  [[nodiscard]] std::optional<std::uint16_t> partition() const;

 private:
  const Rendering rendering_;
};

}  // namespace weir::broker::http

// Reads the events in the body of a publish request, in each form that clients and other people's tools send
// (docs/api/publishing.md#events). Pure: no thread rule.
#pragma once

#include <cstdint>
#include <expected>

#include "broker/http/api/problem.hpp"
#include "broker/http/api/publish_request.hpp"
#include "broker/http/api/sender_options.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/http/message/request.hpp"
#include "broker/service/limits.hpp"
#include "wire/publish_entry.hpp"

namespace weir::broker::http {

/// A request and what its parameters say of the events in it.
struct PublishBody {
  const Request& request;
  const Inputs& given;
  const SenderOptions& senders;
  const HttpLimits& limits;
};

/// Names the line, or the element of an array, that caused the failure.
[[nodiscard]] Failure in_line(std::uint32_t line, Failure failure);

/// Adds the events to `builder`, and what the answer says of them to `publish`, whose topic is set. A single
/// event goes to `publish.event` instead.
[[nodiscard]] std::expected<void, Failure> read_events(const PublishBody& body, PublishRequest& publish,
                                                       wire::PublishBuilder& builder);

}  // namespace weir::broker::http

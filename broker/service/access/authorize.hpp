// Refuses what a caller's token does not allow. What exists and what does not is refused in the same words. Pure: no
// thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <string_view>

#include "broker/core/ports/write_job.hpp"
#include "broker/service/access/rights.hpp"
#include "broker/service/failure.hpp"
#include "wire/group.hpp"
#include "wire/publish_entry.hpp"

namespace weir::broker {

/// `what`: see allows().
[[nodiscard]] Decision authorize(const Caller& caller, wire::Verb verb, std::string_view what);
/// Needs `pub:` or `pub-self:`. What is written must still pass authorize_write().
[[nodiscard]] Decision authorize_publisher(const Caller& caller, std::string_view topic);
/// Whoever has `pub:` for a topic, or may read or manage it may also see its settings.
[[nodiscard]] Decision authorize_topic(const Caller& caller, std::string_view topic);
/// A group reads and writes with the rights of whoever sets it: each pattern needs `sub:`, and the dead-letter topic
/// `pub:`.
[[nodiscard]] Decision authorize(const Caller& caller, const wire::GroupChange& change);
/// Each topic with an event or an expectation needs `pub:` or `pub-self:`, and each commit or replay `group:`.
[[nodiscard]] Decision authorize(const Caller& caller, const wire::PublishView& request);
/// The events that are not allowed, by ordinal.
[[nodiscard]] std::map<std::uint32_t, Failure> forbidden_events(const Caller& caller, const wire::PublishView& events);
/// A commit needs `group:`, and `sub:` for each topic. A producer's id needs some `pub:`, and each change of a
/// transaction `txn:`.
[[nodiscard]] Decision authorize(const Caller& caller, const wire::KafkaChange& change);
[[nodiscard]] Decision authorize_write(const Caller& caller, const WriteRequest& request);

}  // namespace weir::broker

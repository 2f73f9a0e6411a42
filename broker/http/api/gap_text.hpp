// How pages, streams and claims describe events that are gone. Pure: no thread rule.
#pragma once

#include <string>
#include <string_view>

#include "broker/service/failure.hpp"
#include "broker/service/read/delivery.hpp"

namespace weir::broker::http {

/// A sentence that names the events, the topic and the cause.
[[nodiscard]] std::string gap_detail(const Gap& gap);
/// The cursor that continues behind the gap.
[[nodiscard]] std::string resume_cursor(const Gap& gap, std::string_view epoch);
/// For a page: it names the cursor that continues behind the gap.
[[nodiscard]] Failure gap_failure(const Gap& gap, std::string_view epoch);
/// The members of a stream's `gap` message, as JSON without braces.
[[nodiscard]] std::string gap_members(const Gap& gap, std::string_view epoch);
/// The same for its `removed` message. `topic` may name a partition.
[[nodiscard]] std::string removed_members(std::string_view topic, LossCause cause);
/// The name and the members of the control message for a reader that follows removals.
[[nodiscard]] std::string_view notice_name(const RetractionNotice& notice);
[[nodiscard]] std::string notice_members(const RetractionNotice& notice, std::string_view epoch);
/// The `gap` of a claim, as a JSON object.
[[nodiscard]] std::string claim_gap_json(const RemovedRange& range);

}  // namespace weir::broker::http

// What a request expects of a topic's end: `expect`, Weir-Expect, If-Match or If-None-Match
// (docs/api/publishing.md#conditions). Pure: no thread rule.
#pragma once

#include <expected>
#include <optional>
#include <string_view>

#include "broker/http/api/problem.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/http/message/request.hpp"
#include "wire/publish_entry.hpp"
#include "wire/topic.hpp"

namespace weir::broker::http {

/// Empty: the request expects nothing.
using ParsedEnd = std::expected<std::optional<wire::ExpectedEnd>, Failure>;

/// `tags`: the value of If-Match. `epoch`: this log's.
[[nodiscard]] ParsedEnd end_of_tags(std::string_view tags, std::string_view epoch);
[[nodiscard]] ParsedEnd parse_expectation(const Request& request, const Inputs& given, std::string_view epoch);
void expect_end(wire::PublishBuilder& builder, std::string_view topic, std::optional<std::uint16_t> partition,
                const wire::ExpectedEnd& end);

}  // namespace weir::broker::http

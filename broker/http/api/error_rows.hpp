// Every error that HTTP and WebSocket clients can get, with its cause and remedy. The tables of docs/api/errors.md are
// made from these rows (tests/broker/http_errors_page_test.cpp). Values only: no thread rule.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "broker/service/failure.hpp"

namespace weir::broker::http {

struct ErrorRow {
  std::optional<FailureKind> kind;  ///< empty: an error of HTTP itself
  unsigned status;
  std::string_view type;
  std::string_view title;
  Retry retry;             ///< as a rule; each response says so for itself
  std::string_view cause;  ///< empty: the row before describes it
  std::string_view remedy;
  std::string_view advice = {};  ///< follows the detail. A final slash takes Failure::unknown_name.
};

/// The member `reason`, by which programs tell errors of one type apart.
struct ReasonRow {
  std::string_view name;
  std::optional<values::Reason> reason;  ///< empty: whoever refuses adds it as a fact. Other values stay in the broker.
  std::string_view types;
  std::string_view cause;
  std::string_view remedy;
};

[[nodiscard]] std::span<const ErrorRow> error_rows();
[[nodiscard]] std::span<const ReasonRow> reason_rows();

}  // namespace weir::broker::http

// An error, and a text for the versions that carry one. Values only: no thread rule.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <utility>
#include <vector>

#include "broker/kafka/protocol/fields.hpp"
#include "values/reason.hpp"

namespace weir::broker::kafka {

/// Why one record has made its batch fail (KIP-467).
struct RecordError {
  std::int32_t index = 0;
  NullableText text = {};
  void fields(Fields& f) { f(index, text); }
};
/// For one request. Clients fail the other records of a batch too, only with a general text.
inline constexpr std::size_t kRecordErrorsMax = 256;

struct Refusal {
  Error error = Error::none;
  NullableText text = {};
  std::vector<RecordError> records = {};  ///< of a record batch; by rising index
  /// Not for the client: the batch has a copied id, and must be read again with its topic's setting for those.
  bool needs_topic = false;
  values::Reason reason = values::Reason::none;  ///< not for the client either
};

/// Keeps at most `left` of them, and counts those off.
inline void keep_record_errors(Refusal& refusal, std::size_t& left) {
  refusal.records.resize(std::min(refusal.records.size(), left));
  refusal.records.shrink_to_fit();
  left -= refusal.records.size();
}

[[nodiscard]] inline std::unexpected<Refusal> refused(Error error, std::string text,
                                                      values::Reason reason = values::Reason::none) {
  return std::unexpected(Refusal{.error = error, .text = std::move(text), .reason = reason});
}

}  // namespace weir::broker::kafka

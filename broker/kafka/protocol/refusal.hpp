// An error, and a text for the versions that carry one. Values only: no thread rule.
#pragma once

#include <expected>
#include <string>
#include <utility>

#include "broker/kafka/protocol/fields.hpp"

namespace weir::broker::kafka {

struct Refusal {
  Error error = Error::none;
  NullableText text = {};
};

[[nodiscard]] inline std::unexpected<Refusal> refused(Error error, std::string text) {
  return std::unexpected(Refusal{.error = error, .text = std::move(text)});
}

/// Clients give up at once with this code, and show the text.
[[nodiscard]] inline Refusal no_transactions() {
  return {.error = Error::transactional_id_authorization_failed,
          .text = "weir has no transactions; remove transactional.id, and keep enable.idempotence"};
}

}  // namespace weir::broker::kafka

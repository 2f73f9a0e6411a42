#include "broker/http/inputs/query.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "values/percent.hpp"

namespace weir::broker::http {

QueryParameter::QueryParameter(std::string_view sent) : sent_(sent), name_size_(std::min(sent.find('='), sent.size())) {
  if (!sent.contains('%') && !sent.contains('+')) { return; }
  std::string blanks(value());
  std::ranges::replace(blanks, '+', ' ');
  auto plain_name = values::percent_decoded(name());
  auto plain_value = values::percent_decoded(value());
  is_malformed_ = !plain_name || !plain_value;
  if (is_malformed_) { return; }
  decoded_ = Decoded{*std::move(plain_name), *std::move(plain_value), values::percent_decoded(blanks).value()};
}

std::string_view QueryParameter::name() const {
  return decoded_ ? std::string_view(decoded_->name) : sent().substr(0, name_size_);
}

std::string_view QueryParameter::value(Plus plus) const {
  if (!decoded_) { return sent().substr(std::min(name_size_ + 1, sent_.size())); }
  return plus == Plus::blank ? decoded_->spaced : decoded_->value;
}

std::size_t parameter_count(std::string_view text) {
  return static_cast<std::size_t>(std::ranges::count(text, '&')) + 1;
}

Query split_query(std::string_view text) {
  Query query;
  query.reserve(parameter_count(text));
  for (const auto part : std::views::split(text, '&')) {
    if (!part.empty()) { query.emplace_back(std::string_view(part)); }
  }
  return query;
}

std::string query_text(const Query& query) {
  return query | std::views::transform(&QueryParameter::sent) | std::views::join_with('&') |
         std::ranges::to<std::string>();
}

}  // namespace weir::broker::http

#include "broker/core/state/tables/topics/forgotten_topics.hpp"

#include <algorithm>
#include <utility>

namespace weir::broker {

std::string ForgottenTopics::pattern_for(std::string_view topic, const Defaults& defaults, wire::Level level) const {
  for (const Defaults::Row& row : defaults.rows()) {
    if (row.settings.expire_ms > 0U && row.pattern.matches(topic)) { return row.pattern.text(); }
  }
  const std::size_t slash = topic.find('/');
  if (level >= wire::Level::lifecycle) {
    if (rows_.size() < kRowsWithNames || rows_.contains(topic)) { return std::string(topic); }
    std::string siblings = std::string(topic.substr(0, topic.rfind('/') + 1)) + "*";
    if (rows_.size() < kRowsWithSiblings || rows_.contains(siblings)) { return siblings; }
  }
  return slash == std::string_view::npos ? "*" : std::string(topic.substr(0, slash)) + "/**";
}

Position ForgottenTopics::to(const Selector& selector) const {
  Position highest;
  for (const auto& [text, row] : rows_) {
    for (const Pattern& pattern : selector.patterns) {
      if (row.to > highest && row.pattern.overlaps(pattern)) { highest = row.to; }
    }
  }
  return highest;
}

void ForgottenTopics::add(const std::string& text, Position to, raft::Index at) {
  ++count_;
  if (to == Position{}) { return; }
  auto row = rows_.find(text);
  if (row == rows_.end()) {
    auto pattern = Pattern::parse_stored(text);
    if (!pattern || rows_.size() >= kRowsMax) { pattern = Pattern::parse_stored("**"); }
    row = rows_.try_emplace(pattern->text(), Row{.pattern = *pattern}).first;
  }
  row->second.to = std::max(row->second.to, to);
  row->second.at = std::max(row->second.at, at);
  to_ = std::max(to_, to);
}

void ForgottenTopics::save(ImageWriter& image) const {
  image.number(count_);
  image.number(static_cast<std::uint32_t>(rows_.size()));
  for (const auto& [text, row] : rows_) {
    image.sized_text(text);
    image.number(row.to.value);
    image.number(row.at.value);
  }
}

bool ForgottenTopics::restore(ImageReader& image) {
  count_ = image.u64();
  for (std::uint32_t left = image.count(2 * sizeof(std::uint64_t)); left > 0; --left) {
    const auto pattern = Pattern::parse_stored(image.text(image.u16()));
    if (!pattern) { return false; }
    Row row{.pattern = *pattern, .to = Position{image.u64()}, .at = raft::Index{image.u64()}};
    to_ = std::max(to_, row.to);
    rows_.emplace(pattern->text(), std::move(row));
  }
  return true;
}

}  // namespace weir::broker

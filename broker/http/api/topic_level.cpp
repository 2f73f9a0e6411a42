#include "broker/http/api/topic_level.hpp"

#include <string_view>
#include <utility>

#include "broker/http/text/json_text.hpp"
#include "broker/service/metrics/topic_counts.hpp"

namespace weir::broker::http {

namespace {

void end_with_totals(JsonObject& object, const TopicTotals& totals) {
  object.number("topics", totals.topics).number("events", totals.events).number("bytes", totals.bytes);
  object.number("published", totals.published).end();
}

}  // namespace

void TopicTotals::add(const TopicInfo& topic) {
  ++topics;
  events += retained_events(topic);
  bytes += topic.bytes;
  published += published_events(topic);
}

TopicLevel::TopicLevel(std::size_t prefix_size, std::string after, std::size_t limit)
    : prefix_size_(prefix_size), after_(std::move(after)), limit_(limit) {}

void TopicLevel::add(TopicInfo topic) {
  total_.add(topic);
  const std::size_t slash = topic.name.find('/', prefix_size_);
  const bool is_in_branch = slash != std::string::npos;
  const std::string_view entry = std::string_view(topic.name).substr(0, is_in_branch ? slash + 1 : slash);
  if (entry <= after_) { return; }
  // The topics of a branch follow each other, as their names begin alike.
  if (entry == last_entry_) {
    branches_.back().totals.add(topic);
    return;
  }
  if (topics_.size() + branches_.size() == limit_) {
    has_more_ = true;
    return;
  }
  last_entry_ = entry;
  if (is_in_branch) {
    branches_.push_back({.prefix = last_entry_, .totals = {}});
    branches_.back().totals.add(topic);
  } else {
    topics_.push_back(std::move(topic));
  }
}

void TopicLevel::append_totals(std::string& json) const {
  json += R"(,"branches":)";
  JsonArray rows(json);
  for (const TopicBranch& branch : branches_) {
    JsonObject object(rows.next());
    end_with_totals(object.text("prefix", branch.prefix), branch.totals);
  }
  rows.end();
  json += R"(,"total":)";
  JsonObject object(json);
  end_with_totals(object, total_);
}

}  // namespace weir::broker::http

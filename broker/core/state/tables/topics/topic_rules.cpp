#include "broker/core/state/tables/topics/topic_rules.hpp"
#include "broker/core/state/saving/schema_row.hpp"
#include "broker/core/state/tables/old_formats/old_topics.hpp"

#include <algorithm>
#include <utility>

namespace weir::broker {
namespace {

constexpr std::size_t kRuleRecordBytes = (5 * sizeof(std::uint64_t)) + 1;

/// What has an earlier log time is older than `age_ms`.
[[nodiscard]] std::uint64_t time_of_age(std::uint64_t age_ms, std::uint64_t now_ms, std::span<const TimeLeap> leaps) {
  return now_ms - std::min(now_ms, age_in_log_time(age_ms, leaps));
}

}  // namespace

std::uint64_t TopicRule::ids_from(std::uint64_t now_ms, std::span<const TimeLeap> leaps) const {
  if (dedup.kind != wire::Setting::Kind::value && dedup.kind != wire::Setting::Kind::off) { return ids_from_ms; }
  return std::max(ids_from_ms, time_of_age(dedup.value, now_ms, leaps));
}

std::uint64_t TopicRule::loose_from(std::uint64_t now_ms, std::span<const TimeLeap> leaps) const {
  const std::uint64_t shortest_ms = follows_events() ? time_of_age(kRetainedWindowMsMin, now_ms, leaps) : 0;
  return std::max({ids_from(now_ms, leaps), trimmed_from_ms, shortest_ms});
}

std::uint64_t TopicRule::claims_from(std::uint64_t now_ms, std::span<const TimeLeap> leaps,
                                     std::uint64_t aged_before_ms) const {
  const std::uint64_t own_ms = time_of_age(std::max(claim_age_ms, kRetainedWindowMsMin), now_ms, leaps);
  return std::max({ids_from(now_ms, leaps), claims_from_ms, follows_events() ? std::min(own_ms, aged_before_ms) : 0});
}

bool TopicRule::knows_id(Offset offset, std::uint64_t stored_ms, std::uint64_t now_ms,
                         std::span<const TimeLeap> leaps) const {
  const bool is_loose = offset < (follows_events() ? first_offset : trimmed_to);
  return offset >= first_id_offset() && stored_ms >= (is_loose ? loose_from(now_ms, leaps) : ids_from(now_ms, leaps));
}

void RuleHistory::keep(std::uint64_t oldest, std::uint64_t newest) {
  const bool has_moved = std::exchange(oldest_, oldest) != oldest;
  newest_ = newest == 0 ? 0 : std::max(newest_, newest);
  if (newest_ == 0) {
    records_.clear();
    forgotten_.clear();
  } else if (has_moved) {
    std::erase_if(forgotten_, [this](const auto& named) {
      return as_of(oldest_, named.first) == nullptr && records_.erase(named.first) > 0;
    });
  }
}

void RuleHistory::before_change(TopicId topic, const TopicRule& rule) {
  if (newest_ == 0 || rule.created_at.value > newest_) { return; }
  std::vector<Record>& records = records_[topic];
  if (!records.empty() && records.back().entry >= newest_) { return; }
  std::erase_if(records, [this](const Record& record) { return record.entry < oldest_; });
  records.push_back({.entry = newest_, .rule = rule});
}

const TopicRule* RuleHistory::as_of(std::uint64_t entry, TopicId topic) const {
  const auto changed = records_.find(topic);
  if (changed == records_.end()) { return nullptr; }
  const auto record = std::ranges::lower_bound(changed->second, entry, {}, &Record::entry);
  return record == changed->second.end() ? nullptr : &record->rule;
}

void RuleHistory::forget(TopicId topic, std::string_view name) {
  if (records_.contains(topic)) { forgotten_.emplace(topic, name); }
}

void RuleHistory::save(const Record& record, ImageWriter& image) {
  const TopicRule& rule = record.rule;
  RowWriter writer;
  const schema::Setting dedup = setting_for_row(rule.dedup);
  writer.finish(
      schema::CreateTopicRule(writer.builder(), record.entry, rule.first_offset.value, rule.claims_before.value,
                              rule.ids_from_ms, &dedup, rule.created_at.value, rule.created_after.value, rule.pinned,
                              rule.outlived, rule.window_from.value, rule.delays_from_ms, rule.trimmed_to.value,
                              rule.trimmed_from_ms, rule.claims_from_ms, rule.claim_age_ms),
      image);
}

RuleHistory::Record RuleHistory::restore_record(ImageReader& image) {
  if (image.version() < kVersionOfLevel7) { return {.entry = image.u64(), .rule = restore_rule_v10(image)}; }
  RowReader reader;
  const auto* const row = reader.read<schema::TopicRule>(image);
  if (row == nullptr) { return {}; }
  return {.entry = row->entry(),
          .rule = {.first_offset = Offset{row->first_offset()},
                   .claims_before = raft::Index{row->claims_before()},
                   .ids_from_ms = row->ids_from_ms(),
                   .dedup = setting_in_row(row->dedup()),
                   .created_at = raft::Index{row->created_at()},
                   .created_after = Position{row->created_after()},
                   .pinned = row->pinned(),
                   .outlived = row->outlived(),
                   .window_from = raft::Index{row->window_from()},
                   .delays_from_ms = row->delays_from_ms(),
                   .trimmed_to = Offset{row->trimmed_to()},
                   .trimmed_from_ms = row->trimmed_from_ms(),
                   .claims_from_ms = row->claims_from_ms(),
                   .claim_age_ms = row->claim_age_ms()}};
}

void RuleHistory::save(ImageWriter& image) const {
  image.number(static_cast<std::uint32_t>(records_.size()));
  for (const auto& [topic, records] : records_) {
    image.number(static_cast<std::uint32_t>(topic.value));
    image.number(static_cast<std::uint32_t>(records.size()));
    for (const Record& record : records) { save(record, image); }
    image.sized_text(forgotten_.contains(topic) ? forgotten_.at(topic) : "");
  }
}

void RuleHistory::restore(ImageReader& image) {
  for (std::uint32_t topics = image.count(kRuleRecordBytes); topics > 0; --topics) {
    const TopicId topic{image.u32()};
    std::vector<Record>& records = records_[topic];
    for (std::uint32_t left = image.count(kRuleRecordBytes); left > 0; --left) {
      records.push_back(restore_record(image));
    }
    const std::string_view name = image.text(image.version() < kVersionOfLevel6 ? 0 : image.u16());
    if (!name.empty()) { forgotten_.emplace(topic, name); }
  }
}

}  // namespace weir::broker

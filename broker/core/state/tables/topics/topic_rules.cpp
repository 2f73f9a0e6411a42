#include "broker/core/state/tables/topics/topic_rules.hpp"

#include <algorithm>
#include <utility>

namespace weir::broker {
namespace {

constexpr std::size_t kRuleRecordBytes = (5 * sizeof(std::uint64_t)) + 1;

}  // namespace

std::uint64_t TopicRule::ids_from(std::uint64_t now_ms) const {
  if (dedup.kind != wire::Setting::Kind::value && dedup.kind != wire::Setting::Kind::off) { return ids_from_ms; }
  return std::max(ids_from_ms, now_ms - std::min(now_ms, dedup.value));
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

void RuleHistory::save(ImageWriter& image, std::uint16_t version) const {
  image.number(static_cast<std::uint32_t>(records_.size()));
  for (const auto& [topic, records] : records_) {
    image.number(static_cast<std::uint32_t>(topic.value));
    image.number(static_cast<std::uint32_t>(records.size()));
    for (const auto& [entry, rule] : records) {
      for (const std::uint64_t each :
           {entry, rule.first_offset.value, rule.claims_before.value, rule.ids_from_ms, rule.dedup.value}) {
        image.number(each);
      }
      image.number(static_cast<std::uint8_t>(rule.dedup.kind));
      if (version < kVersionOfLevel6) { continue; }
      image.number(rule.created_at.value);
      image.number(rule.created_after.value);
      image.number(static_cast<std::uint8_t>(rule.pinned));
    }
    if (version >= kVersionOfLevel6) { image.sized_text(forgotten_.contains(topic) ? forgotten_.at(topic) : ""); }
  }
}

void RuleHistory::restore(ImageReader& image) {
  for (std::uint32_t topics = image.count(kRuleRecordBytes); topics > 0; --topics) {
    const TopicId topic{image.u32()};
    std::vector<Record>& records = records_[topic];
    for (std::uint32_t left = image.count(kRuleRecordBytes); left > 0; --left) {
      Record& record = records.emplace_back();
      record.entry = image.u64();
      record.rule.first_offset = Offset{image.u64()};
      record.rule.claims_before = raft::Index{image.u64()};
      record.rule.ids_from_ms = image.u64();
      record.rule.dedup.value = image.u64();
      record.rule.dedup.kind = static_cast<wire::Setting::Kind>(image.u8());
      if (image.version() < kVersionOfLevel6) { continue; }
      record.rule.created_at = raft::Index{image.u64()};
      record.rule.created_after = Position{image.u64()};
      record.rule.pinned = image.u8() != 0;
    }
    const std::string_view name = image.text(image.version() < kVersionOfLevel6 ? 0 : image.u16());
    if (!name.empty()) { forgotten_.emplace(topic, name); }
  }
}

}  // namespace weir::broker

#include "broker/core/history/packer/compaction_survey.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/state/query/lost_deletes.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

/// What the last expired tombstone of a partition takes in memory besides its name.
constexpr std::size_t kLastExpiredBytes = 96;
/// The same for the bytes that a partition loses.
constexpr std::size_t kUsageRowBytes = 48;
/// So that a survey ends whatever its memory is.
constexpr std::size_t kPassesMax = 4096;
constexpr std::size_t kFindingBytesMax = std::size_t{64} << 20U;
/// A pack is rewritten once a third of what it has of compacted topics is replaced, unless that is less than a 256th of
/// all of it.
constexpr std::uint64_t kReplacedShare = 3;
constexpr std::uint64_t kLeastShareOfPack = 256;
/// Events whose time is over go together, once the oldest is over it by a quarter.
constexpr std::uint64_t kOverdueShare = 4;
/// The waits of a topic end at multiples of an eighth of their length, so it has about that many.
constexpr std::uint64_t kWaitsPerTopic = 8;
/// An event costs this much less than a row of the other survey, which leaves it more of the processor.
constexpr std::uint64_t kEventsPerSurveyRow = 4;

void lower_to(std::uint64_t& time_ms, std::uint64_t at_most_ms) {
  time_ms = std::min(time_ms, at_most_ms);
}

void add_usage(UsageRecount::Bytes& bytes, TopicId topic, std::uint64_t more) {
  if (more != 0) { bytes[topic] += more; }
}

}  // namespace

CompactionSurvey::CompactionSurvey(ShelfPtr shelf, std::set<std::uint64_t> left_out, RuleCopy rules,
                                   CompactionTerms terms, const PackLimits& limits, Rewrite rewrite,
                                   std::uint64_t now_ms)
    : shelf_(std::move(shelf)),
      left_out_(std::move(left_out)),
      copy_(std::move(rules)),
      terms_(std::move(terms)),
      limits_(limits),
      rewrite_(rewrite),
      now_ms_(now_ms),
      findings_(shelf_->packs.size()) {}

std::optional<PackResult<CompactionResult>> CompactionSurvey::step() {
  if (copy_) { begin(); }
  if (packs_left_ == 0) {
    end_pass();
    ++pass_;
    begin_pass();
    if (pass_ == passes_) {
      decide();
      return std::move(result_);
    }
  }
  const std::size_t pack = packs_left_ - 1;
  Finding given_up;
  Finding& finding = pack < findings_.size() ? findings_[pack] : given_up;
  auto events = events_of(shelf_->packs[pack], finding);
  if (!events) { return std::unexpected(std::move(events.error())); }
  take(*events, pack, finding);
  packs_left_ = pack;
  if (keys_.bytes() > limits_.key_bytes && passes_ < kPassesMax) { divide_keys(); }
  limit_findings();
  return std::nullopt;
}

void CompactionSurvey::begin() {
  rules_ = std::make_unique<const PackRules>(std::exchange(copy_, std::nullopt).value());
  result_.waits = *terms_.waits;
  std::erase_if(result_.waits, [this](const auto& wait) { return wait.first.second <= now_ms_; });
  for (const std::string& topic : terms_.held) {
    result_.cleared[topic] = rules_->is_compacted(topic) ? shelf_->last_position : Position{};
  }
  begin_pass();
}

void CompactionSurvey::begin_pass() {
  keys_ = KeyScan(pass_, passes_);
  packs_left_ = shelf_->packs.size();
}

bool CompactionSurvey::is_surveyed(const OpenPack::Slice& slice) const {
  const RuleCopy::Named* const topic = rules_->find(slice.topic);
  return topic != nullptr &&
         (topic->is_compacted || topic->usage || (topic->has_erased_keys && rewrite_ == Rewrite::any_gone)) &&
         slice.last_offset >= rules_->first_offset(slice);
}

PackResult<std::vector<KeyScan::Event>> CompactionSurvey::events_of(const BuiltPack& pack, Finding& finding) {
  auto open = OpenPack::open(pack);
  if (!open) { return std::unexpected(std::move(open.error())); }
  auto slices = open->all_slices();
  if (!slices) { return std::unexpected(slices.error()); }
  result_.survey.rows += kRowsToOpen + slices->rows.size();
  std::erase_if(slices->rows, [this](const OpenPack::Slice& slice) { return !is_surveyed(slice); });
  std::vector<KeyScan::Event> met;
  if (!slices->rows.empty() && left_out_.contains(pack.row.number)) {
    result_.has_left_out = true;
    for (const OpenPack::Slice& slice : slices->rows) {
      keeps_held(values::whole_topic(slice.topic));
      usage_.leave_out(rules_->find(slice.topic)->topic);
    }
    return met;
  }
  if (auto needed = open->need(slices->rows); !needed) { return std::unexpected(std::move(needed.error())); }
  std::vector<Position> erased;
  for (const OpenPack::Slice& slice : slices->rows) {
    const auto events = open->events(slice);
    if (!events) { return std::unexpected(events.error()); }
    result_.survey.rows += events->size() / kEventsPerSurveyRow;
    meet(slice, *events, met, erased, finding);
  }
  if (!erased.empty()) { finding.overdue_ms = 0; }
  finding.replaced.add(wire::PositionSet(std::move(erased)));
  // A pack is sorted by partition, and tombstones concern the others too.
  std::ranges::sort(met, std::ranges::greater{}, &KeyScan::Event::position);
  return met;
}

/// Only the first pass counts sizes, and takes what is removed or erased. That replaces nothing.
void CompactionSurvey::meet(const OpenPack::Slice& slice, std::span<const OpenPack::Event> events,
                            std::vector<KeyScan::Event>& met, std::vector<Position>& erased, Finding& finding) {
  const Offset first = rules_->first_offset(slice);
  const KafkaConfigs& configs = terms_.configs->of(slice.topic);
  const RuleCopy::Named& topic = *rules_->find(slice.topic);
  for (const OpenPack::Event& event : events) {
    if (event.offset < first) { continue; }
    const std::uint64_t usage = UsageRecount::size_of(event, topic);
    if (pass_ == 0) { usage_.found(topic.topic, usage); }
    if (terms_.removed.contains(event.position) ||
        (!terms_.erased.empty() && terms_.erased.contains(deleted_key(topic.topic, event.key)))) {
      if (pass_ != 0) { continue; }
      erased.push_back(event.position);
      add_usage(finding.replaced_usage, topic.topic, usage);
    } else if (auto scanned =
                   !topic.is_compacted || is_young(event, configs) ? std::nullopt : keys_.meet(event, configs)) {
      scanned->partition_id = topic.topic;
      scanned->usage = usage;
      met.push_back(*scanned);
    }
  }
}

bool CompactionSurvey::has_passed(std::uint64_t age_ms, std::uint64_t since_ms) const {
  return since_ms <= now_ms_ && now_ms_ - since_ms >= age_in_log_time(age_ms, terms_.leaps);
}

bool CompactionSurvey::is_young(const OpenPack::Event& event, const KafkaConfigs& configs) {
  const std::uint64_t lag_ms = configs.min_lag_ms;
  if (has_passed(lag_ms, event.time_ms)) { return false; }
  if (wire::is_tombstone(event.content_type, event.body)) {
    cleanable_to_ = std::min(cleanable_to_, event.position.prev());
    keeps_held(values::whole_topic(event.topic));
  }
  const std::uint64_t latest_ms = std::max(lag_ms, configs.max_lag_ms);
  const bool is_guarded = event.time_ms + lag_ms <= now_ms_;
  lower_to(result_.due_ms, is_guarded ? now_ms_ + 1 + (lag_ms / kOverdueShare)
                                      : event.time_ms + std::min(lag_ms + (lag_ms / kOverdueShare), latest_ms));
  return true;
}

void CompactionSurvey::take(const std::vector<KeyScan::Event>& events, std::size_t pack, Finding& finding) {
  std::vector<Position> replaced;
  std::vector<Position> cleaned;
  for (const KeyScan::Event& event : events) {
    const KeyScan::Fate fate = keys_.take(event, pack);
    finding.weight += event.weight;
    // A pack that cannot be read now may have a value that only this one deletes.
    if (event.kind == KeyScan::Kind::own_tombstone && !left_out_.empty()) { continue; }
    finding.has_deleted = finding.has_deleted || fate.is_deleted;
    if (fate.is_urgent) { cleaning_ms_ = 0; }
    const bool is_pressed = !terms_.pressed.empty() && terms_.pressed.contains(event.topic());
    if (fate.replaced_ms) {
      replaced.push_back(event.position);
      finding.replaced_weight += event.weight;
      add_usage(finding.replaced_usage, event.partition_id, event.usage);
      lower_to(finding.overdue_ms, is_pressed ? 0 : *fate.replaced_ms + event.configs->max_lag_ms);
    } else if (fate.is_deleted) {
      cleaned.push_back(event.position);
      add_usage(finding.cleaned_usage, event.partition_id, event.usage);
      if (keeps_held(event.topic()) || is_pressed) { cleaning_ms_ = 0; }
    }
  }
  finding.replaced.add(wire::PositionSet(std::move(replaced)));
  finding.cleaned.add(wire::PositionSet(std::move(cleaned)));
}

/// Retention may remove whole entries, so the bound is the beginning of a pack and not an event.
bool CompactionSurvey::keeps_held(std::string_view topic) {
  const auto held = result_.cleared.find(topic);
  if (held == result_.cleared.end()) { return false; }
  held->second = std::min(held->second, shelf_->packs[packs_left_ - 1].row.after);
  return true;
}

// --- tombstones

void CompactionSurvey::end_pass() {
  std::map<std::size_t, std::vector<Position>> expired;  // by pack
  keys_.visit_tombstones([&](const KeyScan::Tombstone& tombstone) {
    if (tombstone.leaves_value) { cleanable_to_ = std::min(cleanable_to_, tombstone.event.position.prev()); }
    if (tombstone.deletes_value) { wait_for_readers(tombstone.event); }
    if (!tombstone.hides_value && expires(tombstone)) {
      expired[tombstone.pack].push_back(tombstone.event.position);
      add_usage(findings_[tombstone.pack].cleaned_usage, tombstone.event.partition_id, tombstone.event.usage);
    }
  });
  for (auto& [pack, positions] : expired) { findings_[pack].cleaned.add(wire::PositionSet(std::move(positions))); }
  limit_findings();
}

std::uint64_t CompactionSurvey::kept_ms(const KeyScan::Event& tombstone) const {
  return tombstone.configs->tombstones_ms.value_or(limits_.tombstones_ms);
}

void CompactionSurvey::wait_for_readers(const KeyScan::Event& tombstone) {
  const KafkaConfigs& configs = *tombstone.configs;
  const std::uint64_t wait_ms = kept_ms(tombstone);
  lower_to(cleaning_ms_,
           tombstone.time_ms + std::min(configs.min_lag_ms + (wait_ms / kOverdueShare), configs.max_lag_ms));
  const std::uint64_t step_ms = std::max<std::uint64_t>(wait_ms / kWaitsPerTopic, 1);
  const std::uint64_t until_ms = (now_ms_ + wait_ms + step_ms - 1) / step_ms * step_ms;
  Position& from =
      result_.waits.try_emplace({std::string(tombstone.topic()), until_ms}, tombstone.position).first->second;
  from = std::min(from, tombstone.position);
  lower_to(next_round_ms_, until_ms + (wait_ms / kOverdueShare));
}

bool CompactionSurvey::expires(const KeyScan::Tombstone& tombstone) {
  if (tombstone.pack >= findings_.size()) { return false; }
  const KeyScan::Event& event = tombstone.event;
  const std::string topic(event.topic());
  std::uint64_t until_ms = event.time_ms + event.configs->min_lag_ms + kept_ms(event);
  for (auto wait = result_.waits.lower_bound({topic, 0}); wait != result_.waits.end() && wait->first.first == topic;
       ++wait) {
    if (wait->second <= event.position) { until_ms = std::max(until_ms, wait->first.second); }
  }
  if (!has_passed(kept_ms(event), until_ms - kept_ms(event))) { until_ms = std::max(until_ms, now_ms_ + 1); }
  const std::uint64_t due_ms = until_ms + (kept_ms(event) / kOverdueShare);
  lower_to(cleaning_ms_, due_ms);
  auto& last_expired = findings_[tombstone.pack].last_expired;
  const std::string partition = event.partition();
  if (until_ms > now_ms_ || (last_expired.size() == wire::kLostTombstonesMax && !last_expired.contains(partition))) {
    lower_to(next_round_ms_, due_ms);
    return false;
  }
  Position& last = last_expired[partition];
  last = std::max(last, event.position);
  return true;
}

// --- the result

void CompactionSurvey::divide_keys() {
  passes_ *= 2;
  pass_ = 0;
  begin_pass();
  findings_.assign(findings_.size(), {});
  usage_ = {};
}

void CompactionSurvey::limit_findings() {
  std::size_t bytes = 0;
  for (std::size_t pack = 0; pack < findings_.size(); ++pack) {
    const Finding& finding = findings_[pack];
    bytes += (finding.replaced.words().size() + finding.cleaned.words().size()) * sizeof(wire::PositionSet::Word);
    bytes += finding.last_expired.size() * (kLastExpiredBytes + kTopicBytesMax);
    bytes += (finding.replaced_usage.size() + finding.cleaned_usage.size()) * kUsageRowBytes;
    if (bytes > kFindingBytesMax) { findings_.resize(pack + 1); }
  }
}

void CompactionSurvey::decide() {
  // Then nothing is left of deleted keys but their tombstones, and those go whose time is over.
  const bool cleans = !result_.has_left_out && (rewrite_ == Rewrite::any_gone || cleaning_ms_ <= now_ms_);
  std::vector<wire::PackEntry>& changes = result_.survey.changes;
  for (std::size_t place = 0; place < findings_.size(); ++place) {
    Finding& finding = findings_[place];
    const BuiltPack& pack = shelf_->packs[place];
    const bool is_worth_it = rewrite_ == Rewrite::any_gone || finding.overdue_ms <= now_ms_ ||
                             (kReplacedShare * finding.replaced_weight >= finding.weight &&
                              kLeastShareOfPack * finding.replaced_weight >= pack.facts.weight);
    const bool must_be_cleaned = cleans && (finding.has_deleted || !finding.cleaned.empty());
    if (!must_be_cleaned && (finding.replaced.empty() || !is_worth_it)) {
      lower_to(result_.due_ms, finding.overdue_ms);
      continue;
    }
    wire::Compaction compaction{.events = std::move(finding.replaced)};
    usage_.removed(finding.replaced_usage);
    if (cleans) {
      usage_.removed(finding.cleaned_usage);
      compaction.events.add(finding.cleaned);
      for (const auto& [topic, position] : finding.last_expired) { compaction.tombstones.push_back({topic, position}); }
      compaction.cleaned_to = std::min(cleanable_to_, pack.row.last_position);
    }
    changes.push_back({.action = wire::PackAction::merge,
                       .first = pack.row.first_index,
                       .last = pack.row.last_index,
                       .compaction = std::move(compaction)});
  }
  if (cleans && !changes.empty()) {
    changes.back().compaction.cleaned_to =
        std::min(cleanable_to_, shelf_->packs[findings_.size() - 1].row.last_position);
  }
  result_.is_complete = findings_.size() == shelf_->packs.size() || changes.empty();
  usage_.propose(*rules_, changes);
  if (!result_.has_left_out) { lower_to(result_.due_ms, cleans ? next_round_ms_ : cleaning_ms_); }
}

}  // namespace weir::broker

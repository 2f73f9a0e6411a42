#include "broker/core/state/tables/topics/defaults.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/tables/topics/settings_saving.hpp"
#include "values/checksum.hpp"

namespace weir::broker {
namespace {

/// Lower is more specific: from the left, a literal level comes before `*`, and that before `**`.
[[nodiscard]] std::pair<std::string, std::string_view> generality(const Defaults::Row& row) {
  std::string ranks;
  for (const std::string_view level : row.pattern.levels()) {
    const char of_wildcard = Pattern::is_rest(level) ? '2' : '1';
    ranks += Pattern::is_rest(level) || Pattern::is_any(level) ? of_wildcard : '0';
  }
  return {std::move(ranks), row.pattern.text()};
}

/// A bit in the saved size of a pattern.
constexpr unsigned kPatternHasQuota = 0x8000;

[[nodiscard]] std::optional<wire::Refused> check_defaults(const Pattern& pattern, const wire::TopicSettings& settings,
                                                          const wire::Quota& quota) {
  const std::size_t level = quota.tenant_level;
  if (level > pattern.levels().size() || (level > 0 && !Pattern::is_any(pattern.levels()[level - 1]))) {
    return wire::refusal(
        wire::RefusalKind::malformed,
        "the tenant must be a * level, and level " + std::to_string(level) + " of '" + pattern.text() + "' is none");
  }
  if (level > 0 && !quota.is_set()) {
    return wire::refusal(wire::RefusalKind::malformed, "a quota needs bytes or topics");
  }
  if (settings.expire_ms > 0U && settings.dedup_ms.kind == wire::Setting::Kind::forever) {
    return wire::refusal(wire::RefusalKind::conflict, "topics that expire lose their ids, so dedup cannot be forever");
  }
  return std::nullopt;
}

}  // namespace

const Defaults::Row* Defaults::find(std::string_view pattern) const {
  const auto row = std::ranges::find_if(*rows_, [pattern](const Row& each) { return each.pattern.text() == pattern; });
  return row == rows_->end() ? nullptr : &*row;
}

SettingLayers Defaults::layers(std::string_view topic, const wire::TopicSettings& own) const {
  SettingLayers found{own};
  for (const Row& row : *rows_) {
    if (!is_internal(topic) && row.pattern.matches(topic)) { found.push_back(row.settings); }
  }
  return found;
}

wire::TopicSettings Defaults::in_force(std::string_view topic, const wire::TopicSettings& own) const {
  return merged_settings(layers(topic, own));
}

wire::TopicSettings Defaults::effective(std::string_view topic, const wire::TopicSettings& own,
                                        const KafkaConfigs& configs) const {
  return effective_settings(layers(topic, own), configs);
}

wire::SenderSettings Defaults::in_force(std::string_view topic, wire::SenderSettings own) const {
  for (const Row& row : *rows_) {
    if (row.senders == wire::SenderSettings{} || !row.pattern.matches(topic)) { continue; }
    if (own.lines == wire::LineForm::events) { own.lines = row.senders.lines; }
    if (own.id_from.empty()) { own.id_from = row.senders.id_from; }
    if (own.keep.empty()) { own.keep = row.senders.keep; }
    own.flags |= row.senders.flags;
  }
  return own;
}

wire::Outcome Defaults::change(const wire::TopicChange& asked) {
  using Action = wire::TopicAction;
  auto pattern = Pattern::parse_stored(asked.topic);
  if (!pattern) { return wire::refusal(wire::RefusalKind::malformed, pattern.error().text, pattern.error().reason); }
  const Row* const known = find(asked.topic);
  if (known == nullptr && (asked.action == Action::remove || asked.action == Action::change)) {
    const char* const hint = asked.action == Action::remove ? "; topics are removed one by one, by name" : "";
    return wire::refusal(wire::RefusalKind::no_topic, "the pattern '" + asked.topic + "' has no defaults" + hint);
  }
  if (known == nullptr && rows_->size() == kDefaultsMax) {
    return wire::refusal(wire::RefusalKind::quota, std::to_string(kDefaultsMax) +
                                                       " patterns have defaults, and no more can; nothing was changed");
  }
  wire::TopicChanged changed{
      .what = known == nullptr ? wire::TopicWhat::created : wire::TopicWhat::changed,
      .settings = asked.applied_to(known == nullptr ? wire::TopicSettings{} : known->settings),
      .first_offset = {},
      .next_offset = {},
      .senders = asked.senders.applied_to(asked.action == Action::change ? known->senders : wire::SenderSettings{})};
  const wire::Quota quota = asked.quota.value_or(known == nullptr ? wire::Quota{} : known->quota);
  if (auto refused = check_defaults(*pattern, changed.settings, quota)) { return *std::move(refused); }
  if (asked.action == Action::remove) {
    changed.what = wire::TopicWhat::removed;
  } else if (known != nullptr && known->settings == changed.settings && known->senders == changed.senders &&
             known->quota == quota) {
    changed.what = wire::TopicWhat::unchanged;
    return changed;
  } else if (known != nullptr && asked.action == Action::create &&
             (!known->settings.are_like(changed.settings) || known->senders != changed.senders ||
              known->quota != quota)) {
    return wire::refusal(wire::RefusalKind::conflict, "the pattern '" + asked.topic + "' has other defaults");
  }
  std::vector<Row> rows = *rows_;
  std::erase_if(rows, [&asked](const Row& row) { return row.pattern.text() == asked.topic; });
  if (asked.action != Action::remove) {
    rows.push_back(
        {.pattern = *std::move(pattern), .settings = changed.settings, .senders = changed.senders, .quota = quota});
  }
  replace(std::move(rows));
  return changed;
}

void Defaults::replace(std::vector<Row> rows) {
  std::ranges::sort(rows, {}, generality);
  has_quotas_ = std::ranges::any_of(rows, &wire::Quota::is_set, &Row::quota);
  rows_ = std::make_shared<const std::vector<Row>>(std::move(rows));
  ImageWriter image;
  save(image);
  digest_ = rows_->empty() ? 0 : xxh3(image.content());
}

void Defaults::save(ImageWriter& image) const {
  image.number(static_cast<std::uint32_t>(rows_->size()));
  for (const Row& row : *rows_) {
    image.number(static_cast<std::uint16_t>(row.pattern.text().size() | (row.quota.is_set() ? kPatternHasQuota : 0)));
    image.text(row.pattern.text());
    save_settings(image, row.settings);
    save_settings(image, row.senders);
    if (!row.quota.is_set()) { continue; }
    image.number(row.quota.bytes);
    image.number(row.quota.topics);
    image.number(row.quota.tenant_level);
  }
}

bool Defaults::restore(ImageReader& image) {
  const std::uint32_t count = image.u32();
  if (count > kDefaultsMax) { return false; }
  std::vector<Row> rows;
  while (rows.size() < count) {
    const unsigned size = image.u16();
    auto pattern = Pattern::parse_stored(image.text(size & ~kPatternHasQuota));
    const auto settings = restore_topic_settings(image);
    auto senders = restore_sender_settings(image);
    wire::Quota quota;
    if ((size & kPatternHasQuota) != 0) {
      quota = {.bytes = image.u64(), .topics = image.u64(), .tenant_level = image.u8()};
    }
    if (!pattern || !settings || !senders || check_defaults(*pattern, *settings, quota)) { return false; }
    rows.push_back(
        {.pattern = *std::move(pattern), .settings = *settings, .senders = *std::move(senders), .quota = quota});
  }
  replace(std::move(rows));
  return true;
}

}  // namespace weir::broker

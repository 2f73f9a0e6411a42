#include "broker/core/state/tables/topics/defaults.hpp"

#include <algorithm>
#include <format>
#include <ranges>
#include <string>
#include <utility>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/tables/topics/settings_saving.hpp"
#include "values/checksum.hpp"
#include "values/partition_name.hpp"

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

[[nodiscard]] std::string shape_of(const Pattern& pattern) {
  std::string shape;
  for (const std::string_view level : pattern.levels()) {
    shape.append(Pattern::is_rest(level) || Pattern::is_any(level) ? level : "").append("/");
  }
  shape.pop_back();
  return shape;
}

/// The only pattern of this shape that can match the topic.
[[nodiscard]] std::string pattern_in_shape(std::string_view shape, std::string_view topic) {
  std::string pattern;
  for (std::size_t in_shape = 0; in_shape <= shape.size();) {
    const std::string_view wildcard = shape.substr(in_shape, shape.find('/', in_shape) - in_shape);
    const std::string_view level = topic.substr(0, topic.find('/'));
    pattern.append(in_shape == 0 ? "" : "/").append(wildcard.empty() ? level : wildcard);
    in_shape += wildcard.size() + 1;
    topic.remove_prefix(std::min(topic.size(), level.size() + 1));
  }
  return pattern;
}

/// A bit in the saved size of a pattern.
constexpr unsigned kPatternHasQuota = 0x8000;

/// Members compare digests of this.
void save_defaults(const Defaults::Row& row, ImageWriter& image) {
  image.number(static_cast<std::uint16_t>(row.pattern.text().size() | (row.quota.is_set() ? kPatternHasQuota : 0)));
  image.text(row.pattern.text());
  save_settings(image, row.settings);
  save_settings(image, row.senders);
  if (!row.quota.is_set()) { return; }
  image.number(row.quota.bytes);
  image.number(row.quota.topics);
  image.number(row.quota.tenant_level);
}

[[nodiscard]] ImageWriter saved_defaults(const Defaults::Row& row) {
  ImageWriter image;
  save_defaults(row, image);
  return image;
}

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

std::string pattern_of_tenant(std::string pattern, const wire::Quota& quota, std::string_view tenant) {
  std::size_t begin = 0;
  for (unsigned level = 1; level < quota.tenant_level; ++level) { begin = pattern.find('/', begin) + 1; }
  pattern.replace(begin, 1, tenant);
  return pattern;
}

std::string_view Defaults::Row::tenant_of(std::string_view topic) const {
  std::string_view rest = quota.tenant_level == 0 ? std::string_view() : values::whole_topic(topic);
  for (unsigned level = 1; level < quota.tenant_level; ++level) { rest.remove_prefix(rest.find('/') + 1); }
  return rest.substr(0, rest.find('/'));
}

std::vector<const Defaults::Row*> Defaults::all() const {
  std::map<std::pair<std::string, std::string_view>, const Row*> sorted;
  for (const Row& row : *rows_) { sorted.emplace(generality(row), &row); }
  for (const Plan& plan : plans_) { sorted.emplace(generality(*plan.row), plan.row.get()); }
  return sorted | std::views::values | std::ranges::to<std::vector>();
}

std::vector<const Defaults::Row*> Defaults::quotas_over(std::string_view topic) const {
  std::vector<const Row*> found;
  for (const std::string& shape : shapes_ | std::views::keys) {
    const Plan* const plan = plans_.find(pattern_in_shape(shape, values::whole_topic(topic)));
    if (plan != nullptr && plan->row->pattern.matches(topic)) { found.push_back(plan->row.get()); }
  }
  for (const Row& row : *rows_) {
    if (row.quota.is_set() && row.pattern.matches(topic)) { found.push_back(&row); }
  }
  return found;
}

const Defaults::Row* Defaults::own_quota(const Row& each, std::string_view tenant, wire::Level level) const {
  if (level < wire::Level::tenant_plans || each.quota.tenant_level == 0) { return nullptr; }
  const Row* const own = find(pattern_of_tenant(each.pattern.text(), each.quota, tenant));
  return own != nullptr && own->quota.is_set() ? own : nullptr;
}

const Defaults::Row* Defaults::find(std::string_view pattern) const {
  if (const Plan* const plan = plans_.find(pattern)) { return plan->row.get(); }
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

wire::Outcome Defaults::change(const wire::TopicChange& asked, wire::Level level) {
  using Action = wire::TopicAction;
  auto pattern = Pattern::parse_stored(asked.topic);
  if (!pattern) { return wire::refusal(wire::RefusalKind::malformed, pattern.error().text, pattern.error().reason); }
  const Row* const known = find(asked.topic);
  if (known == nullptr && (asked.action == Action::remove || asked.action == Action::change)) {
    const char* const hint = asked.action == Action::remove ? "; topics are removed one by one, by name" : "";
    return wire::refusal(wire::RefusalKind::no_topic, "the pattern '" + asked.topic + "' has no defaults" + hint);
  }
  wire::TopicChanged changed{
      .what = known == nullptr ? wire::TopicWhat::created : wire::TopicWhat::changed,
      .settings = asked.applied_to(known == nullptr ? wire::TopicSettings{} : known->settings),
      .first_offset = {},
      .next_offset = {},
      .senders = asked.senders.applied_to(asked.action == Action::change ? known->senders : wire::SenderSettings{})};
  const wire::Quota quota = asked.quota.value_or(known == nullptr ? wire::Quota{} : known->quota);
  Row row{.pattern = *std::move(pattern), .settings = changed.settings, .senders = changed.senders, .quota = quota};
  if (auto refused = asked.action == Action::remove ? std::nullopt : check_room(row, known, level)) {
    return *std::move(refused);
  }
  if (auto refused = check_defaults(row.pattern, changed.settings, quota)) { return *std::move(refused); }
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
  if (known != nullptr) { erase(Row(*known)); }
  if (asked.action != Action::remove) { add(std::move(row)); }
  update_digest();
  return changed;
}

std::optional<wire::Refused> Defaults::check_room(const Row& row, const Row* known, wire::Level level) const {
  const bool has_plans = level >= wire::Level::tenant_plans;
  if (known != nullptr && (!has_plans || known->is_plan() == row.is_plan())) { return std::nullopt; }
  if (has_plans && row.is_plan()) {
    if (plans_.size() < wire::kPlansMax) { return std::nullopt; }
    return wire::refusal(
        wire::RefusalKind::quota,
        std::format("{} patterns have only a quota, and no more can; nothing was changed", wire::kPlansMax));
  }
  if (rows_->size() + (has_plans ? 0 : plans_.size()) < wire::kDefaultsMax) { return std::nullopt; }
  return wire::refusal(
      wire::RefusalKind::quota,
      std::format("{} patterns have defaults, and no more can; nothing was changed", wire::kDefaultsMax));
}

void Defaults::add(Row row) {
  if (row.is_plan()) {
    ++shapes_[shape_of(row.pattern)];
    plan_totals_.add(saved_defaults(row).content());
    const Plan plan{.row = std::make_shared<const Row>(std::move(row))};
    plans_.put(plan.row->pattern.text(), plan);
    return;
  }
  std::vector<Row> rows = *rows_;
  const auto place = std::ranges::lower_bound(rows, generality(row), {}, generality);
  rows.insert(place, std::move(row));
  rows_ = std::make_shared<const std::vector<Row>>(std::move(rows));
}

void Defaults::erase(const Row& row) {
  if (row.is_plan()) {
    const auto shape = shapes_.find(shape_of(row.pattern));
    if (--shape->second == 0) { shapes_.erase(shape); }
    plan_totals_.take_out(saved_defaults(row).content());
    plans_.erase(row.pattern.text());
    return;
  }
  std::vector<Row> rows = *rows_;
  std::erase_if(rows, [&row](const Row& each) { return each.pattern.text() == row.pattern.text(); });
  rows_ = std::make_shared<const std::vector<Row>>(std::move(rows));
}

/// Every level has the same digest for as many patterns as every level allows. Beyond that, plans count by their
/// totals, so that a change does not visit them all.
void Defaults::update_digest() {
  has_quotas_ = !plans_.empty() || std::ranges::any_of(*rows_, &wire::Quota::is_set, &Row::quota);
  const std::size_t count = rows_->size() + plans_.size();
  ImageWriter image;
  image.number(static_cast<std::uint32_t>(count));
  if (count <= wire::kDefaultsMax) {
    for (const Row* const row : all()) { save_defaults(*row, image); }
  } else {
    for (const Row& row : *rows_) { save_defaults(row, image); }
    image.number(plan_totals_.digest());
  }
  digest_ = count == 0 ? 0 : xxh3(image.content());
}

void Defaults::Plan::save(ImageWriter& image) const {
  save_defaults(*row, image);
}

void Defaults::begin_saving(RowSaving& saving) const {
  ImageWriter image;
  image.number(static_cast<std::uint32_t>(rows_->size() + plans_.size()));
  for (const Row& row : *rows_) { save_defaults(row, image); }
  saving.add(image);
  saving.add_rows(plans_, plan_totals_.bytes());
}

bool Defaults::restore(ImageReader& image) {
  for (std::uint32_t left = image.u32(); left > 0; --left) {
    const unsigned size = image.u16();
    auto pattern = Pattern::parse_stored(image.text(size & ~kPatternHasQuota));
    const auto settings = restore_topic_settings(image);
    auto senders = restore_sender_settings(image);
    wire::Quota quota;
    if ((size & kPatternHasQuota) != 0) {
      quota = {.bytes = image.u64(), .topics = image.u64(), .tenant_level = image.u8()};
    }
    if (!pattern || !settings || !senders || check_defaults(*pattern, *settings, quota)) { return false; }
    Row row{.pattern = *std::move(pattern), .settings = *settings, .senders = *std::move(senders), .quota = quota};
    if (find(row.pattern.text()) != nullptr || check_room(row, nullptr, wire::Level::tenant_plans)) { return false; }
    add(std::move(row));
  }
  update_digest();
  return true;
}

}  // namespace weir::broker

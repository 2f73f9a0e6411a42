#include "broker/core/history/packer/usage_recount.hpp"

#include "values/header_size.hpp"

namespace weir::broker {

std::uint64_t UsageRecount::size_of(const storage::packs::Event& event, const RuleCopy::Named& topic) {
  if (!topic.usage || event.offset >= topic.usage->end) { return 0; }
  if (event.offset >= topic.usage->metadata_end) { return event.body.size(); }
  values::HeaderSize headers;
  std::string_view rest = event.headers;
  while (const auto header = storage::packs::take_header(rest)) { headers.add(header->first, header->second); }
  const MetadataSize size{
      .fields = event.source.size() + event.id.size() + event.key.size() + event.content_type.size(),
      .headers = headers.counted()};
  const bool is_whole = event.position > topic.usage->whole_after;
  return event.body.size() + size.counted(is_whole ? wire::Level::whole_usage : wire::Level::kept_usage);
}

void UsageRecount::found(TopicId topic, std::uint64_t bytes) {
  if (bytes != 0) { kept_[topic] += bytes; }
}

void UsageRecount::removed(const Bytes& bytes) {
  for (const auto& [topic, size] : bytes) { kept_[topic] -= size; }
}

void UsageRecount::propose(const PackRules& rules, std::vector<wire::PackEntry>& changes) const {
  for (const RuleCopy::Named& named : rules.all()) {
    if (!named.usage || left_out_.contains(named.topic)) { continue; }
    const auto kept = kept_.find(named.topic);
    const std::int64_t correction = static_cast<std::int64_t>(kept == kept_.end() ? 0 : kept->second) -
                                    static_cast<std::int64_t>(named.usage->bytes);
    if (correction == named.usage->correction) { continue; }
    if (changes.empty() || changes.back().action != wire::PackAction::recount ||
        changes.back().recounts.size() == wire::kRecountsMax) {
      changes.push_back({.action = wire::PackAction::recount, .last = rules.known_at()});
    }
    changes.back().recounts.push_back({.topic = static_cast<std::uint32_t>(named.topic.value),
                                       .from = named.rule.first_offset,
                                       .correction = correction});
  }
}

}  // namespace weir::broker

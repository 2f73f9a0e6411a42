#include "broker/http/api/uncounted_effects.hpp"

#include <array>
#include <string_view>
#include <tuple>
#include <utility>

#include "broker/http/text/json_text.hpp"

namespace weir::broker::http {

void UncountedEffects::add_change(const wire::TopicSettings& before, const wire::TopicSettings& after) {
  if (after.compact == true && before.compact != true) { effects_.insert(Effect::compaction); }
  const std::uint64_t expired_ms = before.expire_ms.value_or(0);
  if (after.expire_ms > 0U && (expired_ms == 0 || after.expire_ms < expired_ms)) { effects_.insert(Effect::expiry); }
  if (after.expire_ms != before.expire_ms || after.dedup_ms != before.dedup_ms) { add_future(after); }
}

void UncountedEffects::add_future(const wire::TopicSettings& after) {
  if (after.expire_ms > 0U && after.expire_ms < after.dedup_ms.value) { effects_.insert(Effect::expiry_ends_dedup); }
}

std::string UncountedEffects::json() const {
  constexpr auto kTexts = std::to_array<std::pair<std::string_view, std::string_view>>({
      {"compaction", "compaction deletes every event whose key has a later one"},
      {"expiry", "expire deletes a whole topic once it has been idle that long, which may be at once"},
      {"shorter-dedup", "ids may be forgotten earlier, and a late retry is then stored again"},
      {"expiry-ends-dedup", "expire is shorter than dedup, and a topic that expires loses its ids"},
      {"removal", "a removed topic loses its ids, claims, delayed events and Kafka's committed offsets"},
  });
  std::string json;
  JsonArray rows(json);
  const auto add = [&rows](std::string_view name, std::string_view detail) {
    JsonObject(rows.next()).text("effect", name).text("detail", detail).end();
  };
  for (const Effect effect : effects_) { std::apply(add, kTexts.at(std::to_underlying(effect))); }
  for (const auto& [name, detail] : of_configs_) { add(name, detail); }
  rows.end();
  return effects_.empty() && of_configs_.empty() ? "" : json;
}

}  // namespace weir::broker::http

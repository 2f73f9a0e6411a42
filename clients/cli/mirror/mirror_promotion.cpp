#include "clients/cli/mirror/mirror_promotion.hpp"

#include <algorithm>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "clients/cli/base/invocation.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cli/mirror/mirror_error.hpp"
#include "clients/cli/mirror/mirror_event.hpp"
#include "clients/cli/mirror/mirror_held.hpp"
#include "clients/cli/mirror/mirror_read.hpp"
#include "clients/cli/mirror/mirror_target.hpp"
#include "clients/cpp/json_slices.hpp"
#include "clients/cpp/pages.hpp"

namespace weir::cli {
namespace {

/// Overdue events are delivered as they are scheduled, so that happens in the order of their times. The held topic has
/// another order, and is read once for so many bytes of events.
constexpr std::size_t kPromotionPassBytes = std::size_t{256} << 20U;
/// With one more event of 1 MiB in base64, a batch is well within the limits of a request.
constexpr std::size_t kPromotionBatchBytes = std::size_t{4} << 20U;
constexpr std::size_t kPromotionBatchEvents = 4096;

class Promoter {
 public:
  Promoter(client::ClientOptions options, std::string_view name)
      : target_(std::move(options), name), held_(target_.topic()) {}

  /// Fails with "expectation-failed" if a checkpoint was stored that this process does not know of.
  [[nodiscard]] client::Result<void> run();
  [[nodiscard]] const Promotion& totals() const { return totals_; }

 private:
  using Events = std::map<HeldKey, std::string>;

  /// Publishes the latest event of each key again, if it was copied with a `ttl`.
  [[nodiscard]] client::Result<void> renew_keys(const std::string& pattern);
  [[nodiscard]] client::Result<void> renew(std::span<const std::string_view> events);
  /// Takes the first events out of `sizes`, and reads them.
  [[nodiscard]] client::Result<Events> read_first(HeldTopic::Sizes& sizes);
  [[nodiscard]] client::Result<void> release(const Events& events);
  [[nodiscard]] client::Result<std::uint64_t> store(std::span<const std::string_view> elements);

  MirrorTarget target_;
  HeldTopic held_;
  Promotion totals_;
  std::size_t window_ = kPromotionBatchEvents;  // doubles with a success, halves with a refusal
};

client::Result<void> Promoter::run() {
  totals_.refused = 0;
  if (auto fit = check_feature_level(target_.client()); !fit) { return fit; }
  if (auto loaded = target_.load(); !loaded) { return loaded; }
  if (!target_.checkpoint() || target_.checkpoint()->role == MirrorRole::plain) {
    return client::failure(client::errc::refused,
                           target_.topic() + " has no checkpoint of a standby; check --name and --to");
  }
  // From here on, no mirror changes what is held.
  if (const auto fenced = store({}); !fenced) { return std::unexpected(fenced.error()); }
  // Before any held event is delivered, which may be the next one of such a key.
  const std::vector<std::string> with_ttl = target_.checkpoint().value_or(MirrorCheckpoint{}).copies.with_ttl;
  for (const std::string& pattern : with_ttl) {
    if (auto renewed = renew_keys(pattern); !renewed) { return renewed; }
  }
  auto sizes = held_.load(target_.client());
  if (!sizes) { return std::unexpected(std::move(sizes.error())); }
  while (!sizes->empty()) {
    const auto events = read_first(*sizes);
    if (!events) { return std::unexpected(events.error()); }
    if (auto released = release(*events); !released) { return released; }
  }
  return {};
}

client::Result<void> Promoter::renew_keys(const std::string& pattern) {
  client::PageOptions options{.from = "state", .payload = client::Payload::exact};
  while (true) {
    const auto page = client::read(target_.client(), pattern, options);
    if (!page) {
      // That must not hold back the delayed events.
      say("the keys of " + escape(pattern) + " do not expire until this is run again: " + escape(page.error().text));
      ++totals_.refused;
      return {};
    }
    std::vector<std::string> events;
    for (const client::ReceivedEvent& copy : page->events) {
      if (auto event = with_ttl_renewed(copy)) { events.push_back(*std::move(event)); }
    }
    auto renewed = renew(std::vector<std::string_view>(events.begin(), events.end()));
    if (!renewed || page->is_last) { return renewed; }
    options.from = page->next;
  }
}

client::Result<void> Promoter::renew(std::span<const std::string_view> events) {
  for (std::size_t count = events.size(); !events.empty(); count = std::min(count, events.size())) {
    const auto stored = store(events.first(count));
    if (!stored && (is_transient(stored.error()) || has_problem(stored.error(), "expectation-failed"))) {
      return std::unexpected(stored.error());
    }
    if (!stored && count > 1) {
      count /= 2;
      continue;
    }
    if (stored) {
      totals_.renewed += count;
    } else if (!stored.error().is_topic_closed()) {  // where no key expires
      say("a key of " + escape(client::json_member(events.front(), "topic").value_or("")) +
          " does not expire: " + escape(stored.error().text));
      ++totals_.refused;
    }
    events = events.subspan(count);
    count *= 2;
  }
  return {};
}

client::Result<Promoter::Events> Promoter::read_first(HeldTopic::Sizes& sizes) {
  Events events;
  for (std::size_t bytes = 0; !sizes.empty() && bytes < kPromotionPassBytes; sizes.erase(sizes.begin())) {
    events.emplace_hint(events.end(), sizes.begin()->first, "");
    bytes += sizes.begin()->second;
  }
  const auto all = held_.read(target_.client(), [&events](const HeldKey& key, std::string event) {
    if (const auto wanted = events.find(key); wanted != events.end()) { wanted->second = std::move(event); }
  });
  if (!all) { return std::unexpected(all.error()); }
  std::erase_if(events, [](const auto& event) { return event.second.empty(); });
  return events;
}

client::Result<void> Promoter::release(const Events& events) {
  for (auto first = events.begin(); first != events.end();) {
    std::vector<std::string> changes;
    auto next = first;
    for (std::size_t bytes = 0; next != events.end() && changes.size() < window_ && bytes < kPromotionBatchBytes;
         ++next) {
      changes.push_back(next->second + ',' + held_.dropping(next->first, next->second.size()));
      bytes += changes.back().size();
    }
    const auto duplicates = store(std::vector<std::string_view>(changes.begin(), changes.end()));
    if (duplicates) {
      totals_.released += changes.size();
      totals_.duplicates += *duplicates;
      window_ = std::min(2 * window_, kPromotionBatchEvents);
      first = next;
      continue;
    }
    const client::Error& error = duplicates.error();
    if (is_transient(error) || has_problem(error, "expectation-failed")) { return std::unexpected(error); }
    window_ = std::max<std::size_t>(changes.size() / 2, 1);
    if (changes.size() > 1) { continue; }
    const bool is_id_taken = has_problem(error, "id-reuse") || has_problem(error, "id-claimed");
    if (!is_id_taken && !error.is_topic_closed() && !error.is_quota_exceeded()) { return std::unexpected(error); }
    // One id, topic or tenant must not hold back the other events.
    say("the event " + escape(client::json_member(first->second, "id").value_or("")) + " of " +
        escape(client::json_member(first->second, "topic").value_or("")) + " stays held: " + escape(error.text));
    ++totals_.refused;
    first = next;
  }
  return {};
}

client::Result<std::uint64_t> Promoter::store(std::span<const std::string_view> elements) {
  MirrorCheckpoint next = target_.checkpoint().value_or(MirrorCheckpoint{});
  next.role = MirrorRole::promoted;
  next.duplicates = 0;
  const auto stored = target_.store(elements, std::move(next));
  if (!stored) { return std::unexpected(stored.error()); }
  return stored->duplicates;
}

}  // namespace

client::Result<Promotion> promote_standby(client::ClientOptions target, std::string_view name) {
  Promoter promoter(std::move(target), name);
  auto ran = promoter.run();
  // Somebody has made progress: the mirror before it stops, another promotion, or this one with a lost response.
  while (!ran && has_problem(ran.error(), "expectation-failed")) { ran = promoter.run(); }
  if (!ran) { return from_cluster("target", std::move(ran.error())); }
  return promoter.totals();
}

}  // namespace weir::cli

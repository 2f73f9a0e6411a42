#include "clients/cli/topics/topic_pages.hpp"

#include <algorithm>
#include <utility>

#include "clients/cli/base/print_events.hpp"
#include "clients/cpp/text.hpp"

namespace weir::cli {
namespace {

std::string quota_limit_text(std::uint64_t limit, const char* none) {
  return limit == 0 ? none : std::to_string(limit);
}

std::string word_or_dash(const std::string& word) {
  return word.empty() ? "-" : escape(word);
}

std::string tenant_usage_json(const client::TenantUsage& used) {
  return R"({"tenant":)" + (used.tenant.empty() ? "null" : client::json_quoted(used.tenant)) + R"(,"bytes":)" +
         std::to_string(used.bytes) + R"(,"topics":)" + std::to_string(used.topics) + R"(,"quota":{"bytes":)" +
         quota_limit_text(used.quota.bytes, "null") + R"(,"topics":)" + quota_limit_text(used.quota.topics, "null") +
         "}}\n";
}

std::string delayed_event_text(const client::DelayedEvent& delayed, Format format) {
  const client::ReceivedEvent& event = delayed.event;
  if (format != Format::table) { return event_text(event, format); }
  return escape(delayed.due) + " " + word_or_dash(event.id.value_or("")) + " " + word_or_dash(event.key) + " " +
         (event.tombstone ? "(deleted)" : escape(event.data)) + "\n";
}

}  // namespace

ExitCode run_topic_rm_matching(const TopicOptions& options, const Invocation& invocation) {
  auto settings = client_options(invocation);
  if (!settings) { return report(settings.error()); }
  client::Client broker(*std::move(settings));
  constexpr std::chrono::seconds kProgressEvery{1};
  auto due = client::Clock::now() + kProgressEvery;
  std::uint64_t so_far = 0;
  const auto total = client::remove_topics(broker, options.topic, [&](std::uint64_t count) {
    so_far = count;
    if (client::Clock::now() < due) { return; }
    say(std::to_string(count) + " removed so far");
    due = client::Clock::now() + kProgressEvery;
  });
  if (!total) {
    if (so_far > 0) { say(std::to_string(so_far) + " removed so far; run the command again for the rest"); }
    return report(total.error());
  }
  const std::string number = std::to_string(*total);
  print_data(invocation.output() == Format::table ? number + (*total == 1 ? " topic" : " topics") + " removed\n"
                                                  : R"({"removed":)" + number + "}\n");
  return ExitCode::ok;
}

ExitCode run_topic_usage(const TopicOptions& options, const Invocation& invocation) {
  auto settings = client_options(invocation);
  if (!settings) { return report(settings.error()); }
  client::Client broker(*std::move(settings));
  using enum Table::Align;
  Table table({{"TENANT", left}, {"BYTES", right}, {"MAX-BYTES", right}, {"TOPICS", right}, {"MAX-TOPICS", right}});
  const bool is_table = invocation.output() == Format::table;
  client::UsageOptions wanted{.tenant = options.tenant};
  do {
    const auto page = client::quota_usage(broker, options.topic, wanted);
    if (!page) { return report(page.error()); }
    for (const client::TenantUsage& used : page->usage) {
      if (is_table) {
        table.add({word_or_dash(used.tenant), std::to_string(used.bytes), quota_limit_text(used.quota.bytes, "-"),
                   std::to_string(used.topics), quota_limit_text(used.quota.topics, "-")});
      } else {
        print_data(tenant_usage_json(used));
      }
    }
    wanted.from = page->next;
  } while (!wanted.from.empty());
  if (is_table) { print_data(table.text()); }
  return ExitCode::ok;
}

ExitCode run_topic_delayed(const TopicOptions& options, const Invocation& invocation) {
  auto settings = client_options(invocation);
  if (!settings) { return report(settings.error()); }
  client::Client broker(*std::move(settings));
  client::DelayedOptions wanted;
  for (std::uint64_t left = options.count == 0 ? UINT64_MAX : options.count; left > 0;) {
    wanted.limit = std::min(wanted.limit, left);
    const auto page = client::list_delayed(broker, options.topic, wanted);
    if (!page) { return report(page.error()); }
    for (const client::DelayedEvent& delayed : page->events) {
      print_raw(delayed_event_text(delayed, invocation.output()));
    }
    if (flush_data(ExitCode::ok) != ExitCode::ok) { return ExitCode::refused; }
    left = page->next.empty() ? 0 : left - page->events.size();
    wanted.after = page->next;
  }
  return ExitCode::ok;
}

}  // namespace weir::cli

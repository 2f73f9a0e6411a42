#include "clients/cli/base/print_events.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>

#include "values/quantity.hpp"

namespace weir::cli {

std::string event_text(const client::ReceivedEvent& event, Format format, Label label) {
  if (format == Format::table) { return event_line(event, label); }
  return (format == Format::raw ? event.data : fit_for_stdout(event.json)) + "\n";
}

client::Payload payload_for(Format format) {
  return format == Format::raw ? client::Payload::exact : client::Payload::shown;
}

void add_filter_options(CLI::App& verb, client::EventFilter& filter) {
  verb.add_option("--key", filter.keys, "Only events with this key; may be repeated")
      ->check(check_not_empty, "", "")
      ->allow_extra_args(false);
  const auto take_headers = [&filter](const std::vector<std::string>& terms) {
    for (const std::string& term : terms) {
      const std::size_t colon = term.find(':');
      if (colon == 0 || colon == std::string::npos) { throw CLI::ValidationError("--header", "must be NAME:VALUE"); }
      filter.headers.emplace_back(term.substr(0, colon), term.substr(colon + 1));
    }
  };
  verb.add_option_function<std::vector<std::string>>(
          "--header", take_headers,
          "NAME:VALUE: only events with this header; if repeated, with one of the values of each name")
      ->allow_extra_args(false);
}

PrintedPages print_pages(client::Client& broker, std::string_view pattern, client::PageOptions wanted, Format format) {
  wanted.payload = payload_for(format);
  // A cursor does not say that the read began with an offset, and so in one partition.
  if (!wanted.partition && values::parse_count(wanted.from, 0, UINT64_MAX)) { wanted.partition = 0; }
  for (std::uint64_t left = wanted.limit; left > 0;) {
    wanted.limit = std::min(client::PageOptions{}.limit, left);
    const auto page = client::read(broker, pattern, wanted);
    if (!page) { return {.code = report(page.error())}; }
    for (const client::ReceivedEvent& event : page->events) { print_raw(event_text(event, format)); }
    if (flush_data(ExitCode::ok) != ExitCode::ok) { return {.code = ExitCode::refused}; }
    if (page->is_last) { return {}; }
    left -= page->events.size();
    wanted.from = page->next;
  }
  return {.resume = "--from " + escape(wanted.from) +
                    (wanted.partition ? " --partition " + std::to_string(*wanted.partition) : "")};
}

}  // namespace weir::cli

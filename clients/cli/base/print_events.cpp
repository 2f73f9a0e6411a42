#include "clients/cli/base/print_events.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <iterator>

#include "clients/cli/base/header_option.hpp"
#include "clients/cpp/text.hpp"
#include "values/quantity.hpp"

namespace weir::cli {
namespace {

/// For a header of a publish that becomes a field of the event, so that a filter would find nothing. Else empty.
std::string_view filter_advice(std::string_view name) {
  if (name == "ce-source" || name == "weir-source") { return "use --source"; }
  if (name == "ce-partitionkey" || name == "weir-key") { return "use --key"; }
  if (name == "ce-id" || name == "weir-id" || name == "idempotency-key") { return "use 'weir id'"; }
  return name == "content-type" ? "no filter selects by type" : "";
}

}  // namespace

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
      const auto header = split_header(term);
      if (!header) { throw CLI::ValidationError("--header", "must be NAME:VALUE"); }
      if (const std::string_view advice = filter_advice(values::lower(header->first)); !advice.empty()) {
        throw CLI::ValidationError("--header", header->first + " is a field of the event: " + std::string(advice) +
                                                   "; Weir-H-" + header->first + " names a stored header");
      }
      filter.headers.emplace_back(stored_name(header->first), header->second);
    }
  };
  verb.add_option_function<std::vector<std::string>>(
          "--header", take_headers,
          "NAME:VALUE: only events with this header; if repeated, with one of the values of each name")
      ->allow_extra_args(false);
  verb.add_option("--source", filter.sources, "Only events from this source; may be repeated")
      ->check(check_not_empty, "", "")
      ->allow_extra_args(false);
  const auto take_keys = [&filter](const std::vector<std::string>& keys) {
    std::ranges::transform(keys, std::back_inserter(filter.keys), key_from_base64);
  };
  verb.add_option_function<std::vector<std::string>>("--key-base64", take_keys, "As --key, for one that is no text")
      ->check(check_not_empty, "", "")
      ->allow_extra_args(false);
}

std::string key_from_base64(const std::string& text) {
  auto key = client::base64_decode(text);
  if (!key) { throw CLI::ValidationError("the key must be base64, as `key_base64` of an event is"); }
  return *std::move(key);
}

void take_partition(std::string& text, std::optional<std::uint32_t>& partition) {
  const std::size_t colon = text.find(':');
  if (colon == std::string::npos || !values::parse_count(text.substr(colon + 1), 0, UINT64_MAX)) { return; }
  const auto number = values::parse_count(text.substr(0, colon), 0, UINT32_MAX);
  if (!number) { return; }
  if (partition && *partition != *number) { throw CLI::ValidationError(text + " is an offset of another partition"); }
  partition = static_cast<std::uint32_t>(*number);
  text.erase(0, colon + 1);
}

std::uint64_t take_offset(std::string text, std::optional<std::uint32_t>& partition, const std::string& option) {
  take_partition(text, partition);
  if (const std::string fault = read_whole_number(text); !fault.empty()) { throw CLI::ValidationError(option, fault); }
  return std::stoull(text);
}

PrintedPages print_pages(client::Client& broker, std::string_view pattern, client::PageOptions wanted, Format format) {
  wanted.payload = payload_for(format);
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

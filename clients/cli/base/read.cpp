#include "clients/cli/base/read.hpp"

#include <CLI/CLI.hpp>

#include "clients/cli/base/print_events.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cpp/event_json.hpp"
#include "clients/cpp/ids.hpp"
#include "clients/cpp/json_slices.hpp"
#include "clients/cpp/text.hpp"
#include "values/json_slices.hpp"
#include "values/quantity.hpp"

namespace weir::cli {
namespace {

using client::errc;
using client::HttpResponse;
using client::percent_encode;
using client::Result;
using client::Slash;

std::optional<std::uint64_t> offset_header(const HttpResponse& response, std::string_view name) {
  const auto offset = values::parse_count(response.header(name), 0, UINT64_MAX);
  return offset ? std::optional(*offset) : std::nullopt;
}

std::string event_target(const ReadOptions& options) {
  return client::events_target(options.topic) + "?limit=1&from=" + std::to_string(options.offset) +
         (options.partition ? "&partition=" + std::to_string(*options.partition) : "");
}

/// Reports that the offset has no event, after a read that got as far as `reached`. A read passes over an offset only
/// if it is a hole; after retention, it is refused. At the end or beyond it, the topic is asked.
ExitCode no_such_offset(const ReadOptions& options, const Invocation& invocation,
                        std::optional<std::uint64_t> reached) {
  const std::uint32_t partition = options.partition.value_or(0);
  const std::string text = options.topic + " has no event " + offset_text(options.partition, options.offset);
  if (reached > options.offset) { return refuse(text + "; 'weir event rm' or compaction has removed it"); }
  const auto answer = fetch(invocation, "/v1/topics/" + percent_encode(options.topic, Slash::keep), "application/json");
  const auto topic = answer ? client::decode_topic(answer->body) : std::unexpected(answer.error());
  if (!topic) { return refuse(text); }
  const bool is_listed = partition < topic->partitions.size();
  const std::uint64_t next = is_listed ? topic->partitions[partition].next_offset : topic->next_offset;
  return refuse(text + "; its next offset is " + std::to_string(next));
}

/// A broker refuses every other offset without its partition, but takes `from=0` for all of them.
ExitCode needs_partition(const ReadOptions& options) {
  return refuse(options.topic + " has several partitions, each with its own offsets; write PARTITION:OFFSET");
}

ExitCode report_read(const ReadOptions& options, const Invocation& invocation, const client::Error& error) {
  const bool is_past_end = error.problem && error.problem->name() == "offset-out-of-range";
  return is_past_end ? no_such_offset(options, invocation, std::nullopt) : report(error);
}

/// Prints the exact bytes. A broker without this event answers 204, 404 or with the next event that it has.
ExitCode get_raw(const ReadOptions& options, const Invocation& invocation) {
  const auto response = fetch(invocation, event_target(options), "application/octet-stream");
  if (!response) { return report_read(options, invocation, response.error()); }
  if (!options.partition && !response->header("Weir-Partition").empty()) { return needs_partition(options); }
  const auto offset = offset_header(*response, "Weir-Offset");
  const auto next = offset_header(*response, "Weir-Next");
  const bool is_other = offset ? offset != options.offset : next && next != options.offset + 1;
  if (response->status != 200 || is_other) { return no_such_offset(options, invocation, offset ? offset : next); }
  print_raw(response->body);
  return ExitCode::ok;
}

ExitCode run_get(const ReadOptions& options, const Invocation& invocation) {
  const auto format = invocation.output();
  if (format == Format::raw) { return get_raw(options, invocation); }
  const auto response = fetch(invocation, event_target(options), "application/x-ndjson");
  if (!response) { return report_read(options, invocation, response.error()); }
  const auto line = std::string_view(response->body).substr(0, response->body.find('\n'));
  if (line.empty()) { return no_such_offset(options, invocation, offset_header(*response, "Weir-Next")); }
  const auto event = client::decode_event(line);
  if (!event) { return report(event.error()); }
  if (!options.partition && event->has_partitions) { return needs_partition(options); }
  if (event->offset != options.offset) { return no_such_offset(options, invocation, event->offset); }
  print_data(format == Format::table ? event_line(*event) : event->json + "\n");
  return ExitCode::ok;
}

ExitCode run_get_page(const CLI::App& verb, const ReadOptions& options, const Invocation& invocation) {
  auto settings = client_options(invocation);
  if (!settings) { return report(settings.error()); }
  client::Client broker(std::move(*settings));
  client::PageOptions wanted{.from = verb.count("OFFSET") > 0 ? std::to_string(options.offset) : options.from,
                             .order = options.order == "desc" ? client::PageOrder::desc : client::PageOrder::asc,
                             .limit = options.count,
                             .filter = options.filter};
  wanted.partition = options.partition;
  const PrintedPages printed = print_pages(broker, options.topic, std::move(wanted), invocation.output());
  if (!printed.resume.empty()) { say("next page: " + printed.resume); }
  return printed.code;
}

void add_get(CLI::App& root, Invocation& invocation, ReadOptions& options) {
  auto* get = root.add_subcommand("get", "Print one event, or a page of them in either direction");
  get->add_option("TOPIC", options.topic, "A topic; for a page also a pattern")->required();
  get->add_option("OFFSET", options.offset_text, "Of the event, or where the page begins; also PARTITION:OFFSET");
  get->add_option("--partition", options.partition, "The partition of the offset, if the topic has several")
      ->transform(CLI::Validator(read_whole_number, ""));
  get->add_option("--order", options.order, "A page that begins with the oldest event (asc) or the newest (desc)")
      ->transform(CLI::IsMember({"asc", "desc"}, CLI::ignore_case));
  get->add_option("--count", options.count, "A page of up to so many events; default: 1")
      ->transform(CLI::Validator(read_whole_number, ""))
      ->check([](const std::string& text) { return std::string(text == "0" ? "must be at least 1" : ""); }, "", "");
  get->add_option("--from", options.from, "A page that begins at a time, after:CURSOR, or with desc before:CURSOR")
      ->check(check_not_empty, "", "")
      ->excludes("OFFSET");
  add_filter_options(*get, options.filter);
  add_shared_options(*get, invocation);
  get->footer(
      "A line is TOPIC OFFSET ID DATA; -o raw writes exactly the published bytes, and in a page a line break\n"
      "after each event. Standard error names the --from of the next page. A filter asks for a page.");
  get->callback([get, &options, &invocation] {
    const bool is_page =
        get->count("--order") + get->count("--count") + get->count("--from") > 0 || !options.filter.is_empty();
    if (get->count("OFFSET") > 0) { options.offset = take_offset(options.offset_text, options.partition); }
    if (!is_page && get->count("OFFSET") == 0) { throw CLI::RequiredError("OFFSET"); }
    invocation.exit_code = is_page ? run_get_page(*get, options, invocation) : run_get(options, invocation);
  });
}

std::string delayed_line(const ReadOptions& options, const client::IdView& id) {
  return escape(options.topic) + " - " + escape(id.state) + " " + escape(options.id) + " for " + escape(id.deliver_at) +
         "\n";
}

ExitCode run_cancel(const ReadOptions& options, const Invocation& invocation) {
  auto settings = client_options(invocation);
  if (!settings) { return report(settings.error()); }
  client::Client broker(std::move(*settings));
  const auto answer = client::cancel_event(broker, options.topic, options.id, options.source);
  if (!answer) { return report(answer.error()); }
  // A mistyped id must not look like a success: its event would still be delivered.
  if (answer->id.state != "cancelled") {
    return refuse(options.topic + " has no scheduled event with the id '" + options.id +
                  "'; it may be cancelled already");
  }
  if (invocation.output() == Format::table) {
    print_data(delayed_line(options, answer->id));
  } else {
    print_data(answer->json + (answer->json.ends_with('\n') ? "" : "\n"));
  }
  return ExitCode::ok;
}

ExitCode run_id(const ReadOptions& options, const Invocation& invocation) {
  if (options.cancels) { return run_cancel(options, invocation); }
  std::string target =
      "/v1/ids/" + percent_encode(options.topic, Slash::keep) + "?id=" + percent_encode(options.id, Slash::escape);
  if (!options.source.empty()) { target += "&source=" + percent_encode(options.source, Slash::escape); }
  const auto response = fetch(invocation, target, "application/json");
  if (!response) { return report(response.error()); }
  if (invocation.output() != Format::table) {
    print_data(response->body + (response->body.ends_with('\n') ? "" : "\n"));
    return ExitCode::ok;
  }
  const auto id = client::decode_id(response->body);
  if (!id) { return report(id.error()); }
  const auto name = escape(options.id);
  const auto time = escape(id->time);
  if (id->offset) {
    print_data(escape(options.topic) + " " + offset_text(named_partition(*id), *id->offset) + " stored " + name + " " +
               time + "\n");
  } else if (id->state == "scheduled") {
    print_data(delayed_line(options, *id));
  } else {
    std::string line = escape(options.topic) + " - claimed " + name + " " + time;
    if (!id->owner.empty()) { line += " by " + escape(id->owner); }
    if (!id->expires.empty()) { line += " until " + escape(id->expires); }
    print_data(line + "\n");
  }
  return ExitCode::ok;
}

ExitCode run_topic_ls(const Invocation& invocation) {
  const auto response = fetch(invocation, "/v1/topics", "application/json");
  if (!response) { return report(response.error()); }
  if (invocation.output() != Format::table) {
    print_json(response->body, "topics", invocation.output());
    return ExitCode::ok;
  }
  const auto topics = client::decode_topics(response->body);
  if (!topics) { return report(topics.error()); }
  print_data(topics_table(*topics));
  return ExitCode::ok;
}

}  // namespace

Result<HttpResponse> fetch(const Invocation& invocation, std::string_view target, std::string_view accept) {
  auto settings = client_options(invocation);
  if (!settings) { return std::unexpected(std::move(settings.error())); }
  client::Client broker(std::move(*settings));
  return broker.get(target, accept);
}

void print_json(std::string_view body, std::string_view name, Format format) {
  const auto array = format == Format::ndjson ? client::json_member(body, name) : std::nullopt;
  const auto items = array ? values::json_items(*array) : std::nullopt;
  if (!items) {
    print_data(std::string(body) + (body.ends_with('\n') ? "" : "\n"));
    return;
  }
  for (const auto item : *items) { print_data(std::string(item) + "\n"); }
}

void add_reading(CLI::App& root, const Parents& parents, Invocation& invocation, ReadOptions& options) {
  add_get(root, invocation, options);

  auto* id = root.add_subcommand("id", "Show where and when an id was stored (UTC), or cancel its delayed event");
  id->add_option("TOPIC", options.topic)->required();
  id->add_option("ID", options.id)->required();
  id->add_option("--source", options.source, "The CloudEvents source the id belongs to");
  id->add_flag("--cancel", options.cancels, "Cancel the delayed event with this id, which frees the id");
  add_shared_options(*id, invocation);
  id->callback([&] { invocation.exit_code = run_id(options, invocation); });

  auto* ls = parents.topic.add_subcommand("ls", "List the topics");
  add_shared_options(*ls, invocation);
  ls->callback([&] { invocation.exit_code = run_topic_ls(invocation); });
}

}  // namespace weir::cli

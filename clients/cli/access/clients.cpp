#include "clients/cli/access/clients.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "clients/cli/base/read.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/text.hpp"
#include "values/json_slices.hpp"
#include "values/principal.hpp"

namespace weir::cli {
namespace {

constexpr std::uint64_t kRowsPerPage = 1000;
constexpr std::size_t kTopicsInCell = 3;

/// What a list's pages have.
struct ListedRows {
  std::vector<std::string> rows;  ///< JSON objects
  std::uint64_t total = 0;
  std::vector<std::string> unreachable;
};

std::vector<std::string_view> items_in(std::string_view object, std::string_view name) {
  return values::json_items(client::json_member(object, name).value_or("")).value_or(std::vector<std::string_view>());
}

struct PagedList {
  std::string target;
  std::string_view member;          ///< that has the rows
  std::string_view next_parameter;  ///< that takes a page's `next`
  std::uint64_t count = 0;          ///< 0: all
};

client::Result<ListedRows> read_pages(const Invocation& invocation, const PagedList& list) {
  auto settings = client_options(invocation);
  if (!settings) { return std::unexpected(settings.error()); }
  client::Client broker(*std::move(settings));
  ListedRows listed;
  const std::uint64_t count = list.count == 0 ? UINT64_MAX : list.count;
  std::string next;
  do {
    std::string target = list.target;
    client::add_parameter(target, "limit", std::to_string(std::min(kRowsPerPage, count - listed.rows.size())));
    client::add_parameter(target, list.next_parameter, next);
    const auto response = broker.get(target, "application/json");
    if (!response) { return std::unexpected(response.error()); }
    const std::string_view page = response->body;
    for (const std::string_view row : items_in(page, list.member)) { listed.rows.emplace_back(row); }
    for (const std::string_view name : items_in(page, "unreachable")) {
      const std::string node = client::json_string(name).value_or("");
      if (std::ranges::count(listed.unreachable, node) == 0) { listed.unreachable.push_back(node); }
    }
    listed.total = client::json_u64(client::json_object(page).value_or(boost::json::object()), "total").value_or(0);
    next = client::json_string(client::json_member(page, "next").value_or("")).value_or("");
  } while (!next.empty() && listed.rows.size() < count);
  return listed;
}

void print_rows(const ListedRows& listed, std::string_view member, Format format) {
  std::string rows;
  for (const std::string& row : listed.rows) { rows.append(rows.empty() ? "" : ",").append(row); }
  print_json("{\"" + std::string(member) + "\":[" + rows + "]}", member, format);
}

std::string topics_cell(std::string_view row) {
  std::vector<std::string> topics;
  for (const std::string_view subscription : items_in(row, "subscriptions")) {
    for (const std::string_view each : items_in(subscription, "topics")) {
      std::string topic = escape(client::json_string(each).value_or(""));
      if (std::ranges::count(topics, topic) == 0) { topics.push_back(std::move(topic)); }
    }
  }
  if (topics.size() > kTopicsInCell) {
    topics.resize(kTopicsInCell);
    topics.emplace_back("...");
  }
  return topics.empty() ? "-" : CLI::detail::join(topics, " ");
}

std::string connections_table(const std::vector<std::string>& rows) {
  using enum Table::Align;
  Table table({{"ID", left},
               {"PROTOCOL", left},
               {"ADDRESS", left},
               {"PRINCIPAL", left},
               {"SINCE", left},
               {"EVENTS-IN", right},
               {"EVENTS-OUT", right},
               {"IN", right},
               {"OUT", right},
               {"BEHIND", right},
               {"READS", left}});
  for (const std::string& json : rows) {
    const auto row = client::json_object(json).value_or(boost::json::object());
    const auto text = [&row](std::string_view name) { return escape(client::json_text(row, name).value_or("-")); };
    const auto number = [&row](std::string_view name) { return client::json_u64(row, name).value_or(0); };
    table.add({text("id"), text("protocol"), text("address"), text("principal"), text("since"),
               std::to_string(number("events_in")), std::to_string(number("events_out")),
               bytes_text(number("bytes_in")), bytes_text(number("bytes_out")), std::to_string(number("behind")),
               topics_cell(json)});
  }
  return table.text();
}

ExitCode run_connection_ls(const ClientListOptions& options, const Invocation& invocation) {
  PagedList list{
      .target = "/v1/connections?all=true", .member = "connections", .next_parameter = "after", .count = options.count};
  client::add_parameter(list.target, "principal", options.principal);
  client::add_parameter(list.target, "topic", options.topic);
  client::add_parameter(list.target, "sort", options.sort);
  const auto listed = read_pages(invocation, list);
  if (!listed) { return report(listed.error()); }
  invocation.output() == Format::table ? print_data(connections_table(listed->rows))
                                       : print_rows(*listed, list.member, invocation.output());
  if (options.count != 0 && listed->total > listed->rows.size()) {
    say("these are " + std::to_string(listed->rows.size()) + " of " + std::to_string(listed->total) +
        "; --count 0 lists all");
  }
  if (listed->rows.empty() && !options.principal.empty() && !values::is_ambiguous_subject(options.principal)) {
    say("--principal " + shell_word(options.principal) + " means a token; the user of this name is " +
        shell_word(values::user_name(options.principal)));
  }
  if (listed->unreachable.empty()) { return ExitCode::ok; }
  return refuse("the connections of " + escape(CLI::detail::join(listed->unreachable, ", ")) +
                " are missing: no response");
}

std::string revocations_table(const std::vector<std::string>& rows) {
  using enum Table::Align;
  Table table({{"SUBJECT", left}, {"ISSUED-BEFORE", left}, {"UNTIL", left}, {"BANNED-UNTIL", left}});
  for (const std::string& json : rows) {
    const auto row = client::json_object(json).value_or(boost::json::object());
    const auto text = [&row](std::string_view name) { return escape(client::json_text(row, name).value_or("-")); };
    table.add({text("subject"), text("issued_before"), text("until"), text("banned_until")});
  }
  return table.text();
}

ExitCode run_revocation_ls(const Invocation& invocation) {
  const auto listed =
      read_pages(invocation, {.target = "/v1/revocations", .member = "revocations", .next_parameter = "from"});
  if (!listed) { return report(listed.error()); }
  invocation.output() == Format::table ? print_data(revocations_table(listed->rows))
                                       : print_rows(*listed, "revocations", invocation.output());
  return ExitCode::ok;
}

client::Result<client::HttpResponse> ask_for_change(const Invocation& invocation, const client::HttpRequest& request) {
  auto settings = client_options(invocation);
  if (!settings) { return std::unexpected(settings.error()); }
  return client::Client(*std::move(settings)).ask_leader(request);
}

/// For a response without a body. `done`: the report for people.
ExitCode report_removal(const Invocation& invocation, const client::Result<client::HttpResponse>& response,
                        const std::string& done) {
  if (!response) { return report(response.error()); }
  print_data(invocation.output() == Format::table ? escape(done) + '\n' : "{}\n");
  return ExitCode::ok;
}

std::string revocation_target(const std::string& subject) {
  std::string target = "/v1/revocations";
  client::add_parameter(target, "subject", subject);
  return target;
}

ExitCode run_revocation_add(const ClientListOptions& options, const Invocation& invocation) {
  const std::string body =
      R"({"for":)" + client::json_quoted(options.duration) + R"(,"ban":)" + (options.bans ? "true}" : "false}");
  const auto response = ask_for_change(invocation, {.method = "PUT",
                                                    .target = revocation_target(options.subject),
                                                    .headers = {{"Content-Type", "application/json"}},
                                                    .body = body});
  if (!response) { return report(response.error()); }
  print_data(invocation.output() == Format::table ? revocations_table({response->body}) : response->body);
  if (const auto warning = client::json_string(client::json_member(response->body, "warning").value_or(""))) {
    say("weir: " + escape(*warning));
  }
  return ExitCode::ok;
}

ExitCode run_revocation_rm(const ClientListOptions& options, const Invocation& invocation) {
  const auto response =
      ask_for_change(invocation, {.method = "DELETE", .target = revocation_target(options.subject), .headers = {}});
  return report_removal(invocation, response, options.subject + " is no longer revoked");
}

}  // namespace

void add_connections(CLI::App& parent, Invocation& invocation, ClientListOptions& options) {
  auto* ls = parent.add_subcommand("ls", "List the clients of all members, with their traffic and their lag");
  ls->add_option("--principal", options.principal, "Only those of this token, or of a user: jwt:ann")
      ->check(check_not_empty, "", "");
  ls->add_option("--topic", options.topic, "Only those that would get this topic's events")
      ->check(check_not_empty, "", "");
  ls->add_option("--sort", options.sort, "The highest first")
      ->check(CLI::IsMember({"id", "events", "events_in", "events_out", "bytes", "bytes_in", "bytes_out", "behind"}));
  ls->add_option("--count", options.count, "How many to list; 0 lists all. Default: 100")
      ->transform(CLI::Validator(read_whole_number, ""));
  add_shared_options(*ls, invocation);
  ls->callback([&] { invocation.exit_code = run_connection_ls(options, invocation); });

  auto* close = parent.add_subcommand("close", "Close a connection; its client may connect again");
  close->add_option("ID", options.id, "As 'weir connection ls' lists it")->required()->check(check_not_empty, "", "");
  add_shared_options(*close, invocation);
  close->callback([&] {
    const std::string target = "/v1/connections/" + client::percent_encode(options.id, client::Slash::escape);
    const auto response = ask_for_change(invocation, {.method = "DELETE", .target = target, .headers = {}});
    invocation.exit_code = report_removal(invocation, response, options.id + " closed");
  });
}

void add_revocations(CLI::App& parent, Invocation& invocation, ClientListOptions& options) {
  auto* add = parent.add_subcommand("add", "Sign a user out everywhere: refuse the JWTs that were issued until now");
  auto* ls = parent.add_subcommand("ls", "List the users who are signed out or banned");
  auto* rm = parent.add_subcommand("rm", "Lift a revocation");
  for (CLI::App* verb : {add, rm}) {
    verb->add_option("SUBJECT", options.subject, "The user, as lists and events show it (jwt:ann), or the claim sub")
        ->required()
        ->check(check_not_empty, "", "");
  }
  add->add_option("--for", options.duration, "For how long, at least the life of a token: 24h")->required();
  add->add_flag("--ban", options.bans, "Refuse new tokens too");
  for (CLI::App* verb : {add, ls, rm}) { add_shared_options(*verb, invocation); }
  add->callback([&] { invocation.exit_code = run_revocation_add(options, invocation); });
  ls->callback([&] { invocation.exit_code = run_revocation_ls(invocation); });
  rm->callback([&] { invocation.exit_code = run_revocation_rm(options, invocation); });
}

}  // namespace weir::cli

#include "clients/cli/groups/transaction.hpp"

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <string_view>
#include <utility>
#include <vector>

#include "clients/cli/base/read.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/text.hpp"
#include "values/json_slices.hpp"
#include "values/quantity.hpp"

namespace weir::cli {
namespace {

std::string transaction_target(const TransactionOptions& options) {
  std::string target = "/v1/transaction";
  client::add_parameter(target, "id", options.id);
  if (options.number != 0) { client::add_parameter(target, "number", std::to_string(options.number)); }
  return target;
}

/// The items of an array in a response about transactions.
client::Result<std::vector<std::string_view>> transaction_items(std::string_view body, std::string_view name) {
  auto items = values::json_items(client::json_member(body, name).value_or(""));
  if (!items) { return client::failure(client::errc::bad_answer, "the response has no list of " + std::string(name)); }
  return *std::move(items);
}

/// `rows`: a JSON object for each transaction.
std::string transactions_table(const std::vector<std::string>& rows) {
  using enum Table::Align;
  Table table({{"ID", left},
               {"STATE", left},
               {"NUMBER", right},
               {"AGE", right},
               {"TIMEOUT", right},
               {"RECORDS", right},
               {"STAGED", right},
               {"PRODUCER", right},
               {"EPOCH", right}});
  for (const std::string& json : rows) {
    const auto row = client::json_object(json).value_or(boost::json::object());
    const auto cell = [&row](std::string_view name, const auto& show) {
      const auto value = client::json_u64(row, name);
      return value ? show(*value) : std::string("-");
    };
    const auto decimal = [](std::uint64_t value) { return std::to_string(value); };
    const std::string bytes = client::base64_decode(client::text_or(row, "id_base64")).value_or("");
    table.add({escape(client::json_text(row, "id").value_or(bytes)), escape(client::text_or(row, "state")),
               escape(client::json_text(row, "number").value_or("-")), cell("age_ms", values::show_rough_age),
               cell("timeout_ms", values::show_age), cell("records", decimal), cell("bytes", bytes_text),
               cell("producer_id", decimal), cell("epoch", decimal)});
  }
  return table.text();
}

client::Result<std::string> transaction_details(const std::string& body) {
  const auto partitions = transaction_items(body, "partitions");
  if (!partitions) { return std::unexpected(partitions.error()); }
  const auto groups = transaction_items(body, "groups");
  if (!groups) { return std::unexpected(groups.error()); }
  Table table({{"TOPIC", Table::Align::left}, {"PARTITION", Table::Align::right}});
  for (const std::string_view item : *partitions) {
    const auto row = client::json_object(item).value_or(boost::json::object());
    table.add({escape(client::text_or(row, "topic")), std::to_string(client::json_partition(row))});
  }
  std::string text = transactions_table({body}) + (partitions->empty() ? "" : table.text());
  for (const std::string_view group : *groups) {
    text += "has offsets of the group " + escape(client::json_string(group).value_or("")) + "\n";
  }
  return text;
}

ExitCode run_txn_ls(const Invocation& invocation) {
  auto settings = client_options(invocation);
  if (!settings) { return report(settings.error()); }
  client::Client broker(*std::move(settings));
  std::vector<std::string> rows;
  std::string from;
  do {
    std::string target = "/v1/transactions";
    client::add_parameter(target, "from", from);
    const auto response = broker.get(target, "application/json");
    if (!response) { return report(response.error()); }
    const auto items = transaction_items(response->body, "transactions");
    if (!items) { return report(items.error()); }
    for (const std::string_view item : *items) { rows.emplace_back(item); }
    from = client::json_string(client::json_member(response->body, "next").value_or("")).value_or("");
  } while (!from.empty());
  if (invocation.output() == Format::table) {
    print_data(transactions_table(rows));
    return ExitCode::ok;
  }
  std::string list;
  for (const std::string& row : rows) { list.append(list.empty() ? "" : ",").append(row); }
  print_json(R"({"transactions":[)" + list + "]}", "transactions", invocation.output());
  return ExitCode::ok;
}

ExitCode run_txn_show(const TransactionOptions& options, const Invocation& invocation) {
  const auto response = fetch(invocation, transaction_target(options), "application/json");
  if (!response) { return report(response.error()); }
  const auto details = transaction_details(response->body);
  if (!details) { return report(details.error()); }
  print_data(invocation.output() == Format::table ? *details : response->body);
  return ExitCode::ok;
}

ExitCode run_txn_abort(const TransactionOptions& options, const Invocation& invocation) {
  auto settings = client_options(invocation);
  if (!settings) { return report(settings.error()); }
  client::Client broker(*std::move(settings));
  const auto response = broker.ask_leader({.method = "DELETE", .target = transaction_target(options), .headers = {}});
  if (!response) { return report(response.error()); }
  print_data(invocation.output() == Format::table ? escape(options.id) + " aborted; its producer is fenced\n"
                                                  : response->body);
  return ExitCode::ok;
}

}  // namespace

void add_transactions(CLI::App& parent, Invocation& invocation, TransactionOptions& options) {
  auto* ls = parent.add_subcommand("ls", "List the transactions that are open or being published");
  add_shared_options(*ls, invocation);
  ls->callback([&] { invocation.exit_code = run_txn_ls(invocation); });

  auto* show = parent.add_subcommand("show", "Show the latest transaction of a transactional id");
  auto* cancel = parent.add_subcommand("abort", "Abort an open transaction, and fence its producer");
  for (CLI::App* verb : {show, cancel}) {
    verb->add_option("ID", options.id, "The producer's transactional.id")->required()->check(check_not_empty, "", "");
    add_shared_options(*verb, invocation);
  }
  show->callback([&] { invocation.exit_code = run_txn_show(options, invocation); });
  cancel->add_option("--number", options.number, "Only the transaction with this number, as 'weir txn ls' lists it")
      ->transform(CLI::Validator(read_whole_number, ""));
  cancel->footer("A transaction that is being published is committed, and cannot be aborted.");
  cancel->callback([&] { invocation.exit_code = run_txn_abort(options, invocation); });
}

}  // namespace weir::cli

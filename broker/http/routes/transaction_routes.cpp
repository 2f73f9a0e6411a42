// Lists, shows and aborts the transactions of Kafka's clients (docs/api/cluster.md#kafka-transactions).
#include <utility>
#include <variant>

#include "broker/core/features/kafka/kafka.hpp"
#include "broker/core/ports/transaction_info.hpp"
#include "broker/http/api/answers.hpp"
#include "broker/http/api/publish_request.hpp"
#include "broker/http/api/record_fields.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/http/routes/consistency.hpp"
#include "broker/http/routes/operations.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "broker/runtime/time_text.hpp"
#include "broker/service/access/authorize.hpp"
#include "values/base64.hpp"
#include "values/partition_name.hpp"
#include "values/quantity.hpp"

namespace weir::broker::http {

namespace {

/// The default too. A page then has less than 2 MiB, whatever its ids are.
constexpr std::uint64_t kTransactionRowsMax = 1000;

constexpr auto kTransactionsLimit = in::page_size(kTransactionRowsMax).otherwise(kTransactionRowsMax);
constexpr auto kTransactionsFrom = in::page_start("from", "YmlsbGluZy0x");
constexpr auto kTransactionalId =
    in::text("id", "billing-1", "The producer's `transactional.id`. The token needs `txn:` for it.")
        .with(kSpaced)
        .required();
constexpr auto kTransactionNumber =
    in::text("number", "0", "Only the transaction with this number. Without it, or with 0, whichever is open.");

std::string_view transaction_state_name(TransactionState state) {
  switch (state) {
    case TransactionState::open:
      return "open";
    case TransactionState::publishing:
      return "publishing";
    case TransactionState::committed:
      return "committed";
    case TransactionState::aborted:
    case TransactionState::refused:
      return "aborted";
    case TransactionState::empty:
      break;
  }
  return "empty";
}

void append_transaction(JsonObject& object, const TransactionInfo& info) {
  append_bytes(object, "id", info.id);
  object.text("state", transaction_state_name(info.state));
  object.number("producer_id", info.producer_id).number("epoch", info.epoch).number("timeout_ms", info.timeout_ms);
  if (info.state != TransactionState::open && info.state != TransactionState::publishing) { return; }
  // A string, because it can exceed 2^53.
  object.text("number", std::to_string(info.number));
  object.text("begun", format_time(info.begun_ms)).number("age_ms", info.age_ms);
  object.number("records", info.records).number("bytes", info.bytes);
}

std::string transaction_json(const TransactionInfo& info) {
  std::string json;
  JsonObject object(json);
  append_transaction(object, info);
  JsonArray partitions = object.array("partitions");
  for (const std::string& name : info.partitions) {
    const values::PartitionName partition = values::split_partition(name);
    JsonObject(partitions.next()).text("topic", partition.topic).number("partition", partition.number).end();
  }
  partitions.end();
  object.texts("groups", info.groups).end();
  return json + '\n';
}

std::string transactions_json(const TransactionPage& page) {
  std::string json;
  JsonObject object(json);
  JsonArray rows = object.array("transactions");
  for (const TransactionInfo& info : page.transactions) {
    JsonObject row(rows.next());
    append_transaction(row, info);
    row.end();
  }
  rows.end();
  std::string next;
  values::append_base64(next, page.next);
  if (!next.empty()) { object.text("next", next); }
  object.end();
  return json + '\n';
}

std::expected<TransactionQuery, Failure> parse_transactions(const Request& request) {
  auto from = values::decode_base64(request.inputs[kTransactionsFrom].value_or(""));
  if (!from) { return invalid_value("from", "the 'next' of this route's last response"); }
  return TransactionQuery{
      .from = *std::move(from), .only_active = true, .count_max = request.inputs[kTransactionsLimit]};
}

/// The id is not in the path, where clients would resolve ids such as `..`.
std::expected<std::string, Failure> authorized_transactional_id(const Request& request) {
  const std::string_view id = request.inputs[kTransactionalId];
  if (id.empty() || id.size() > wire::kKafkaNameBytesMax || id.contains('\0')) {
    return invalid_value("id", "a transactional id: 1 to 255 bytes, none of them zero");
  }
  const Decision allowed = authorize(request.caller, wire::Verb::transaction, id);
  if (!allowed) { return std::unexpected(allowed.error()); }
  return std::string(id);
}

struct TransactionAbort {
  wire::KafkaChange change;
  std::uint32_t timeout_ms = 0;
};

std::expected<TransactionAbort, Failure> parse_transaction_abort(const Request& request, const NetThread& thread) {
  const auto id = authorized_transactional_id(request);
  if (!id) { return std::unexpected(id.error()); }
  const auto number = values::parse_count(request.inputs[kTransactionNumber].value_or("0"), 0, kNumberLimit - 1);
  if (!number) { return invalid_value("number", "the 'number' of a transaction"); }
  return TransactionAbort{
      .change = {.action = wire::KafkaAction::cancel_transaction, .transactor = {.id = *id, .observed = *number}},
      .timeout_ms = timeout_ms_of(request, thread)};
}

/// Reads on to the first row beyond the page, so that `next` too is an id that the caller may see.
boost::asio::awaitable<TransactionPage> visible_transactions(std::shared_ptr<NetThread> thread, Caller caller,
                                                             TransactionQuery query) {
  const std::size_t count_max = std::exchange(query.count_max, kTransactionRowsMax);
  TransactionPage visible;
  do {
    TransactionPage page = co_await thread->gateway().call(&Kafka::transactions, query);
    for (TransactionInfo& info : page.transactions) {
      if (!allows(caller, wire::Verb::transaction, info.id)) { continue; }
      if (visible.transactions.size() == count_max) {
        visible.next = info.id;
        co_return visible;
      }
      visible.transactions.push_back(std::move(info));
    }
    query.from = std::move(page.next);
  } while (!query.from.empty());
  co_return visible;
}

Answer transactions_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  const auto& thread = connection->thread_ptr();
  const auto query = parse_transactions(*request);
  if (!query) { co_return to_response(query.error()); }
  const auto passed = co_await confirm_read(connection, request);
  if (!passed) { co_return to_response(passed.error()); }
  const TransactionPage page = co_await visible_transactions(thread, request->caller, *query);
  co_return json_response(transactions_json(page));
}

Answer transaction_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  const auto& thread = connection->thread_ptr();
  const auto id = authorized_transactional_id(*request);
  if (!id) { co_return to_response(id.error()); }
  const auto passed = co_await confirm_read(connection, request);
  if (!passed) { co_return to_response(passed.error()); }
  const auto info = co_await thread->gateway().call(&Kafka::transaction, *id);
  if (!info) { co_return to_response(not_found("there is no transactional id '" + *id + "'")); }
  co_return json_response(transaction_json(*info));
}

Answer transaction_abort_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  const auto asked = parse_transaction_abort(*request, connection->thread());
  if (!asked) { co_return to_response(asked.error()); }
  const Written written = co_await write_for(*connection, asked->change, asked->timeout_ms);
  if (!written) { co_return to_response(written.error()); }
  if (const auto* refused = std::get_if<wire::Refused>(&*written)) {
    co_return to_response(failure_of(*refused, Retry::unsafe));
  }
  const auto status = co_await connection->thread().status();
  Response response = json_response({});
  add_write_headers(response, *status);
  JsonObject object(response.body);
  append_bytes(object, "id", asked->change.transactor.id);
  object.text("state", "aborted").end();
  response.body += '\n';
  co_return response;
}

}  // namespace

constexpr Operation kTransactionsOperation{
    .handle = transactions_route,
    .inputs = {kTransactionsFrom, kTransactionsLimit, in::kConsistency, in::kTimeout},
    .description = R"json({
  "summary": "List Kafka transactions that are open or being published",
  "responses": {"200": {"description": "A page of those for which the token has `txn:`, by id.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/TransactionPage"}}}}}
})json",
};

constexpr Operation kTransactionOperation{
    .handle = transaction_route,
    .inputs = {kTransactionalId, in::kConsistency, in::kTimeout},
    .description = R"json({
  "summary": "Show the latest transaction of a transactional id",
  "responses": {"200": {"description": "The transaction.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Transaction"}}}}},
  "problems": [404]
})json",
};

constexpr Operation kTransactionAbortOperation{
    .handle = transaction_abort_route,
    .inputs = {kTransactionalId, kTransactionNumber, in::kTimeout},
    .description = R"json({
  "summary": "Abort an open transaction, and fence its producer",
  "headers": ["Weir-Durability"],
  "responses": {"200": {"description": "Aborted: only the id and the state.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Transaction"}}}}},
  "problems": [404, 409, 504]
})json",
};

}  // namespace weir::broker::http

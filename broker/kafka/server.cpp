#include "broker/kafka/server.hpp"

#include <utility>

#include "broker/kafka/api_table.hpp"
#include "broker/kafka/apis/handlers.hpp"
#include "broker/runtime/hop.hpp"
#include "broker/service/session/authentication.hpp"

namespace weir::broker::kafka {
namespace {

void log_unknown(Connection& connection, const RequestHeader& header, const std::string& why) {
  connection.log_refusal("closed the connection of a Kafka client",
                         "key " + std::to_string(header.key) + ", version " + std::to_string(header.version.number) +
                             ", client " + header.client_id,
                         why);
}

/// The protocol has no response for a request that cannot be read, or is not allowed yet: the connection is closed.
Served serve_frame(std::shared_ptr<Connection> connection, std::string_view frame) {
  std::optional<RequestHeader> header = take_header(frame);
  const ApiRow* const row = header ? find_api(header->key) : nullptr;
  if (header && row == nullptr) { log_unknown(*connection, *header, "weir does not offer this request"); }
  if (row == nullptr || (!row->is_open && !connection->session().visitor().is_admitted())) {
    co_return connection->leave();
  }
  header->version.is_flexible = header->version.number >= row->api.flexible;
  Call call{.connection = connection, .header = *std::move(header)};
  if (!row->has(call.header.version.number)) {
    const bool negotiates = row->api.key == ApiVersionsRequest::kApi.key;
    if (!negotiates) {
      log_unknown(*connection, call.header,
                  "weir has the versions " + std::to_string(row->api.oldest) + " to " +
                      std::to_string(row->api.newest) + " of " + std::string(row->api.name));
    }
    co_return negotiates ? respond_with_versions(std::move(call), Error::unsupported_version) : connection->leave();
  }
  // Only writes overlap. Anything else sees the effect of those before it.
  while (row->api.key != ProduceRequest::kApi.key && connection->has_open_slots()) { co_await connection->wait(); }
  Fields body(call.header.version, frame, [&connection](std::size_t bytes) { return connection->reserve(bytes); });
  body.tags();
  std::optional<Served> handler = row->start(std::move(call), body);
  if (!handler) { co_return connection->leave(); }
  co_await *std::move(handler);
}

/// None for a client that has given up already: the kernel accepts connections while the process is paused.
Served note_coordinator_term(std::shared_ptr<Connection> connection) {
  const NodeStatus status = co_await connection->thread().gateway().status();
  if (connection->has_hung_up()) { co_return; }
  const bool another_leads = status.leader && status.role != raft::Role::leader;
  connection->state().coordinator_term = another_leads ? status.term.next() : status.term;
}

Served serve_connection(std::shared_ptr<Connection> connection) {
  ClientSession& session = connection->session();
  if (session.fair().seat() != Seat::normal) {
    connection->thread().metrics().connections_refused.fetch_add(1, std::memory_order_relaxed);
    co_return;
  }
  const bool is_open = co_await connection->open();
  if (!is_open) { co_return; }
  // A node that has just started must learn whether there are tokens. One that is cut off turns clients away, so that
  // they try another.
  NetThread& thread = connection->thread();
  const auto status = co_await thread.status();
  if (!status->leader || !thread.credentials().are_complete()) {
    const Decision learnt = co_await learn_tokens(session.thread(), kCatchUpMs);
    if (!learnt) { co_return connection->leave(); }
  }
  co_await note_coordinator_term(connection);
  static_cast<void>(authenticate(session.visitor(), thread.credentials(), {}, Purpose::writing));
  while (true) {
    const std::optional<std::string_view> frame = co_await connection->read_frame();
    if (!frame) { co_return connection->leave(); }
    if (std::exchange(connection->state().expects_bare_token, false)) {
      co_await serve_bare_token(connection, std::string(*frame));
    } else {
      co_await serve_frame(connection, *frame);
    }
  }
}

}  // namespace

std::expected<std::uint16_t, std::string> open_port(Service& service, const Endpoint& address) {
  const auto serve = [port = std::make_shared<Port>()](boost::asio::ip::tcp::socket socket,
                                                       std::shared_ptr<ClientSession> session) {
    const auto executor = session->thread()->executor();
    spawn(executor, serve_connection(std::make_shared<Connection>(std::move(socket), std::move(session), port)));
  };
  return service.listen({.name = "kafka",
                         .address = address.host,
                         .number = address.port,
                         .serve = serve,
                         .refusal_text = [](const Failure& /*failure*/) { return std::string(); }});
}

}  // namespace weir::broker::kafka

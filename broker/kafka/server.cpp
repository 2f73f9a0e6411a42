#include "broker/kafka/server.hpp"

#include <utility>

#include "broker/kafka/api_table.hpp"
#include "broker/kafka/apis/handlers.hpp"
#include "broker/runtime/hop.hpp"
#include "broker/service/session/authentication.hpp"

namespace weir::broker::kafka {
namespace {

/// Twice what Java and librdkafka send at most by default. A larger Produce is served while it arrives.
constexpr std::size_t kWholeProduceBytesMax = std::size_t{2} << 20U;

[[nodiscard]] bool may_stream(Connection& connection, std::string_view start) {
  return connection.session().visitor().is_admitted() && !connection.state().expects_bare_token &&
         ByteReader(start).number<std::int16_t>() == ProduceRequest::kApi.key;
}

/// The whole frame, or the start of a Produce that is large or finds no memory. Empty: the connection ends.
boost::asio::awaitable<std::optional<std::string_view>> read_frame(Connection& connection) {
  const bool has_begun = co_await connection.next_frame();
  if (!has_begun) { co_return std::nullopt; }
  const std::size_t size = connection.frame_left();
  std::optional<std::string_view> frame =
      co_await connection.peek(size > kWholeProduceBytesMax ? sizeof(RequestHeader::key) : size);
  if (!frame || frame->size() == size) { co_return frame; }
  if (may_stream(connection, *frame)) { co_return co_await connection.peek(kLookaheadBytesMax); }
  if (size <= kWholeFrameBytesMax) {
    frame = co_await connection.peek(size);
    if (!frame || frame->size() == size) { co_return frame; }
  }
  connection.close_at(size > kWholeFrameBytesMax ? Limit::kafka_request_bytes : Limit::buffer_memory,
                      "a request of " + std::to_string(size) + " bytes");
  co_return std::nullopt;
}

/// `body`: all that is left of the frame, unless read_frame() has returned only its start.
Served serve_body(Call call, const ApiRow& row, std::string_view body) {
  Connection& connection = *call.connection;
  const bool is_produce = row.api.key == ProduceRequest::kApi.key;
  // Only writes overlap. Anything else sees the effect of those before it.
  while (!is_produce && connection.has_open_slots()) { co_await connection.wait(); }
  if (body.size() < connection.frame_left()) { co_return co_await stream_produce(std::move(call)); }
  bool has_memory = true;
  Fields fields(call.header.version, body, [&](std::size_t bytes) {
    has_memory = has_memory && connection.reserve(bytes);
    return has_memory;
  });
  fields.tags();
  if (std::optional<Served> handler = row.start(call, fields)) {
    connection.consume(body.size());
    co_await *std::move(handler);
  } else if (fields.has_too_many_elements()) {
    connection.close_at(Limit::kafka_request_elements, row.api.name);
  } else if (has_memory) {
    connection.close_for(call.header, "the request is malformed");
  } else if (is_produce) {
    co_await stream_produce(std::move(call));
  } else {
    connection.close_at(Limit::buffer_memory, row.api.name);
  }
}

/// The protocol has no response for a request that cannot be read, or is not allowed yet: the connection is closed.
Served serve_frame(std::shared_ptr<Connection> connection, std::string_view frame) {
  std::string_view body = frame;
  std::optional<RequestHeader> header = take_header(body);
  if (!header) { co_return connection->close_for({.key = -1, .version = {}, .client_id = {}}, "it has no header"); }
  const ApiRow* const row = find_api(header->key);
  if (row == nullptr) { co_return connection->close_for(*header, "weir does not offer this request"); }
  if (!row->is_open && !connection->session().visitor().is_admitted()) {
    co_return connection->close_for(*header, "the client has not authenticated");
  }
  header->version.is_flexible = header->version.number >= row->api.flexible;
  Call call{.connection = connection, .header = *std::move(header)};
  connection->consume(frame.size() - body.size());
  if (row->has(call.header.version.number)) {
    co_await serve_body(std::move(call), *row, body);
  } else if (row->api.key == ApiVersionsRequest::kApi.key) {
    connection->consume(body.size());
    respond_with_versions(std::move(call), Error::unsupported_version);
  } else {
    connection->close_for(call.header, "weir has the versions " + std::to_string(row->api.oldest) + " to " +
                                           std::to_string(row->api.newest) + " of " + std::string(row->api.name));
  }
}

/// None for a client that has given up already: the kernel accepts connections while the process is paused.
Served note_coordinator_term(std::shared_ptr<Connection> connection) {
  const NodeStatus status = co_await connection->thread().gateway().call(&Node::status);
  if (connection->has_hung_up()) { co_return; }
  const bool another_leads = status.leader && status.role != raft::Role::leader;
  connection->state().coordinator_term = another_leads ? status.term.next() : status.term;
}

/// Beyond its address's limit, a client may still get a connection by its token, if this node can tell at once.
bool may_connect(ClientSession& session) {
  if (session.fair().seat() == Seat::normal) { return true; }
  const Credentials& credentials = session.thread()->credentials();
  return session.fair().may_sign_in() && credentials.are_needed() && credentials.are_complete();
}

Served serve_connection(std::shared_ptr<Connection> connection) {
  ClientSession& session = connection->session();
  if (!may_connect(session)) {
    session.refuse_connection();
    co_return;
  }
  const bool is_open = co_await connection->open();
  if (!is_open) { co_return; }
  // A node that has just started must learn whether there are tokens. One that is cut off turns clients away, so that
  // they try another.
  NetThread& thread = connection->thread();
  const auto status = co_await thread.status();
  if (!status->leader && session.fair().seat() != Seat::normal) { co_return connection->leave(); }
  if (!status->leader || !thread.credentials().are_complete()) {
    const Decision learnt = co_await learn_tokens(session.thread(), kCatchUpMs);
    if (!learnt) { co_return connection->leave(); }
  }
  co_await note_coordinator_term(connection);
  static_cast<void>(authenticate(session.visitor(), thread.credentials(), {}, Purpose::writing));
  while (true) {
    const std::optional<std::string_view> frame = co_await read_frame(*connection);
    if (!frame) { co_return connection->leave(); }
    if (std::exchange(connection->state().expects_bare_token, false)) {
      connection->consume(frame->size());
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

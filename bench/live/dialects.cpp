#include "bench/live/dialects.hpp"

#include <algorithm>
#include <charconv>
#include <initializer_list>

namespace weir::bench::live {
namespace {

using std::to_string;

std::string concat(std::initializer_list<std::string_view> parts) {
  std::string text;
  text.reserve(2 * kPayloadSize);
  for (const std::string_view part : parts) { text += part; }
  return text;
}

/// What follows the first `start`, up to `end`. Empty if there is no `start`.
std::string_view between(std::string_view text, std::string_view start, char end) {
  const std::size_t at = text.find(start);
  if (at == std::string_view::npos) { return {}; }
  text.remove_prefix(at + start.size());
  return text.substr(0, text.find(end));
}

std::size_t leading_number(std::string_view text) {
  std::size_t number = 0;
  std::from_chars(text.begin(), text.end(), number);
  return number;
}

std::string dotted(std::string name) {
  std::ranges::replace(name, '/', '.');
  return name;
}

/// Returns whether the message was an event.
bool report_event(Connection& connection, std::string_view message) {
  const auto stamp = find_stamp(message);
  if (stamp) { connection.listener().on_event(connection, *stamp); }
  return stamp.has_value();
}

/// weir.json.v1, with the cursors that weir's own clients ask for.
class WeirDialect final : public Dialect {
 public:
  using Dialect::Dialect;

  [[nodiscard]] std::string upgrade_request(const Connection&) const override {
    return "GET /v1/ws?prefer=full-cursors HTTP/1.1\r\n";
  }

  void subscribe(Connection& connection, std::size_t subscription) const override {
    const std::size_t stream = workload_.stream_of(subscription);
    const std::string_view header = workload_.shape == Shape::filtered ? R"(","header":"status:failed)" : "";
    connection.send(concat({R"({"op":"sub","sid":)", to_string(workload_.slot_of(subscription) + 1), R"(,"topic":")",
                            workload_.selector(stream), key_member(stream), header, R"(","from":")",
                            connection.cursor.empty() ? "latest" : "after:", connection.cursor, "\"}"}));
  }

  void publish(Connection& connection, const Stamp& stamp) const override {
    const std::size_t request_id = (stamp.sequence * kStreamsMax) + stamp.stream;
    const std::string_view headers = workload_.has_header() ? R"(,"headers":{"status":"failed"})" : "";
    connection.send(
        concat({R"({"op":"pub","rid":)", to_string(request_id), R"(,"topic":")", workload_.topic(stamp.stream),
                key_member(stamp.stream), "\"", headers, R"(,"data":)", make_payload(stamp), "}"}));
  }

  void interpret(Connection& connection, std::string_view message) const override {
    if (report_event(connection, message)) {
      if (cursors_ == Cursors::kept) { connection.cursor = between(message, R"("cursor":")", '"'); }
      return;
    }
    const std::string_view op = between(message, R"("op":")", '"');
    if (op == "ack" || op == "subscribed") {
      connection.listener().on_confirmation(connection);
    } else if (op != "caught-up") {
      connection.listener().on_error(message);
    }
  }

 private:
  /// It stands between the topic and its closing quote.
  [[nodiscard]] std::string key_member(std::size_t stream) const {
    return workload_.shape == Shape::keyed ? R"(","key":")" + to_string(stream) : "";
  }
};

/// The protocol of floor.hpp, which Bun's script speaks as well.
class PlainDialect final : public Dialect {
 public:
  using Dialect::Dialect;

  [[nodiscard]] Traits traits() const override { return {.acknowledges_events = false}; }

  void subscribe(Connection& connection, std::size_t subscription) const override {
    connection.send(concat({"S ", to_string(workload_.stream_of(subscription)), " "}));
  }

  void publish(Connection& connection, const Stamp& stamp) const override {
    connection.send(concat({"P ", to_string(stamp.stream), " ", make_payload(stamp)}));
  }

  /// Subscribes to a stream that never has an event.
  void ask_for_confirmation(Connection& connection) const override {
    connection.send(concat({"S ", to_string(workload_.streams() + kUnreadStreams), " "}));
  }

  void interpret(Connection& connection, std::string_view message) const override {
    if (!report_event(connection, message)) { connection.listener().on_confirmation(connection); }
  }
};

/// The URL names a connection's channels, and there are no patterns.
class NchanDialect final : public Dialect {
 public:
  using Dialect::Dialect;

  [[nodiscard]] Traits traits() const override { return {.publishes_over_http = true}; }

  [[nodiscard]] std::string upgrade_request(const Connection& connection) const override {
    std::string channels;
    for (std::size_t s = *connection.number(); s < workload_.subscriptions; s += workload_.connections) {
      channels += concat({channels.empty() ? "" : ",", dotted(workload_.topic(workload_.stream_of(s)))});
    }
    return concat({"GET /sub/", channels, connection.cursor.empty() ? "" : "?last_event_id=", connection.cursor,
                   " HTTP/1.1\r\n", cursors_ == Cursors::kept ? "Sec-WebSocket-Protocol: ws+meta.nchan\r\n" : ""});
  }

  void subscribe(Connection& connection, std::size_t) const override {
    connection.listener().on_confirmation(connection);
  }

  void publish(Connection& connection, const Stamp& stamp) const override {
    connection.send(concat({"POST /pub/", dotted(workload_.topic(stamp.stream)),
                            " HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: ", to_string(kPayloadSize), kEndOfHead,
                            make_payload(stamp)}));
  }

  void interpret(Connection& connection, std::string_view message) const override {
    if (!report_event(connection, message)) {
      connection.listener().on_error(message);
    } else if (cursors_ == Cursors::kept) {
      connection.cursor = between(message, "id: ", '\n');
    }
  }
};

class NatsDialect : public Dialect {
 public:
  using Dialect::Dialect;

  [[nodiscard]] Traits traits() const override { return {.opcode = Opcode::binary, .acknowledges_events = false}; }

  void greet(Connection& connection) const override { connection.send("CONNECT {\"verbose\":false}\r\n"); }

  void subscribe(Connection& connection, std::size_t subscription) const override {
    connection.send(concat({"SUB ", subject(subscription), " ", sid(subscription), "\r\nPING\r\n"}));
  }

  void publish(Connection& connection, const Stamp& stamp) const override {
    connection.send(pub(dotted(workload_.topic(stamp.stream)), make_payload(stamp)));
  }

  void ask_for_confirmation(Connection& connection) const override { connection.send("PING\r\n"); }

  void interpret(Connection& connection, std::string_view message) const override {
    consume(connection.unparsed, message, [&](std::string_view input) {
      std::string_view rest = input;
      while (const std::size_t used = interpret_first(connection, rest)) { rest.remove_prefix(used); }
      return input.size() - rest.size();
    });
  }

 protected:
  [[nodiscard]] std::string subject(std::size_t subscription) const {
    return dotted(workload_.selector(workload_.stream_of(subscription)));
  }

  [[nodiscard]] std::string sid(std::size_t subscription) const {
    return to_string(workload_.slot_of(subscription) + 1);
  }

  /// `subjects` is the subject, and optionally the one for the reply.
  static std::string pub(std::string_view subjects, std::string_view body) {
    return concat({"PUB ", subjects, " ", to_string(body.size()), "\r\n", body, "\r\n"});
  }

 private:
  /// Returns the size of the first operation, or 0 if it is incomplete.
  std::size_t interpret_first(Connection& connection, std::string_view input) const {
    const std::size_t end = input.find('\n');
    if (end == std::string_view::npos) { return 0; }
    const std::string_view line = input.substr(0, end + 1);
    if (line.starts_with("MSG")) {
      const std::size_t body_size = leading_number(line.substr(line.rfind(' ') + 1));
      const std::size_t size = line.size() + body_size + 2;
      if (input.size() < size) { return 0; }
      interpret_message(connection, line, input.substr(line.size(), body_size));
      return size;
    }
    if (line.starts_with("PING")) { connection.send("PONG\r\n"); }
    if (line.starts_with("PONG")) { connection.listener().on_confirmation(connection); }
    if (line.starts_with("-ERR")) { connection.listener().on_error(line); }
    return line.size();
  }

  void interpret_message(Connection& connection, std::string_view line, std::string_view body) const {
    if (report_event(connection, body)) {
      if (cursors_ == Cursors::kept) { connection.cursor = stream_sequence(line); }
    } else if (body.contains("\"error\"")) {
      connection.listener().on_error(body);
    } else {
      connection.listener().on_confirmation(connection);
    }
  }

  /// JetStream's reply subject is $JS.ACK.STREAM.CONSUMER.DELIVERIES.SEQUENCE.…
  static std::string_view stream_sequence(std::string_view line) {
    std::string_view fields = between(line, "$JS.ACK.", ' ');
    for (int skipped = 0; skipped < 3; ++skipped) { fields.remove_prefix(fields.find('.') + 1); }
    return fields.substr(0, fields.find('.'));
  }
};

/// The stream is called S. Consumers are of the cheapest kind: pushed, in memory, and without acknowledgements.
class JetStreamDialect final : public NatsDialect {
 public:
  using NatsDialect::NatsDialect;

  [[nodiscard]] Traits traits() const override { return {.opcode = Opcode::binary}; }

  void greet(Connection& connection) const override {
    NatsDialect::greet(connection);
    connection.send(concat({"SUB ", inbox(connection), " 0\r\n"}));
  }

  void subscribe(Connection& connection, std::size_t subscription) const override {
    // The consumer of the previous connection may still exist, so the new one delivers to another subject.
    const std::string deliver_to = concat({"d", connection.cursor, ".", workload_.root, ".", to_string(subscription)});
    const std::string start =
        connection.cursor.empty()
            ? R"("new")"
            : concat({R"("by_start_sequence","opt_start_seq":)", to_string(leading_number(connection.cursor) + 1)});
    const std::string consumer = concat({R"({"stream_name":"S","config":{"deliver_subject":")", deliver_to,
                                         R"(","filter_subject":")", subject(subscription), R"(","deliver_policy":)",
                                         start, R"(,"ack_policy":"none","mem_storage":true,"num_replicas":1}})"});
    connection.send(concat({"SUB ", deliver_to, " ", sid(subscription), "\r\n",
                            pub(concat({"$JS.API.CONSUMER.CREATE.S ", inbox(connection)}), consumer)}));
  }

  void publish(Connection& connection, const Stamp& stamp) const override {
    connection.send(pub(concat({dotted(workload_.topic(stamp.stream)), " ", inbox(connection)}), make_payload(stamp)));
  }

 private:
  [[nodiscard]] std::string inbox(const Connection& connection) const {
    return concat({"r.", workload_.root, ".", to_string(connection.number().value_or(workload_.connections))});
  }
};

}  // namespace

std::unique_ptr<Dialect> make_dialect(std::string_view name, const Workload& workload, Cursors cursors) {
  if (name == "weir") { return std::make_unique<WeirDialect>(workload, cursors); }
  if (workload.has_header() || workload.shape == Shape::keyed) { return nullptr; }
  if (name == "plain") { return std::make_unique<PlainDialect>(workload, cursors); }
  if (name == "nchan") { return std::make_unique<NchanDialect>(workload, cursors); }
  if (name == "nats") { return std::make_unique<NatsDialect>(workload, cursors); }
  if (name == "jetstream") { return std::make_unique<JetStreamDialect>(workload, cursors); }
  return nullptr;
}

}  // namespace weir::bench::live

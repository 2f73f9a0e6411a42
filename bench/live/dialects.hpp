// What the generator says to each kind of server, and what the responses mean. A dialect has no state of its own, so
// the publisher's thread and the subscribers' share one. The workload outlives it.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "bench/live/connection.hpp"

namespace weir::bench::live {

/// Keeping a cursor costs time at every event, and changes Nchan's messages. So it is done only where it is needed.
enum class Cursors { ignored, kept };

class Dialect {
 public:
  struct Traits {
    Opcode opcode = Opcode::text;
    bool publishes_over_http = false;
    /// If not, ask_for_confirmation() tells when the server has processed all events.
    bool acknowledges_events = true;
  };

  Dialect(const Workload& workload, Cursors cursors) : workload_(workload), cursors_(cursors) {}
  virtual ~Dialect() = default;

  [[nodiscard]] virtual Traits traits() const { return {}; }
  /// The request line, and the headers that only this dialect needs.
  [[nodiscard]] virtual std::string upgrade_request(const Connection&) const { return "GET / HTTP/1.1\r\n"; }
  virtual void greet(Connection&) const {}
  /// From the connection's cursor, or without one from now. One confirmation follows.
  virtual void subscribe(Connection& connection, std::size_t subscription) const = 0;
  virtual void publish(Connection& connection, const Stamp& stamp) const = 0;
  virtual void ask_for_confirmation(Connection&) const {}
  /// Tells the connection's listener what a message means.
  virtual void interpret(Connection& connection, std::string_view message) const = 0;

 protected:
  const Workload& workload_;
  Cursors cursors_;
};

/// `name` is weir, nats, jetstream, nchan, or plain for the floor's protocol. Returns null for any other,
/// and for a shape that the dialect cannot express.
[[nodiscard]] std::unique_ptr<Dialect> make_dialect(std::string_view name, const Workload& workload, Cursors cursors);

}  // namespace weir::bench::live

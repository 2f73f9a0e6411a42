// What the two transport files, http.cpp and websocket.cpp, share. Everything else in clients/ stays free of Asio.
// Blocks; one thread for each connection.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/system/error_code.hpp>
#include <expected>

#include "clients/cpp/http.hpp"
#include "tls/stream.hpp"

namespace weir::client {

/// Notes how an operation of Asio or Beast ended. One type for all of them: a lambda in each place would make the
/// compiler build each operation again.
struct Finished {
  boost::system::error_code* result;
  bool* done;

  void operator()(boost::system::error_code error, const auto&...) const {
    *result = error;
    *done = true;
  }
};

/// When an operation is given up.
struct TimeLimit {
  Deadline deadline;
  std::chrono::milliseconds silence_max = kAnySilence;  ///< without a byte received or acknowledged
};

/// Runs `io` until `done` is set. At the limit it closes the socket, which ends the operation, and returns false.
[[nodiscard]] bool ends_in_time(boost::asio::io_context& io, tls::Stream& stream, TimeLimit limit, const bool& done);
/// The error of an operation that did not end in time.
[[nodiscard]] boost::system::error_code out_of_time();

/// Starts one operation on the stream, or on what lies above it, and waits until it has ended. `start` gets its
/// handler.
template <class Start>
boost::system::error_code finish(boost::asio::io_context& io, tls::Stream& stream, TimeLimit limit, Start start) {
  boost::system::error_code result;
  bool done = false;
  start(Finished{&result, &done});
  return ends_in_time(io, stream, limit, done) ? result : out_of_time();
}

/// Returns the status and the headers of one of Beast's responses, with this body.
template <class Response>
HttpResponse response_of(const Response& in, std::string body) {
  HttpResponse out{.status = in.result_int(), .headers = {}, .body = {}};
  out.body = std::move(body);
  for (const auto& field : in) {
    out.headers.emplace_back(std::string(field.name_string()), std::string(field.value()));
  }
  return out;
}

/// Connects, and encrypts the connection if the endpoint is reached over TLS. The system resolves a host name, with its
/// own time limit. After an error, the socket is closed.
[[nodiscard]] std::expected<void, TransportError> connect_to(const Endpoint& endpoint, const Trust& trust,
                                                             boost::asio::io_context& io, tls::Stream& stream,
                                                             TimeLimit limit);

}  // namespace weir::client

// A TCP connection that may be encrypted: an Asio stream which passes bytes on as they are until encrypt() is called,
// and through TLS from then on. Plain connections cost nothing more than their socket. One thread at a time. Like
// Asio's composed operations, it must stay where it is until those that were begun have ended; in between it can be
// moved.
#pragma once

#include <array>
#include <boost/asio/async_result.hpp>
#include <boost/asio/buffer.hpp>
#include <boost/asio/compose.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/beast/core/bind_handler.hpp>
#include <boost/beast/core/role.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include "tls/context.hpp"

struct ssl_st;

namespace weir::tls {

class Stream {
 public:
  using Code = boost::system::error_code;
  using Socket = boost::asio::ip::tcp::socket;
  using executor_type = Socket::executor_type;

  explicit Stream(Socket socket) : socket_(std::move(socket)) {}

  [[nodiscard]] executor_type get_executor() { return socket_.get_executor(); }
  /// For options, cancel() and close(). What is read or written here passes by the encryption.
  [[nodiscard]] Socket& socket() { return socket_; }
  [[nodiscard]] const Socket& socket() const { return socket_; }

  /// From the next byte on, the connection is encrypted. Call async_handshake() next. The side that accepted it:
  void encrypt_as_server(const Context& context);
  /// The side that called, which asks the other for a certificate of the host `name` if the context says so.
  void encrypt_as_client(const Context& context, const std::string& name);
  /// The same for a caller that checks by itself, after the handshake, whom it has reached.
  void encrypt_as_unnamed_client(const Context& context);
  [[nodiscard]] bool is_encrypted() const { return session_ != nullptr; }
  /// The TLS session; null if the connection is not encrypted.
  [[nodiscard]] ssl_st* session() const { return session_.get(); }

  /// Ends with what is wrong with the other side, if anything is. The token takes a Code.
  template <class Token>
  auto async_handshake(Token&& token) {
    return boost::asio::async_compose<Token, void(Code)>(Handshake{this}, token, socket_);
  }

  template <class Buffers, class Token>
  auto async_read_some(const Buffers& buffers, Token&& token) {
    return boost::asio::async_initiate<Token, void(Code, std::size_t)>(
        [this](auto handler, const Buffers& wanted) {
          if (is_encrypted()) {
            read_encrypted(wanted, std::move(handler));
          } else {
            socket_.async_read_some(wanted, std::move(handler));
          }
        },
        token, buffers);
  }

  /// After a write that took a part, the next one must begin with the rest: a record of it may be under way.
  template <class Buffers, class Token>
  auto async_write_some(const Buffers& buffers, Token&& token) {
    return boost::asio::async_initiate<Token, void(Code, std::size_t)>(
        [this](auto handler, const Buffers& given) {
          if (is_encrypted()) {
            write_encrypted(given, std::move(handler));
          } else {
            socket_.async_write_some(given, std::move(handler));
          }
        },
        token, buffers);
  }

  /// Reads or writes what is possible without waiting; would_block if that is nothing. The socket must be non-blocking.
  std::size_t read_now(boost::asio::mutable_buffer buffer, Code& code);
  std::size_t write_now(boost::asio::const_buffer buffer, Code& code);

  /// Whether bytes have arrived that were not read yet.
  [[nodiscard]] bool has_unread() const;

  /// Tells the other side that nothing more is sent. What it still sends can only be discarded: read it from socket().
  void end_sending();

 private:
  /// How many buffers one write looks at: as many as Asio passes to one system call.
  static constexpr std::size_t kPartsMax = 64;

  /// What one call of OpenSSL came to. With would_block, it is to be repeated once the socket is ready for `wait`.
  struct Attempt {
    Code code;
    std::size_t bytes = 0;
    Socket::wait_type wait = Socket::wait_read;
  };
  struct FreeSession {
    void operator()(ssl_st* session) const;
  };

  void begin(const Context& context);
  [[nodiscard]] Attempt attempt_handshake();
  /// Takes what has arrived, as far as the buffer has room.
  [[nodiscard]] Attempt attempt_read(boost::asio::mutable_buffer buffer);
  /// The same, but first waits for a socket that the last read has emptied: a look at it would find nothing.
  [[nodiscard]] Attempt attempt_next_read(boost::asio::mutable_buffer buffer);
  /// Encrypts and sends record after record, until the socket is full. No part is empty.
  [[nodiscard]] Attempt attempt_write(std::span<const boost::asio::const_buffer> parts);
  [[nodiscard]] Attempt judge(int result) const;

  struct Handshake {
    Stream* stream;
    bool has_waited = false;
    bool is_done = false;
    Code result = {};

    template <class Self>
    void operator()(Self& self, Code code = {}) {
      if (!is_done) {
        const Attempt attempt = code ? Attempt{.code = code} : stream->attempt_handshake();
        if (attempt.code == boost::asio::error::would_block) {
          has_waited = true;
          stream->socket_.async_wait(attempt.wait, std::move(self));
          return;
        }
        is_done = true;
        result = attempt.code;
        if (!has_waited) {
          // Asio never calls a handler from within the call that began the operation.
          boost::asio::post(stream->socket_.get_executor(), std::move(self));
          return;
        }
      }
      const Code last = result;
      self.complete(last);
    }
  };

  /// Tries, waits for the socket and tries again. `Try` returns an Attempt.
  template <class Try>
  struct Transfer {
    Stream* stream;
    Try attempt;
    bool has_waited = false;
    bool is_done = false;
    Attempt result = {};

    template <class Self>
    void operator()(Self& self, Code code = {}) {
      if (!is_done) { result = code ? Attempt{.code = code} : attempt(*stream); }
      if (!is_done && result.code == boost::asio::error::would_block) {
        has_waited = true;
        stream->socket_.async_wait(result.wait, std::move(self));
        return;
      }
      if (!has_waited && !is_done) {
        // Asio never calls a handler from within the call that began the operation.
        is_done = true;
        boost::asio::post(stream->socket_.get_executor(), std::move(self));
        return;
      }
      const Attempt last = result;
      self.complete(last.code, last.bytes);
    }
  };

  template <class Try, class Handler>
  void transfer(Try attempt, Handler handler) {
    boost::asio::async_compose<Handler, void(Code, std::size_t)>(Transfer<Try>{this, std::move(attempt)}, handler,
                                                                 socket_);
  }

  template <class Buffers, class Handler>
  void read_encrypted(const Buffers& buffers, Handler handler) {
    boost::asio::mutable_buffer first;
    for (auto it = boost::asio::buffer_sequence_begin(buffers); it != boost::asio::buffer_sequence_end(buffers); ++it) {
      first = *it;
      if (first.size() > 0) { break; }
    }
    transfer([first](Stream& stream) { return stream.attempt_next_read(first); }, std::move(handler));
  }

  template <class Buffers, class Handler>
  void write_encrypted(const Buffers& buffers, Handler handler) {
    transfer(
        [buffers](Stream& stream) {
          std::array<boost::asio::const_buffer, kPartsMax> parts;
          std::size_t count = 0;
          const auto end = boost::asio::buffer_sequence_end(buffers);
          for (auto it = boost::asio::buffer_sequence_begin(buffers); it != end && count < parts.size(); ++it) {
            parts[count] = *it;
            if (parts[count].size() > 0) { ++count; }
          }
          return stream.attempt_write({parts.data(), count});
        },
        std::move(handler));
  }

  Socket socket_;
  std::unique_ptr<ssl_st, FreeSession> session_;
  std::uint64_t records_sent_ = 0;
  bool is_emptied_ = false;  ///< the last read took all that had arrived
  Code read_end_;            ///< what ended the last read after it had taken bytes: the next one says so
};

/// Beast calls these to end a WebSocket's connection.
template <class Handler>
void async_teardown(boost::beast::role_type /*role*/, Stream& stream, Handler&& handler) {
  stream.end_sending();
  boost::asio::post(stream.get_executor(),
                    boost::beast::bind_front_handler(std::forward<Handler>(handler), Stream::Code{}));
}
void beast_close_socket(Stream& stream);

}  // namespace weir::tls

// Non-blocking TCP on loopback, and epoll, without a library in between: the floor must cost no more than its system
// calls, and the generator less than the server that it measures. Each object belongs to one thread at a time.
#pragma once

#include <sys/epoll.h>

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

struct ssl_st;
struct ssl_ctx_st;

namespace weir::bench::live {

class Descriptor {
 public:
  /// Takes the result of the system call `call`, and throws std::system_error if that has failed.
  Descriptor(int fd, const char* call);
  Descriptor(Descriptor&& other) noexcept;
  ~Descriptor();

  [[nodiscard]] int get() const { return fd_; }

 private:
  int fd_;
};

[[nodiscard]] Descriptor listen_on(std::uint16_t port);
/// The connection is established when it becomes writable. Closing resets it, which frees its port at once.
[[nodiscard]] Descriptor connect_to(std::uint16_t port);

/// Level-triggered.
class Poller {
 public:
  /// Enough that the cost of epoll_wait does not count.
  static constexpr std::size_t kReadyMax = 1024;

  /// `owner` comes back in `data.ptr`.
  void control(int operation, int fd, std::uint32_t events, void* owner);
  /// The result is valid until the next call.
  [[nodiscard]] std::span<const epoll_event> wait(int timeout_ms);
  [[nodiscard]] int fd() const { return epoll_.get(); }

 private:
  Descriptor epoll_{epoll_create1(0), "epoll_create1"};
  std::array<epoll_event, kReadyMax> ready_{};
};

using TlsContext = std::shared_ptr<ssl_ctx_st>;
/// It verifies no certificate: the server is the benchmark's own.
[[nodiscard]] TlsContext make_tls_context();

/// What the kernel has received on a connection. On loopback, a segment is about one send of the other side.
struct Traffic {
  std::uint64_t bytes = 0;
  std::uint64_t segments = 0;
};

class Socket {
 public:
  enum class Handshake { done, pending, failed };

  /// `poller` and `tls` may be null. Until the first flush(), it waits to become writable.
  Socket(Descriptor fd, Poller* poller, void* owner, ssl_ctx_st* tls);

  /// Advances the client's TLS handshake, if there is one.
  [[nodiscard]] Handshake handshake();
  /// Reads once into `buffer`. The result is empty if nothing has arrived, and nullopt if the connection has ended.
  [[nodiscard]] std::optional<std::string_view> read(std::span<char> buffer);
  /// What flush() will send.
  [[nodiscard]] std::string& output() { return output_; }
  /// Sends once. A failure shows at the next read().
  void flush();

  [[nodiscard]] int fd() const { return fd_.get(); }
  [[nodiscard]] bool awaits_writable() const { return awaits_writable_; }
  [[nodiscard]] Traffic traffic() const;

 private:
  Descriptor fd_;
  Poller* poller_;
  void* owner_;
  std::unique_ptr<ssl_st, void (*)(ssl_st*)> tls_;
  std::string output_;
  bool awaits_writable_ = true;
};

/// Passes `rest` and `bytes` to `parse`, which returns how much it has used, and keeps the remainder in `rest`. Whole
/// messages are parsed where they are.
template <typename Parse>
void consume(std::string& rest, std::string_view bytes, const Parse& parse) {
  if (rest.empty()) {
    const std::size_t used = parse(bytes);
    if (used < bytes.size()) { rest = bytes.substr(used); }
    return;
  }
  rest += bytes;
  rest.erase(0, parse(std::string_view{rest}));
}

}  // namespace weir::bench::live

#include "bench/live/floor.hpp"

#include <sys/socket.h>

#include <cerrno>
#include <charconv>
#include <deque>
#include <vector>

#include "bench/frames.hpp"
#include "bench/live/socket.hpp"
#include "bench/live/workload.hpp"

namespace weir::bench::live {
namespace {

class Floor {
 public:
  explicit Floor(std::uint16_t port) : listener_(listen_on(port)) {
    poller_.control(EPOLL_CTL_ADD, listener_.get(), EPOLLIN, nullptr);
  }

  void run_round() {
    for (const epoll_event& event : poller_.wait(-1)) {
      if (event.data.ptr == nullptr) {
        accept_all();
      } else {
        serve(*static_cast<Client*>(event.data.ptr));
      }
    }
    for (Client* client : unflushed_) {
      if (client->socket) { client->socket->flush(); }
    }
    unflushed_.clear();
  }

 private:
  struct Client {
    std::optional<Socket> socket;
    std::string input;
    bool is_upgraded = false;
  };

  void accept_all() {
    while (true) {
      const int fd = accept4(listener_.get(), nullptr, nullptr, SOCK_NONBLOCK);
      if (fd < 0 && (errno == EAGAIN || errno == ECONNABORTED)) { return; }
      Client& client = clients_.emplace_back();
      client.socket.emplace(Descriptor(fd, "accept4"), &poller_, &client, nullptr);
    }
  }

  void serve(Client& client) {
    if (client.socket->awaits_writable()) { client.socket->flush(); }
    if (const auto bytes = client.socket->read(buffer_)) {
      consume(client.input, *bytes, [&](std::string_view input) { return parse(client, input); });
    } else {
      client.socket.reset();
    }
  }

  std::size_t parse(Client& client, std::string_view input) {
    if (!client.is_upgraded) {
      if (!input.ends_with(kEndOfHead)) { return 0; }
      client.is_upgraded = true;
      output_of(client) += "HTTP/1.1 101 \r\n\r\n";
      return input.size();
    }
    std::string_view rest = input;
    while (const auto frame = take_frame(rest)) {
      if (frame->opcode == Opcode::text && frame->payload.size() > 2) { execute(client, frame->payload); }
    }
    return input.size() - rest.size();
  }

  void execute(Client& client, std::string_view command) {
    std::size_t stream = 0;
    const char* const after = std::from_chars(command.data() + 2, command.end(), stream).ptr;
    if (command.front() == 'S' && stream < kStreamsMax) {
      if (stream >= subscribers_.size()) { subscribers_.resize(stream + 1); }
      subscribers_[stream].push_back(&client);
      append_frame(output_of(client), Sender::server, Opcode::text, "ok");
    } else if (stream < subscribers_.size() && after != command.end()) {
      const std::string_view payload{after + 1, command.end()};
      for (Client* subscriber : subscribers_[stream]) {
        if (subscriber->socket) { append_frame(output_of(*subscriber), Sender::server, Opcode::text, payload); }
      }
    }
  }

  std::string& output_of(Client& client) {
    std::string& output = client.socket->output();
    if (output.empty()) { unflushed_.push_back(&client); }
    return output;
  }

  /// A round reads some 400 events of a publisher.
  static constexpr std::size_t kReadSize = std::size_t{64} << 10U;

  Poller poller_;
  Descriptor listener_;
  /// Closed ones stay, so that pointers remain valid. The floor lives for one measurement.
  std::deque<Client> clients_;
  /// By stream.
  std::vector<std::vector<Client*>> subscribers_;
  std::vector<Client*> unflushed_;
  std::vector<char> buffer_ = std::vector<char>(kReadSize);
};

}  // namespace

void run_floor(std::uint16_t port) {
  Floor server(port);
  while (true) { server.run_round(); }
}

}  // namespace weir::bench::live

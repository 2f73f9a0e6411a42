// Measures the least time in which this machine can replicate one event to a majority of three disks.
//
//   floor_bench DIRECTORY SECONDS WARM_UP_SECONDS
//
// Four threads do only the flushes and loopback hops of a publish. A client sends a message to a leader, which passes
// it on to two followers. All three overwrite a page of a file and fsync it, as the log's journal does. The leader
// responds once its own page and that of one follower are on disk. Prints the client's latencies as JSON.
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <string>
#include <thread>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;
using Seconds = std::chrono::duration<double>;

constexpr std::size_t kPageBytes = 4096;
/// The journal's size.
constexpr std::size_t kPageCount = 256;
using Message = std::array<char, 256>;

void check(bool holds, const char* what) {
  if (holds) { return; }
  std::perror(what);
  std::_Exit(1);
}

/// The two ends of a TCP connection over loopback.
struct Hop {
  int near = -1;
  int far = -1;
};

Hop make_hop() {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  auto* const any = reinterpret_cast<sockaddr*>(&address);
  socklen_t size = sizeof(address);
  const int listener = socket(AF_INET, SOCK_STREAM, 0);
  check(bind(listener, any, size) == 0 && listen(listener, 1) == 0 && getsockname(listener, any, &size) == 0, "listen");
  Hop hop{.near = socket(AF_INET, SOCK_STREAM, 0)};
  check(connect(hop.near, any, size) == 0, "connect");
  hop.far = accept(listener, nullptr, nullptr);
  close(listener);
  const int on = 1;
  for (const int end : {hop.near, hop.far}) {
    check(setsockopt(end, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) == 0, "TCP_NODELAY");
  }
  return hop;
}

void send_message(int socket) {
  const Message message{};
  check(send(socket, message.data(), message.size(), MSG_NOSIGNAL) == std::ssize(message), "send");
}

/// False: the other end has closed.
bool receive_message(int socket) {
  Message message;
  return recv(socket, message.data(), message.size(), MSG_WAITALL) == std::ssize(message);
}

class Journal {
 public:
  /// Writes every page once, so that no later fsync has to allocate.
  explicit Journal(const std::string& path) : file_(open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL, 0600)) {
    check(file_ >= 0, path.c_str());
    for (std::size_t i = 0; i < kPageCount; ++i) { write_page(); }
    check(fsync(file_) == 0, "fsync");
  }

  void append() {
    write_page();
    check(fdatasync(file_) == 0, "fdatasync");
  }

 private:
  void write_page() {
    page_.fill(static_cast<char>(++count_));
    const auto offset = static_cast<off_t>(count_ % kPageCount * kPageBytes);
    check(pwrite(file_, page_.data(), page_.size(), offset) == std::ssize(page_), "pwrite");
  }

  int file_;
  std::size_t count_ = 0;
  std::array<char, kPageBytes> page_{};
};

void follow(int leader, Journal journal) {
  while (receive_message(leader)) {
    journal.append();
    send_message(leader);
  }
}

void lead(int client, std::array<int, 2> followers, Journal journal) {
  std::array<pollfd, 2> polled{};
  std::array<std::uint64_t, 2> matched{};
  for (std::size_t i = 0; i < followers.size(); ++i) {
    polled[i] = {.fd = followers[i], .events = POLLIN, .revents = 0};
  }
  for (std::uint64_t index = 1; receive_message(client); ++index) {
    for (const int follower : followers) { send_message(follower); }
    journal.append();
    while (std::ranges::max(matched) < index) {
      check(poll(polled.data(), polled.size(), -1) > 0, "poll");
      for (std::size_t i = 0; i < followers.size(); ++i) {
        if (polled[i].revents != 0 && receive_message(followers[i])) { ++matched[i]; }
      }
    }
    send_message(client);
  }
  for (const int follower : followers) { shutdown(follower, SHUT_WR); }
}

/// Returns the latencies in ms, ascending. There is at least one.
std::vector<double> publish_for(int leader, Seconds duration) {
  std::vector<double> latencies;
  const auto end = Clock::now() + duration;
  do {
    const auto began = Clock::now();
    send_message(leader);
    check(receive_message(leader), "recv");
    latencies.push_back(Seconds(Clock::now() - began).count() * 1000);
  } while (Clock::now() < end);
  std::ranges::sort(latencies);
  return latencies;
}

}  // namespace

int main(int count, char** arguments) {
  if (count != 4) {
    std::fputs("usage: floor_bench DIRECTORY SECONDS WARM_UP_SECONDS\n", stderr);
    return 2;
  }
  const std::string directory = arguments[1];
  const Seconds duration(std::strtod(arguments[2], nullptr));
  const Hop client = make_hop();
  const std::array peers = {make_hop(), make_hop()};
  const std::jthread first(follow, peers[0].far, Journal(directory + "/1"));
  const std::jthread second(follow, peers[1].far, Journal(directory + "/2"));
  const std::jthread leader(lead, client.far, std::array{peers[0].near, peers[1].near}, Journal(directory + "/0"));
  publish_for(client.near, Seconds(std::strtod(arguments[3], nullptr)));
  const std::clock_t cpu_before = std::clock();
  const std::vector<double> latencies = publish_for(client.near, duration);
  const double cpu_s = static_cast<double>(std::clock() - cpu_before) / CLOCKS_PER_SEC;
  shutdown(client.near, SHUT_WR);
  std::printf(R"({"events":%zu,"seconds":%f,"cpu_seconds":%f,"p50_ms":%f,"p99_ms":%f})"
              "\n",
              latencies.size(), duration.count(), cpu_s, latencies[latencies.size() / 2],
              latencies[latencies.size() * 99 / 100]);
}

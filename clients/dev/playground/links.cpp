#include "clients/dev/playground/links.hpp"

#include <netinet/tcp.h>
#include <sys/socket.h>

#include <boost/asio/buffer.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>
#include <deque>
#include <utility>

namespace weir::cli {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;
using std::chrono::milliseconds;

namespace {

/// Fits what a busy member sends between two reads.
constexpr std::size_t kLinkReadBytes = std::size_t{64} << 10U;
/// What may be on its way in one direction. A sender waits for more, as it would for a full socket.
constexpr std::size_t kLinkBytesMax = std::size_t{8} << 20U;
/// Members give up a connection on which nothing is acknowledged for this long. They cannot notice it by themselves
/// here, because this process acknowledges what they send.
constexpr std::chrono::seconds kLinkSilenceMax{5};
/// A node may call before `weir dev` has noted its process.
constexpr milliseconds kAskAgain{40};
constexpr int kAsksMax = 25;
/// The pause after a connection that could not be accepted, such as for lack of descriptors.
constexpr milliseconds kAcceptAgain{100};

tcp::endpoint loopback(std::uint16_t port) {
  return {asio::ip::address_v4::loopback(), port};
}

/// False if the other side has hung up, even if it has sent something before.
bool is_connected(tcp::socket& socket) {
  tcp_info info{};
  socklen_t size = sizeof info;
  return ::getsockopt(socket.native_handle(), IPPROTO_TCP, TCP_INFO, &info, &size) == 0 &&
         info.tcpi_state == TCP_ESTABLISHED;
}

}  // namespace

/// One connection from a member to another: the half that the member has opened, and the half from here on.
class LinkConnection : public std::enable_shared_from_this<LinkConnection> {
 public:
  /// `fault` is that of the link, and outlives the run of the io_context.
  LinkConnection(tcp::socket caller, const tcp::endpoint& callee, const LinkFault& fault)
      : fault_(fault), callee_address_(callee), caller_(std::move(caller)), callee_(caller_.get_executor()) {}

  /// Call it at the start and after each change of the link.
  void go_on() {
    if (stage_ == Stage::waiting && !fault_.is_cut) { call(); }
    if (stage_ != Stage::open) { return; }
    send(forth_);
    send(back_);
  }

  void close() {
    stage_ = Stage::closed;
    error_code ignored;  // the descriptors are released either way
    caller_.close(ignored);
    callee_.close(ignored);
    forth_.timer.cancel();
    back_.timer.cancel();
  }

 private:
  enum class Stage : std::uint8_t { waiting = 1, calling = 2, open = 3, closed = 4 };

  struct Chunk {
    std::string bytes;
    std::chrono::steady_clock::time_point due;
  };
  /// What is on its way in one direction. One read, one write and one wait at a time.
  struct Flow {
    Flow(tcp::socket& source, tcp::socket& sink) : from(source), to(sink), timer(source.get_executor()) {}
    tcp::socket& from;
    tcp::socket& to;
    asio::steady_timer timer;
    std::vector<char> room = std::vector<char>(kLinkReadBytes);
    std::deque<Chunk> chunks;
    std::size_t bytes = 0;  ///< in `chunks`
    bool reads = false;
    bool writes = false;
    bool has_ended = false;
  };

  void call() {
    if (!is_connected(caller_)) { return close(); }
    stage_ = Stage::calling;
    callee_.async_connect(callee_address_, [self = shared_from_this()](const error_code& error) {
      if (self->stage_ != Stage::calling) { return; }
      if (error) { return self->close(); }
      self->stage_ = Stage::open;
      error_code ignored;  // then small messages come late, which no member minds
      self->caller_.set_option(tcp::no_delay(true), ignored);
      self->callee_.set_option(tcp::no_delay(true), ignored);
      self->receive(self->forth_);
      self->receive(self->back_);
    });
  }

  void receive(Flow& flow) {
    if (flow.reads || flow.has_ended || flow.bytes >= kLinkBytesMax) { return; }
    flow.reads = true;
    flow.from.async_read_some(asio::buffer(flow.room),
                              [self = shared_from_this(), &flow](const error_code& error, std::size_t size) {
                                flow.reads = false;
                                if (self->stage_ != Stage::open) { return; }
                                if (error) {
                                  flow.has_ended = true;
                                } else {
                                  self->queue(flow, size);
                                }
                                self->receive(flow);
                                self->send(flow);
                              });
  }

  void queue(Flow& flow, std::size_t size) const {
    flow.bytes += size;
    flow.chunks.push_back(
        {.bytes = std::string(flow.room.data(), size), .due = std::chrono::steady_clock::now() + fault_.delay});
  }

  /// Sends what is due. A member that hangs up, or is killed, ends the connection for both once all else has arrived.
  void send(Flow& flow) {
    if (flow.writes || fault_.is_cut || stage_ != Stage::open) { return; }
    if (flow.chunks.empty()) {
      if (flow.has_ended) { close(); }
      return;
    }
    const Chunk& next = flow.chunks.front();
    if (next.due > std::chrono::steady_clock::now()) {
      flow.timer.expires_at(next.due);
      flow.timer.async_wait([self = shared_from_this(), &flow](const error_code& stopped) {
        if (!stopped) { self->send(flow); }
      });
      return;
    }
    flow.writes = true;
    asio::async_write(flow.to, asio::buffer(next.bytes),
                      [self = shared_from_this(), &flow](const error_code& error, std::size_t size) {
                        flow.writes = false;
                        if (self->stage_ != Stage::open) { return; }
                        if (error) { return self->close(); }
                        flow.bytes -= size;
                        flow.chunks.pop_front();
                        self->receive(flow);
                        self->send(flow);
                      });
  }

  const LinkFault& fault_;
  const tcp::endpoint callee_address_;
  tcp::socket caller_;
  tcp::socket callee_;
  Stage stage_ = Stage::waiting;
  Flow forth_{caller_, callee_};
  Flow back_{callee_, caller_};
};

/// Where the others call a node.
struct PlaygroundLinks::Door {
  Door(asio::io_context& io, LinkedNode to) : node(std::move(to)), acceptor(io), pause(io) {}
  LinkedNode node;
  tcp::acceptor acceptor;
  asio::steady_timer pause;
};

struct PlaygroundLinks::Link {
  Link(asio::io_context& io, std::uint16_t port) : callee(loopback(port)), patience(io) {}
  tcp::endpoint callee;
  LinkFault fault;
  std::shared_ptr<LinkConnection> connection;  ///< the latest: a member has given up the one before
  asio::steady_timer patience;                 ///< runs while the link is cut
};

PlaygroundLinks::PlaygroundLinks(asio::io_context& io, const std::vector<LinkedNode>& nodes, FindCaller find_caller)
    : io_(io), find_caller_(std::move(find_caller)) {
  for (const LinkedNode& to : nodes) {
    doors_.push_back(std::make_unique<Door>(io, to));
    for (const LinkedNode& from : nodes) {
      if (from.name == to.name) { continue; }
      links_.emplace(LinkName{.from = from.name, .to = to.name}, std::make_unique<Link>(io, to.listens_at));
    }
  }
}

PlaygroundLinks::~PlaygroundLinks() = default;

std::expected<void, std::string> PlaygroundLinks::listen() {
  for (const auto& door : doors_) {
    error_code error;
    tcp::acceptor& acceptor = door->acceptor;
    acceptor.open(tcp::v4(), error);
    if (!error) { acceptor.set_option(tcp::acceptor::reuse_address(true), error); }
    if (!error) { acceptor.bind(loopback(door->node.called_at), error); }
    if (!error) { acceptor.listen(asio::socket_base::max_listen_connections, error); }
    if (error) {
      return std::unexpected("port " + std::to_string(door->node.called_at) + " of 127.0.0.1, where others call " +
                             door->node.name + ", cannot be used: " + error.message());
    }
  }
  for (const auto& door : doors_) { accept(*door); }
  return {};
}

void PlaygroundLinks::accept(Door& door) {
  door.acceptor.async_accept([this, &door](const error_code& error, tcp::socket caller) {
    if (error == asio::error::operation_aborted) { return; }
    if (!error) {
      admit(door, std::make_shared<tcp::socket>(std::move(caller)), kAsksMax);
      return accept(door);
    }
    door.pause.expires_after(kAcceptAgain);
    door.pause.async_wait([this, &door](const error_code& stopped) {
      if (!stopped) { accept(door); }
    });
  });
}

/// Whoever is none of the nodes is hung up on.
void PlaygroundLinks::admit(const Door& door, const std::shared_ptr<tcp::socket>& caller, int asks_left) {
  error_code error;
  const auto address = caller->remote_endpoint(error);
  if (error || asks_left == 0) { return; }
  const std::string from = find_caller_(address.port(), door.node.called_at);
  const auto found = links_.find(LinkName{.from = from, .to = door.node.name});
  if (found == links_.end()) {
    const auto timer = std::make_shared<asio::steady_timer>(io_, kAskAgain);
    timer->async_wait([this, &door, caller, asks_left, timer](const error_code& stopped) {
      if (!stopped) { admit(door, caller, asks_left - 1); }
    });
    return;
  }
  Link& link = *found->second;
  if (link.connection) { link.connection->close(); }
  link.connection = std::make_shared<LinkConnection>(std::move(*caller), link.callee, link.fault);
  link.connection->go_on();
}

std::map<LinkName, LinkFault> PlaygroundLinks::faults() const {
  std::map<LinkName, LinkFault> all;
  for (const auto& [name, link] : links_) { all.emplace(name, link->fault); }
  return all;
}

void PlaygroundLinks::set(const LinkName& name, LinkFault fault) {
  Link& link = *links_.at(name);
  const bool was_cut = std::exchange(link.fault, fault).is_cut;
  if (!fault.is_cut) {
    link.patience.cancel();
  } else if (!was_cut) {
    link.patience.expires_after(kLinkSilenceMax);
    link.patience.async_wait([&link](const error_code& stopped) {
      if (!stopped && link.fault.is_cut && link.connection) { link.connection->close(); }
    });
  }
  if (link.connection) { link.connection->go_on(); }
}

void PlaygroundLinks::heal_all() {
  for (const auto& [name, link] : links_) { set(name, {}); }
}

}  // namespace weir::cli

#include "tests/broker/line_protocol.hpp"

#include <boost/asio/read_until.hpp>
#include <boost/asio/write.hpp>
#include <map>
#include <sstream>

#include "broker/runtime/hop.hpp"
#include "broker/runtime/signal.hpp"
#include "broker/service/read/subscription.hpp"
#include "broker/service/session/authentication.hpp"

namespace weir::broker::test {
namespace line_protocol {

namespace asio = boost::asio;
using asio::ip::tcp;

constexpr std::size_t kLineBytesMax = 1 << 20;

std::string error_line(const Failure& failure) {
  static const std::map<FailureKind, std::string> kNames = {{FailureKind::unauthenticated, "who"},
                                                            {FailureKind::forbidden, "denied"},
                                                            {FailureKind::id_reuse, "reused"},
                                                            {FailureKind::above_share, "busy"}};
  const auto name = kNames.find(failure.kind);
  const std::string other = failure.is_transient() ? "busy" : "failed";
  return "ERR " + (name == kNames.end() ? other : name->second) + ' ' + failure.detail + '\n';
}

std::string response_to(const Written& written) {
  if (!written) { return error_line(written.error()); }
  if (const auto* refused = std::get_if<wire::Refused>(&*written)) {
    return error_line(failure_of(*refused, Retry::safe));
  }
  return "OK " + std::to_string(std::get<wire::Published>(*written).results.front().offset.value) + '\n';
}

class Peer : public Client, public std::enable_shared_from_this<Peer> {
 public:
  Peer(tcp::socket socket, std::shared_ptr<ClientSession> session)
      : session_(std::move(session)),
        thread_(*session_->thread()),
        socket_(std::move(socket)),
        queued_(thread_.server().budget, thread_.limits().outbound_bytes_max),
        may_read_(thread_.executor()),
        has_output_(thread_.executor()) {
    thread_.add(this);
    session_->on_resume([this] { may_read_.notify(); });
  }
  ~Peer() override {
    session_->on_resume(nullptr);
    thread_.remove(this);
  }
  Peer(const Peer&) = delete;
  Peer& operator=(const Peer&) = delete;

  void start() {
    // Without tokens, anybody is admitted.
    static_cast<void>(authenticate(session_->visitor(), thread_.credentials(), {}, Purpose::reading));
    spawn(thread_.executor(), read_lines(shared_from_this()));
    spawn(thread_.executor(), write_lines(shared_from_this()));
  }

  void tick(SteadyClock::time_point now) override {
    if (!session_->visitor().has_to_leave(now)) { return; }
    send(error_line(unauthenticated()));
    drain();
  }
  [[nodiscard]] std::uint64_t number() const override { return session_->number(); }
  [[nodiscard]] ConnectionInfo describe() const override { return session_->describe("lines", queued_.bytes()); }
  void send_away() override { drain(); }
  void drain() override {
    leaves_ = true;
    has_output_.notify();
    may_read_.notify();
  }
  void kill() override {
    boost::system::error_code ignored;
    socket_.close(ignored);
    drain();
  }

 private:
  using Self = std::shared_ptr<Peer>;

  void send(const std::string& text) {
    queued_.add(text.size());
    output_ += text;
    has_output_.notify();
  }

  asio::awaitable<void> write_lines(Self /*self*/) {
    for (bool is_last = false; !is_last;) {
      co_await has_output_.wait();
      is_last = leaves_ && session_->in_flight() == 0;
      if (is_last) { send("BYE\n"); }
      const std::string text = std::exchange(output_, {});
      const auto [failed, size] = co_await asio::async_write(socket_, asio::buffer(text), kAwait);
      queued_.remove(text.size());
      may_read_.notify();
      is_last = is_last || failed;
    }
    kill();
  }

  asio::awaitable<void> read_lines(Self self) {
    std::string input;
    while (!leaves_) {
      if (session_->is_saturated() || !queued_.wants_more()) {
        co_await may_read_.wait();
        continue;
      }
      const auto [failed, size] =
          co_await asio::async_read_until(socket_, asio::dynamic_buffer(input, kLineBytesMax), '\n', kAwait);
      if (failed || leaves_) { break; }
      std::istringstream line(input.substr(0, size));
      input.erase(0, size);
      std::string verb;
      std::string name;
      std::string id;
      std::string body;
      line >> verb >> name >> id >> body;
      if (verb == "AUTH") {
        co_await sign_in(name);
      } else if (verb == "SUB") {
        co_await subscribe(name);
      } else {
        publish(self, name, id, body);
      }
    }
    drain();
  }

  asio::awaitable<void> sign_in(std::string token) {
    auto owner = co_await find_owner(session_->thread(), std::move(token));
    if (owner) {
      session_->visitor().admit(*owner);
      session_->fair().serves(*owner);
    }
    send(owner ? "OK\n" : error_line(owner.error()));
  }

  void publish(const Self& self, const std::string& topic, const std::string& id, const std::string& body) {
    wire::PublishBuilder builder;
    wire::EventView event;
    event.topic = topic;
    event.id = id;
    event.body = body;
    builder.add(event);
    auto bytes = builder.finish();
    if (!bytes || !check_topic(topic)) {
      send(error_line(bad_request("PUB takes a topic, an id and a body")));
      return;
    }
    session_->write(*std::move(bytes), {.timeout_ms = thread_.limits().publish_timeout_ms},
                    [self](const Written& written) { self->send(response_to(written)); });
  }

  asio::awaitable<void> subscribe(std::string topic) {
    ReadPlan plan;
    plan.selector = parse_selector({topic}).value();
    plan.from = FromEarliest{};
    plan.mode = Mode::stream;
    plan.limit = kNoLimit;
    plan.timeout_ms = thread_.limits().publish_timeout_ms;
    auto opened = co_await open_read(session_, std::move(plan));
    if (!opened) {
      send(error_line(opened.error()));
      co_return;
    }
    const auto subscription = std::make_shared<Subscription>(*std::move(opened));
    const ReadTurns::Size size{.events = 100, .bytes = kLineBytesMax};
    const FindRoom room = [this](const ReadBatch& /*batch*/) { return queued_.room(); };
    while (!leaves_) {
      const auto step = co_await result_of(*subscription, &Subscription::read, size, BatchEnd::anywhere, room);
      if (!step || !session_->visitor().is_admitted()) {
        send(error_line(step ? unauthenticated() : step.error()));
        break;
      }
      for (const ReadEvent& event : step->events) {
        send("EVENT " + std::to_string(event.offset.value) + ' ' + std::string(event.view().body) + '\n');
      }
      if (step->caught_up || step->full) {
        const Gateway::Watch watch = subscription->watch([this] { may_read_.notify(); });
        co_await may_read_.wait();
      }
    }
    drain();
  }

  std::shared_ptr<ClientSession> session_;
  NetThread& thread_;
  tcp::socket socket_;
  QueueShare queued_;
  std::string output_;
  Signal may_read_;
  Signal has_output_;
  bool leaves_ = false;
};

void serve(tcp::socket socket, std::shared_ptr<ClientSession> session) {
  std::make_shared<Peer>(std::move(socket), std::move(session))->start();
}

}  // namespace line_protocol

std::uint16_t open_line_port(Service& service) {
  return service
      .listen({.name = "lines",
               .address = "127.0.0.1",
               .number = 0,
               .serve = line_protocol::serve,
               .refusal_text = line_protocol::error_line})
      .value();
}

}  // namespace weir::broker::test

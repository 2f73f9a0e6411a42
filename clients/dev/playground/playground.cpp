#include "clients/dev/playground/playground.hpp"

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <boost/asio/post.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/thread_pool.hpp>
#include <boost/json/array.hpp>
#include <boost/json/serialize.hpp>
#include <charconv>
#include <csignal>
#include <cstdlib>
#include <memory>
#include <optional>
#include <utility>

#include "clients/cli/base/discovery.hpp"
#include "clients/cli/base/invocation.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cli/base/token_file.hpp"
#include "clients/cpp/text.hpp"
#include "clients/dev/leader.hpp"
#include "clients/dev/origins.hpp"
#include "clients/dev/playground/checker.hpp"
#include "clients/dev/playground/links.hpp"
#include "clients/dev/playground/nodes.hpp"
#include "clients/dev/playground/orders.hpp"
#include "clients/dev/playground/port.hpp"
#include "clients/dev/playground/watch.hpp"
#include "values/secret.hpp"

namespace weir::cli {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;
using std::chrono::milliseconds;

/// How often pages hear how nodes, links and the checker stand.
constexpr milliseconds kTellEvery{200};
/// A node that is cut off answers after the time that the request gives it, which is shorter.
constexpr std::chrono::seconds kNodeTimeout{5};
constexpr auto kPublishTimeout = "1s";
/// Requests to nodes block, and a frozen node answers none.
constexpr std::size_t kAskingThreads = 2;
constexpr std::size_t kLogEntriesShown = 60;

client::ClientOptions checker_options(const DevFile& dev, const DevAccess& access) {
  // Events have ids, so an answer that does not come soon is asked for elsewhere.
  client::ClientOptions options{.servers = {},
                                .deadline = kNodeTimeout,
                                .connect_timeout = milliseconds(500),
                                .answer_timeout = milliseconds(1'000),
                                .learning = client::Learning::off,
                                .token = access.token,
                                .ca_file = dev.ca_file};
  for (const DevNode& node : dev.nodes) {
    if (auto endpoint = client::parse_endpoint(node.http)) { options.servers.push_back(*std::move(endpoint)); }
  }
  return options;
}

std::string detail_json(std::string_view text) {
  return "{\"detail\":" + client::json_quoted(escape(text)) + "}\n";
}

/// What a node said, as it was.
PlaygroundPort::Answer passed_on(const std::expected<client::HttpResponse, client::TransportError>& answer) {
  if (!answer) {
    return {.status = 200, .body = "{\"status\":0,\"answer\":" + detail_json(answer.error().text) + "}\n"};
  }
  const std::string body = answer->body.empty() ? "null" : answer->body;
  return {.status = 200, .body = "{\"status\":" + std::to_string(answer->status) + ",\"answer\":" + body + "}\n"};
}

class Playground {
 public:
  Playground(DevFile dev, DevAccess access, const std::vector<LinkedNode>& nodes, PortRules rules, std::string run)
      : dev_(std::move(dev)),
        access_(std::move(access)),
        nodes_(Places::from_environment()),
        links_(io_, nodes, [this](std::uint16_t from, std::uint16_t to) { return nodes_.owner_of(from, to); }),
        port_(io_, std::move(rules),
              {.order = [this](const std::string& body, const PlaygroundPort::Reply& reply) { carry_out(body, reply); },
               .watched = [this](std::size_t pages) { watched(pages); }}),
        checker_(checker_options(dev_, access_), std::move(run)),
        watch_(dev_.nodes, access_,
               [this](std::string lines) { asio::post(io_, [this, told = std::move(lines)] { port_.tell(told); }); }),
        signals_(io_, SIGTERM),
        timer_(io_) {
    for (const DevNode& node : dev_.nodes) { names_.push_back(node.node); }
  }

  std::expected<void, std::string> run() {
    if (auto listening = port_.listen(); !listening) { return listening; }
    if (auto listening = links_.listen(); !listening) { return listening; }
    signals_.async_wait([this](const error_code& error, int) {
      if (!error) { make_way(); }
    });
    io_.run();
    return {};
  }

 private:
  /// The nodes are about to stop, and need each other for that. The links go on until this process is killed.
  void make_way() {
    links_.heal_all();
    port_.close();
    watched(0);
  }

  void watched(std::size_t pages) {
    if (pages > pages_) { watch_.begin(); }
    if (pages == 0) { watch_.end(); }
    pages_ = pages;
    checker_.work(pages > 0);
    tell();
  }

  void tell() {
    if (pages_ == 0) { return; }
    port_.tell(state_line());
    timer_.expires_after(kTellEvery);
    timer_.async_wait([this](const error_code& stopped) {
      if (!stopped) { tell(); }
    });
  }

  [[nodiscard]] std::string state_line() const {
    boost::json::array nodes;
    for (const std::string& name : names_) {
      const std::string_view state = to_string(nodes_.state(name));
      nodes.push_back(boost::json::object{{"node", name},
                                          {"state", boost::json::string_view(state.data(), state.size())},
                                          {"skew_ms", nodes_.skew(name).count()}});
    }
    boost::json::array links;
    for (const auto& [name, fault] : links_.faults()) {
      if (fault == LinkFault{}) { continue; }
      links.push_back(boost::json::object{
          {"from", name.from}, {"to", name.to}, {"cut", fault.is_cut}, {"delay_ms", fault.delay.count()}});
    }
    const CheckerCounts counts = checker_.counts();
    const boost::json::object checker{{"acknowledged", counts.acknowledged},
                                      {"read", counts.read},
                                      {"lost", counts.lost},
                                      {"doubled", counts.doubled}};
    const boost::json::object playground{{"nodes", nodes}, {"links", links}, {"checker", checker}};
    return boost::json::serialize(boost::json::object{{"playground", playground}}) + "\n";
  }

  void carry_out(const std::string& body, const PlaygroundPort::Reply& reply) {
    const auto order = parse_order(body, names_);
    if (!order) { return reply({.status = 400, .body = detail_json(order.error())}); }
    if (const auto* publish = std::get_if<PublishOrder>(&*order)) {
      return ask(publish->node, request(*publish), reply);
    }
    if (const auto* log = std::get_if<LogOrder>(&*order)) { return ask(log->node, request(*log), reply); }
    const auto done = std::visit([this](const auto& one) { return apply(one); }, *order);
    tell();
    if (!done) { return reply({.status = 409, .body = detail_json(done.error())}); }
    reply({.status = 200, .body = "{}\n"});
  }

  using Done = std::expected<void, std::string>;

  Done apply(const NodeOrder& order) {
    switch (order.what) {
      case NodeOrder::What::stop:
        return nodes_.stop(order.node);
      case NodeOrder::What::start:
        return nodes_.start(order.node);
      case NodeOrder::What::freeze:
        return nodes_.freeze(order.node);
      case NodeOrder::What::thaw:
        break;
    }
    return nodes_.thaw(order.node);
  }

  Done apply(const ClockOrder& order) { return nodes_.set_skew(order.node, order.ahead); }

  Done apply(const LinkOrder& order) {
    const auto faults = links_.faults();
    for (const LinkName& link : order.links) { links_.set(link, order.applied_to(faults.at(link))); }
    return {};
  }

  Done apply(const MendOrder& /*order*/) {
    links_.heal_all();
    Done done;
    for (const std::string& node : names_) {
      if (nodes_.is_kept_down(node)) {
        done = nodes_.start(node);
      } else if (nodes_.state(node) == NodeState::frozen) {
        done = nodes_.thaw(node);
      }
      if (done) { done = nodes_.set_skew(node, milliseconds(0)); }
      if (!done) { break; }
    }
    return done;
  }

  Done apply(const PublishOrder& /*order*/) { return {}; }  // carry_out() asks the node
  Done apply(const LogOrder& /*order*/) { return {}; }

  static client::HttpRequest request(const PublishOrder& order) {
    const std::string id = client::percent_encode(order.id, client::Slash::escape);
    return {.method = "POST",
            .target = client::events_target(order.topic) + "?trace=1&timeout=" + kPublishTimeout + "&id=" + id,
            .headers = {{"Content-Type", "text/plain"}},
            .body = order.data};
  }

  static client::HttpRequest request(const LogOrder& order) {
    return {.target = "/v1/raft/log?limit=" + std::to_string(kLogEntriesShown) +
                      (order.from == 0 ? "" : "&from=" + std::to_string(order.from))};
  }

  /// Asks one node and no other, on a thread that may wait.
  void ask(const std::string& name, client::HttpRequest request, const PlaygroundPort::Reply& reply) {
    const auto node = std::ranges::find(dev_.nodes, name, &DevNode::node);
    const auto endpoint = client::parse_endpoint(node->http);
    if (!endpoint) { return reply({.status = 409, .body = detail_json(endpoint.error().text)}); }
    asio::post(asking_, [this, to = *endpoint, request = std::move(request), reply] {
      client::HttpConnection connection(to, access_.token, access_.trust);
      auto answer = passed_on(connection.exchange(request, client::Clock::now() + kNodeTimeout));
      asio::post(io_, [reply, answer = std::move(answer)] { reply(answer); });
    });
  }

  const DevFile dev_;
  const DevAccess access_;
  std::vector<std::string> names_;
  asio::io_context io_{1};
  PlaygroundNodes nodes_;
  PlaygroundLinks links_;
  PlaygroundPort port_;
  PlaygroundChecker checker_;
  PlaygroundWatch watch_;
  asio::thread_pool asking_{kAskingThreads};
  asio::signal_set signals_;
  asio::steady_timer timer_;
  std::size_t pages_ = 0;
};

/// "http://127.0.0.1:41234 SECRET"
std::optional<PortRules> rules_from_environment(const DevFile& dev) {
  const char* told = std::getenv(kPlaygroundVariable);  // NOLINT(concurrency-mt-unsafe): no other thread exists
  const std::string text = told == nullptr ? "" : told;
  const std::size_t blank = text.find(' ');
  const std::size_t colon = text.rfind(':', blank);
  PortRules rules{.port = 0, .secret = {}, .origins = console_origins(dev.nodes)};
  if (blank == std::string::npos || colon == std::string::npos) { return std::nullopt; }
  std::from_chars(text.data() + colon + 1, text.data() + blank, rules.port);
  rules.secret = text.substr(blank + 1);
  return rules;
}

std::vector<LinkedNode> linked_nodes(const DevFile& dev, const std::vector<std::string>& listening) {
  std::vector<LinkedNode> nodes;
  for (const DevNode& node : dev.nodes) {
    LinkedNode linked{.name = node.node};
    if (const auto called = client::parse_endpoint(node.raft)) { linked.called_at = called->port; }
    for (const std::string& one : listening) {
      if (!one.starts_with(node.node + "=")) { continue; }
      std::from_chars(one.data() + node.node.size() + 1, one.data() + one.size(), linked.listens_at);
    }
    nodes.push_back(std::move(linked));
  }
  return nodes;
}

}  // namespace

ExitCode run_playground(const PlaygroundOptions& options) {
  auto dev = running_dev(Places::from_environment());
  if (!dev) { return refuse(dev.error()); }
  auto rules = *dev ? rules_from_environment(**dev) : std::nullopt;
  if (!rules) { return refuse("this runs within a 'weir dev --playground', which starts it"); }
  auto access = access_to(**dev, options.token_file);
  if (!access) { return report(access.error()); }
  auto run = values::random_secret();
  if (!run) { return refuse(run.error()); }
  const std::vector<LinkedNode> nodes = linked_nodes(**dev, options.nodes);
  std::signal(SIGPIPE, SIG_IGN);  // nodes and pages may hang up at any time
  // Its threads use it until the process ends.
  auto* playground = new Playground(**std::move(dev), *std::move(access), nodes, *std::move(rules), run->substr(0, 8));
  const auto served = playground->run();
  say("weir: " + escape(served ? "the playground has ended" : served.error()));
  std::_Exit(static_cast<int>(ExitCode::refused));
}

void add_playground(CLI::App& dev, ExitCode& exit_code, PlaygroundOptions& options) {
  auto* playground = dev.add_subcommand("playground", "The process between the nodes of 'weir dev --playground'");
  playground->group("");  // nobody starts it by hand
  playground->add_option("NODES", options.nodes, "Where the nodes listen for each other: n1=40001 n2=40002");
  add_token_option(*playground, options.token_file);
  playground->callback([&] { exit_code = run_playground(options); });
}

}  // namespace weir::cli

#include "bench/route.hpp"

#include <netdb.h>

#include <algorithm>
#include <utility>

#include "clients/cli/cluster/standing.hpp"

namespace weir::bench {

namespace {

/// A member that takes longer is passed over for the next.
constexpr std::chrono::seconds kAskTime{1};

/// The socket addresses of a host, as bytes; none if it cannot be resolved.
std::vector<std::string> addresses_of(const std::string& host) {
  addrinfo* found = nullptr;
  if (::getaddrinfo(host.c_str(), nullptr, nullptr, &found) != 0) { return {}; }
  std::vector<std::string> addresses;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    addresses.emplace_back(reinterpret_cast<const char*>(one->ai_addr), one->ai_addrlen);
  }
  ::freeaddrinfo(found);
  return addresses;
}

/// Whether they differ at most in how they name one host, as localhost and 127.0.0.1 do.
bool is_same_server(client::Endpoint given, const client::Endpoint& advertised) {
  const std::string host = std::exchange(given.host, advertised.host);
  if (given != advertised) { return false; }
  if (host == advertised.host) { return true; }
  const auto ours = addresses_of(host);
  return std::ranges::find_first_of(ours, addresses_of(advertised.host)) != ours.end();
}

/// Whether `given`, at which `node` has responded, is that node's own address and no other's.
bool is_own_address(const client::Endpoint& given, const std::string& node, const std::vector<Target>& nodes) {
  const auto own = std::ranges::find(nodes, node, &Target::node);
  return own != nodes.end() && std::ranges::count(nodes, own->http, &Target::http) == 1 &&
         is_same_server(given, own->http);
}

std::optional<client::ClusterView> ask_for_leader(client::HttpConnection& source) {
  const auto response = source.exchange({.target = "/v1/cluster", .headers = {{"Accept", "application/json"}}},
                                        client::Clock::now() + kAskTime);
  if (!response || response->status != 200) { return std::nullopt; }
  auto cluster = client::decode_cluster(response->body);
  if (!cluster || cluster->leader.empty()) { return std::nullopt; }
  return std::move(*cluster);
}

}  // namespace

client::Error unavailable(std::string text) {
  client::Problem problem;
  problem.status = 503;
  return {.code = client::errc::unreachable, .text = std::move(text), .problem = std::move(problem)};
}

client::Result<Targets> find_targets(client::ClientOptions options) {
  options.learning = client::Learning::off;
  client::Client broker(std::move(options));
  const auto answer = broker.get("/v1/cluster", "application/json");
  if (!answer) { return std::unexpected(answer.error()); }
  const auto cluster = client::decode_cluster(answer->body);
  if (!cluster) { return std::unexpected(cluster.error()); }
  const cli::Standing standing = cli::read_standing(answer->body);
  Targets targets{.nodes = {},
                  .durability = standing.durability.empty() ? "unknown" : standing.durability,
                  .token = broker.options().token,
                  .trust = broker.trust(),
                  .warnings = standing.durability_warnings};
  for (const auto& member : cluster->members) {
    if (const auto endpoint = client::parse_endpoint(member.http)) {
      targets.nodes.push_back({member.node, *endpoint, member.node == cluster->leader});
    }
  }
  if (targets.nodes.empty() || !targets.leader().leads) {
    return std::unexpected(unavailable("the cluster has no leader to measure; see 'weir cluster status'"));
  }
  const client::Endpoint& given = broker.members().current();
  if (!is_own_address(given, cluster->self.node, targets.nodes)) {
    targets.proxies = broker.members().all();
    std::ranges::rotate(targets.proxies, std::ranges::find(targets.proxies, given));
    return targets;
  }
  for (const Target& target : targets.nodes) {
    if (broker.members().accepts(target.http)) { continue; }
    return client::failure(client::errc::refused, "--server uses TLS, but the member " + target.node + " at " +
                                                      target.http.text() + " does not; give it a certificate");
  }
  return targets;
}

LeaderWatch::LeaderWatch(const Targets& targets)
    : is_direct_(targets.proxies.empty()),
      server_(targets.server()),
      leader_(targets.leader().node),
      asked_at_(client::Clock::now()) {
  for (const client::Endpoint& proxy : targets.proxies) { sources_.emplace_back(proxy, targets.token, targets.trust); }
  if (!is_direct_) { return; }
  // Followers first: they outlive the leader, and the requests do not count as its work.
  for (const Target& target : targets.nodes) {
    if (!target.leads) { sources_.emplace_back(target.http, targets.token, targets.trust); }
  }
  sources_.emplace_back(server_, targets.token, targets.trust);
}

bool LeaderWatch::poll(client::Clock::time_point now, std::chrono::milliseconds every) {
  if (!response_.valid()) {
    if (now < asked_at_ + every) { return false; }
    asked_at_ = now;
    response_ = std::async(std::launch::async, [this] { return ask_for_leader(sources_.front()); });
  }
  if (response_.wait_for(std::chrono::seconds(0)) != std::future_status::ready) { return false; }
  if (const auto cluster = response_.get()) { return follow(*cluster); }
  std::rotate(sources_.begin(), sources_.begin() + 1, sources_.end());
  return false;
}

bool LeaderWatch::follow(const client::ClusterView& cluster) {
  const std::uint64_t term = cluster.self.term.value_or(term_);
  if (term < term_) { return false; }
  term_ = term;
  if (std::exchange(leader_, cluster.leader) != cluster.leader) { ++changes_; }
  client::Endpoint next = sources_.front().endpoint();
  if (is_direct_) {
    const auto member = std::ranges::find(cluster.members, leader_, &client::MemberView::node);
    if (member == cluster.members.end()) { return false; }
    auto endpoint = client::parse_endpoint(member->http);
    // The token must not leave TLS.
    if (!endpoint || (server_.is_tls && !endpoint->is_tls)) { return false; }
    next = std::move(*endpoint);
  }
  return std::exchange(server_, next) != next;
}

}  // namespace weir::bench

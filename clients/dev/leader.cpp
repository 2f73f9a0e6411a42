#include "clients/dev/leader.hpp"

#include <algorithm>
#include <future>
#include <utility>

#include "clients/cli/base/token_file.hpp"
#include "clients/cpp/event_json.hpp"
#include "clients/cpp/http.hpp"
#include "clients/cpp/views.hpp"

namespace weir::cli {
namespace {

client::Result<client::ClusterView> ask(const std::string& http, const DevAccess& access, client::Deadline deadline) {
  auto endpoint = client::parse_endpoint(http);
  if (!endpoint) { return std::unexpected(std::move(endpoint.error())); }
  client::HttpConnection connection(std::move(*endpoint), access.token, access.trust);
  const auto response = connection.exchange(client::HttpRequest{.method = "GET", .target = "/v1/cluster"}, deadline);
  if (!response) { return client::failure(client::errc::unreachable, response.error().text); }
  if (response->status == 401) {
    return std::unexpected(client::refusal("", client::decode_problem(response->status, "", response->body)));
  }
  return client::decode_cluster(response->body);
}

}  // namespace

client::Result<DevAccess> access_to(const DevFile& dev, const std::string& token_flag) {
  auto token = find_token(token_flag.empty() ? dev.token_file : token_flag);
  if (!token) { return std::unexpected(std::move(token.error())); }
  return DevAccess{.token = *std::move(token), .trust = client::Trust(dev.ca_file)};
}

Leadership LeaderProbe::look(const std::vector<DevNode>& nodes) {
  const client::Deadline deadline = client::Clock::now() + patience_;
  const auto probe = [this, deadline](const std::string& http) {
    auto view = ask(http, access_, deadline);
    return std::pair(std::move(view), client::Clock::now());
  };
  std::vector<std::future<decltype(probe({}))>> probes;
  probes.reserve(nodes.size());
  for (const DevNode& node : nodes) { probes.push_back(std::async(std::launch::async, probe, node.http)); }
  Leadership found;
  for (std::size_t n = 0; n < nodes.size(); ++n) {
    const DevNode& node = nodes[n];
    const auto [view, ended_at] = probes[n].get();
    if (!view) {
      found.late += ended_at >= deadline ? 1 : 0;
      found.needs_token = found.needs_token || view.error().needs_token();
      found.answers += "\n  " + node.node + ": " + view.error().text;
      continue;
    }
    ++found.answering;
    found.applied += view->self.applied_index.value_or(0);
    const auto term = view->self.term.value_or(0);
    found.answers += "\n  " + node.node + ": " + view->self.role + " of term " + std::to_string(term);
    if (view->self.role == "leader" && (!found.known() || term > found.term)) {
      found.node = view->self.node;
      found.term = term;
    }
  }
  if (found.late > 0) { patience_ = std::min(2 * patience_, kPatienceMax); }
  return found;
}

Leadership LeaderProbe::look_patiently(const std::vector<DevNode>& nodes) {
  while (true) {
    const bool is_last = patience_ == kPatienceMax;
    Leadership found = look(nodes);
    if (found.known() || found.late == 0 || is_last) { return found; }
  }
}

}  // namespace weir::cli

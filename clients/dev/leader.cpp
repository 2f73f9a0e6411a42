#include "clients/dev/leader.hpp"

#include "clients/cli/base/token_file.hpp"
#include "clients/cpp/event_json.hpp"
#include "clients/cpp/http.hpp"
#include "clients/cpp/views.hpp"

namespace weir::cli {
namespace {

/// A node on this machine answers in well under a millisecond; one that hangs must not hide the others.
constexpr std::chrono::milliseconds kAnswerTimeout{250};

client::Result<client::ClusterView> ask(const std::string& http, const DevAccess& access) {
  auto endpoint = client::parse_endpoint(http);
  if (!endpoint) { return std::unexpected(std::move(endpoint.error())); }
  client::HttpConnection connection(std::move(*endpoint), access.token, access.trust);
  const auto response = connection.exchange(client::HttpRequest{.method = "GET", .target = "/v1/cluster"},
                                            client::Clock::now() + kAnswerTimeout);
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

Leadership look_for_leader(const std::vector<DevNode>& nodes, const DevAccess& access) {
  Leadership found;
  for (const auto& node : nodes) {
    const auto view = ask(node.http, access);
    if (!view) {
      found.needs_token = found.needs_token || view.error().needs_token();
      found.answers += "\n  " + node.node + ": " + view.error().text;
      continue;
    }
    ++found.answering;
    const auto term = view->self.term.value_or(0);
    found.answers += "\n  " + node.node + ": " + view->self.role + " of term " + std::to_string(term);
    if (view->self.role == "leader" && (!found.known() || term > found.term)) {
      found.node = view->self.node;
      found.term = term;
    }
  }
  return found;
}

}  // namespace weir::cli

#include "broker/http/routes/member_address.hpp"

#include <algorithm>
#include <optional>

namespace weir::broker::http {

namespace {

bool is_this_machine(const Endpoint& endpoint) {
  return is_loopback(endpoint) || endpoint.host == "localhost";
}

/// The member's port as this node can dial it; nullopt if it is unknown, or on another machine's loopback.
std::optional<WebAddress> listening_address(const MemberStatus& member) {
  auto listening = parse_web_address(member.http_listen);
  const auto raft = values::parse_address(member.raft_address);
  if (!listening || !raft) { return std::nullopt; }
  if (is_wildcard(listening->endpoint)) { listening->endpoint.host = raft->host; }
  if (is_this_machine(listening->endpoint) && !is_this_machine(*raft)) { return std::nullopt; }
  return *listening;
}

}  // namespace

std::expected<WebAddress, std::string> member_address(const NodeStatus& status, const MemberStatus& member,
                                                      Scheme own) {
  const auto advertised = parse_web_address(member.http_address);
  if (!advertised) { return std::unexpected("it states no HTTP address"); }
  const bool is_shared = std::ranges::count(status.members, member.http_address, &MemberStatus::http_address) > 1;
  if (!is_shared && advertised->scheme == own) { return *advertised; }
  const auto listening = listening_address(member);
  if (listening && listening->scheme == own && (is_shared || is_this_machine(listening->endpoint))) {
    return *listening;
  }
  if (is_shared) { return std::unexpected("it can only be reached through a proxy that serves other members too"); }
  if (advertised->scheme == Scheme::https) { return *advertised; }
  return std::unexpected("its port is not encrypted, and this node sends tokens only over HTTPS");
}

}  // namespace weir::broker::http

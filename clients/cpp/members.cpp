#include "clients/cpp/members.hpp"

#include <algorithm>
#include <utility>

#include "values/typed.hpp"

namespace weir::client {
namespace {

void add_new(std::vector<Endpoint>& all, const Endpoint& endpoint) {
  if (all.size() < Members::kMembersMax && std::ranges::find(all, endpoint) == all.end()) { all.push_back(endpoint); }
}

}  // namespace

Members::Members(std::vector<Endpoint> given) : given_(std::move(given)) {
  for (const auto& endpoint : given_) { add_new(all_, endpoint); }
}

bool Members::has(const Endpoint& endpoint) const {
  return std::ranges::find(all_, with_given_path(endpoint)) != all_.end();
}

Endpoint Members::with_given_path(Endpoint named) const {
  named.stays_plain = !named.is_tls;
  if (!named.path.empty() || std::ranges::find(given_, named) != given_.end()) { return named; }
  const auto given = std::ranges::find_if(given_, [&named](const Endpoint& one) {
    return one.is_tls == named.is_tls && one.port == named.port && values::lower(one.host) == values::lower(named.host);
  });
  if (given != given_.end() && !given->path.empty()) {
    named.host = given->host;
    named.path = given->path;
  }
  return named;
}

bool Members::accepts(const Endpoint& endpoint) const {
  return endpoint.is_tls || std::ranges::none_of(given_, &Endpoint::is_tls) ||
         std::ranges::find(given_, with_given_path(endpoint)) != given_.end();
}

std::string Members::left_out() const {
  std::string names;
  for (const auto& endpoint : plain_) { names += (names.empty() ? "" : ", ") + endpoint.text(); }
  return names.empty() ? names : "not used, as a token for https servers is never sent without TLS: " + names;
}

void Members::learn(const std::vector<Endpoint>& cluster) {
  const Endpoint here = current();
  all_.clear();
  plain_.clear();
  for (const auto& endpoint : given_) { add_new(all_, endpoint); }
  for (const auto& endpoint : cluster) { add_new(accepts(endpoint) ? all_ : plain_, with_given_path(endpoint)); }
  prefer(here);
}

bool Members::recognize(std::string_view cluster_id) {
  if (cluster_id.empty()) { return true; }
  if (cluster_id_.empty()) { cluster_id_ = cluster_id; }
  if (cluster_id != cluster_id_) { return false; }
  only_others_since_.reset();
  return true;
}

std::optional<std::chrono::steady_clock::time_point> Members::note_other_cluster() {
  return std::exchange(only_others_since_, only_others_since_.value_or(std::chrono::steady_clock::now()));
}

void Members::move_on(Why why) {
  current_ = (current_ + 1) % all_.size();
  refused_ = why == Why::certificate_refused ? refused_ + 1 : 0;
}

void Members::prefer(const Endpoint& endpoint) {
  if (!accepts(endpoint)) { return; }
  const Endpoint member = with_given_path(endpoint);
  add_new(all_, member);
  const auto found = std::ranges::find(all_, member);
  current_ = found == all_.end() ? 0 : static_cast<std::size_t>(found - all_.begin());
}

}  // namespace weir::client

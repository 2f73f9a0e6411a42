#include "broker/http/routes/route.hpp"

namespace weir::broker::http {

std::optional<wire::Verb> verb_of(Needs needs) {
  switch (needs) {
    case Needs::nothing:
    case Needs::token:
      return std::nullopt;
    case Needs::metrics:
      return wire::Verb::metrics;
    case Needs::publish:
      return wire::Verb::publish;
    case Needs::subscribe:
      return wire::Verb::subscribe;
    case Needs::group:
      return wire::Verb::group;
    case Needs::topic:
      return wire::Verb::topic;
    case Needs::revoke:
      return wire::Verb::revoke;
    case Needs::admin:
      break;
  }
  return wire::Verb::admin;
}

std::vector<Route> all_routes() {
  std::vector<Route> all;
  for (const Route& route : route_table()) {
    if (route.method != Method::options) { all.push_back(route); }
    if (route.is(kWithHead)) { all.emplace_back(route).method = Method::head; }
  }
  return all;
}

}  // namespace weir::broker::http

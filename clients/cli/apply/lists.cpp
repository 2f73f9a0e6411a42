#include "clients/cli/apply/lists.hpp"

#include <utility>

#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/text.hpp"

namespace weir::cli {

client::Result<boost::json::object> get_object(client::Client& broker, std::string_view target) {
  const auto response = broker.get(target, "application/json");
  if (!response) { return std::unexpected(response.error()); }
  auto object = client::json_object(response->body);
  if (!object) { return client::not_a("an object", response->body); }
  return *std::move(object);
}

client::Result<void> for_each_listed(client::Client& broker, const ApiList& list,
                                     const std::function<void(const Declaration&)>& visit, std::string_view prefix) {
  std::string after;
  do {
    std::string target(list.target);
    if (!prefix.empty()) { client::add_parameter(target, "prefix", prefix); }
    if (!after.empty()) { client::add_parameter(target, "after", after); }
    const auto page = get_object(broker, target);
    if (!page) { return std::unexpected(page.error()); }
    if (!page->contains(list.member)) { return client::not_a("a list", target); }
    for (const auto& row :
         client::list_from(*page, list.member, [](const boost::json::object& each) { return each; })) {
      if (client::text_or(row, "kind") == "kafka") { continue; }
      const boost::json::object shown = row.contains("settings") ? client::object_from(row, "settings") : row;
      visit({.kind = list.kind, .name = client::text_or(row, list.name), .members = settings_in(list.kind, shown)});
    }
    after = client::text_or(*page, "next_after");
  } while (!after.empty());
  return {};
}

}  // namespace weir::cli

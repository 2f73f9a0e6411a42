#include "broker/http/websocket/ws_cloud.hpp"

#include <utility>

#include "broker/http/api/cloud_event.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/service/write/json_check.hpp"

namespace weir::broker::http {

CloudMessages::CloudMessages(const Request& request, const std::optional<std::string>& name)
    : connection_(request.field("sec-websocket-key").value_or("")), topic_(name.value_or("")) {
  if (!topic_.empty()) { return; }
  const auto given = request.read_url({in::kTopics}, Unknown::ignored);
  if (const auto topics = given.value_or(Inputs())[in::kTopics]; topics.size() == 1) { topic_ = topics.front(); }
}

WsOperation CloudMessages::parse(std::string_view text, const HttpLimits& limits) {
  const std::uint64_t rid = ++received_;
  if (auto checked = check_json(text, limits.json_depth_max + 1); !checked) {
    return WsRefused{.rid = rid, .sid = {}, .failure = bad_request(std::move(checked.error()))};
  }
  auto event = event_from_cloud(text, limits);
  if (!event) { return WsRefused{.rid = rid, .sid = {}, .failure = std::move(event.error())}; }
  if (event->topic.empty()) { event->topic = topic_; }
  if (event->topic.empty()) {
    return WsRefused{.rid = rid,
                     .sid = {},
                     .failure = bad_request("name the event's topic in the URL, or in its attribute 'weirtopic'")};
  }
  return publish_of(*std::move(event), rid, std::nullopt);
}

void CloudMessages::append(std::string& out, std::string_view message) {
  // Every message begins with its name: {"op":"gap",…}
  constexpr std::string_view kBegin = R"({"op":")";
  message.remove_prefix(kBegin.size());
  const std::string name(message.substr(0, message.find('"')));
  message.remove_prefix(name.size() + 1);
  if (name == "subscribed" || name == "caught-up") { return; }
  if (name == "event") {
    // ,"sid":0,"specversion":…
    out += '{';
    out += message.substr(message.find(',', 1) + 1);
    return;
  }
  if (message.starts_with(',')) { message.remove_prefix(1); }
  JsonObject event(out);
  event.text("specversion", "1.0").text("id", connection_ + '-' + std::to_string(++sent_)).text("source", "/v1/ws");
  event.text("type", "weir." + name).text("datacontenttype", "application/json");
  event.raw("data", "{" + std::string(message)).end();
}

}  // namespace weir::broker::http

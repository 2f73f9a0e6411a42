#include "bench/options.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "bench/http_text.hpp"
#include "bench/protocols.hpp"
#include "clients/cpp/text.hpp"

namespace weir::bench {

namespace {

constexpr std::array<std::pair<Protocol, std::string_view>, 4> kProtocols = {
    {{Protocol::http, "http"}, {Protocol::ndjson, "ndjson"}, {Protocol::ws, "ws"}, {Protocol::bin, "bin"}}};
constexpr std::array<std::pair<Work, std::string_view>, 4> kWorks = {
    {{Work::pub, "pub"}, {Work::sub, "sub"}, {Work::e2e, "e2e"}, {Work::fanout, "fanout"}}};

}  // namespace

std::string_view to_string(Work work) {
  return std::ranges::find(kWorks, work, &std::pair<Work, std::string_view>::first)->second;
}

std::string_view to_string(Protocol protocol) {
  return std::ranges::find(kProtocols, protocol, &std::pair<Protocol, std::string_view>::first)->second;
}

std::optional<Protocol> protocol_of(std::string_view name) {
  const auto* const found = std::ranges::find(kProtocols, name, &std::pair<Protocol, std::string_view>::second);
  if (found == kProtocols.end()) { return std::nullopt; }
  return found->first;
}

const Target& Targets::leader() const {
  const auto found = std::ranges::find(nodes, true, &Target::leads);
  return found == nodes.end() ? nodes.front() : *found;
}

std::shared_ptr<Topics> make_topics(const BenchOptions& options) {
  if (options.protocol != Protocol::ws) { return std::make_shared<Topics>(options.topic, options.topics); }
  const std::string quoted = client::json_quoted(options.topic);
  return std::make_shared<Topics>(quoted.substr(1, quoted.size() - 2), options.topics);
}

std::unique_ptr<PublishProtocol> make_publish_protocol(Protocol protocol, const client::Endpoint& server,
                                                       std::shared_ptr<Topics> topics, std::string_view token) {
  ServerText text = server_text(server, token);
  if (protocol == Protocol::http) { return make_single_publish(std::move(text), std::move(topics)); }
  if (protocol == Protocol::ndjson) { return make_ndjson_publish(std::move(text), std::move(topics)); }
  if (protocol == Protocol::bin) { return make_bin_publish(std::move(text), std::move(topics)); }
  return make_json_publish(std::move(text), std::move(topics));
}

std::unique_ptr<ReadProtocol> make_read_protocol(Protocol protocol, const client::Endpoint& server,
                                                 const std::string& topic, std::string_view from,
                                                 std::string_view token) {
  const ServerText text = server_text(server, token);
  if (protocol == Protocol::bin) { return make_bin_read(text, topic, from); }
  if (protocol == Protocol::ws) { return make_json_read(text, topic, from); }
  return make_ndjson_read(text, topic, from);
}

}  // namespace weir::bench

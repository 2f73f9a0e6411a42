// The protocols of bench/protocol.hpp, one by one. Private to bench/*.cpp.
#pragma once

#include <memory>
#include <string>

#include "bench/http_text.hpp"
#include "bench/protocol.hpp"

namespace weir::bench {

[[nodiscard]] std::unique_ptr<PublishProtocol> make_single_publish(ServerText server, std::shared_ptr<Topics> topics);
[[nodiscard]] std::unique_ptr<PublishProtocol> make_ndjson_publish(ServerText server, std::shared_ptr<Topics> topics);
[[nodiscard]] std::unique_ptr<PublishProtocol> make_json_publish(ServerText server, std::shared_ptr<Topics> topics);
[[nodiscard]] std::unique_ptr<PublishProtocol> make_bin_publish(ServerText server, std::shared_ptr<Topics> topics);
[[nodiscard]] std::unique_ptr<ReadProtocol> make_ndjson_read(const ServerText& server, const std::string& topic,
                                                             std::string_view from);
[[nodiscard]] std::unique_ptr<ReadProtocol> make_json_read(const ServerText& server, const std::string& topic,
                                                           std::string_view from);
[[nodiscard]] std::unique_ptr<ReadProtocol> make_bin_read(const ServerText& server, const std::string& topic,
                                                          std::string_view from);

}  // namespace weir::bench

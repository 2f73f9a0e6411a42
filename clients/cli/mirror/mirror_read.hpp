// The reads by which a mirror learns the state of a cluster. The thread rule is that of the Client.
#pragma once

#include <string_view>

#include "clients/cpp/client.hpp"

namespace weir::cli {

/// Refuses a cluster whose brokers could drop fields of events or settings in silence.
[[nodiscard]] client::Result<void> check_feature_level(client::Client& broker);

/// Reads up to one event, linearizably. A topic that does not exist is empty. The response has a Weir-Cursor.
[[nodiscard]] client::Result<client::HttpResponse> read_one_event(client::Client& broker, std::string_view pattern,
                                                                  std::string_view from, std::string_view accept);

}  // namespace weir::cli

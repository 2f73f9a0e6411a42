// Makes many independent requests over several connections, so that they share the leader's fsyncs. It shows its
// progress if stderr is a terminal. Main thread only.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <optional>
#include <string_view>

#include "clients/cpp/client.hpp"

namespace weir::cli {

class RequestPool {
 public:
  explicit RequestPool(const client::ClientOptions& options) { clients_.emplace_back(options); }

  [[nodiscard]] client::Client& client() { return clients_.front(); }

  using Job = std::function<client::Result<void>(client::Client& broker, std::size_t number)>;
  struct Failed {
    std::size_t number = 0;
    client::Error error;
  };
  /// Calls `job` with each number below `count`, on several threads. No job begins after one has failed. Returns the
  /// failure with the lowest number.
  [[nodiscard]] std::optional<Failed> run(std::string_view activity, std::size_t count, const Job& job);

 private:
  std::deque<client::Client> clients_;
};

}  // namespace weir::cli

// Resolves the name of the bucket's host. The system's resolver cannot be interrupted, so it runs on a thread that a
// caller can leave behind. Callers share the lookup in flight, so there is at most one such thread. Any thread.
#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <future>
#include <mutex>
#include <utility>
#include <vector>

#include "broker/runtime/endpoint.hpp"
#include "broker/s3/call_timer.hpp"
#include "broker/s3/failure.hpp"

namespace weir::broker::s3 {

using Addresses = std::vector<boost::asio::ip::tcp::endpoint>;

class NameLookup {
 public:
  explicit NameLookup(Endpoint endpoint) : endpoint_(std::move(endpoint)) {}

  [[nodiscard]] Attempted<Addresses> resolve(const CallTimer& timer);

 private:
  [[nodiscard]] std::shared_future<Attempted<Addresses>> join_or_begin();

  Endpoint endpoint_;
  std::mutex mutex_;
  std::shared_future<Attempted<Addresses>> latest_;
};

}  // namespace weir::broker::s3

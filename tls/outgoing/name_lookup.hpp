// Resolves the name of one host. The system's resolver cannot be interrupted, so it runs on a thread that a caller can
// leave behind. Callers share the lookup in flight, so there is at most one such thread. Any thread.
#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <future>
#include <mutex>
#include <utility>
#include <vector>

#include "tls/outgoing/message.hpp"
#include "tls/outgoing/timer.hpp"
#include "values/address.hpp"

namespace weir::outgoing {

using Addresses = std::vector<boost::asio::ip::tcp::endpoint>;

/// Asks the system's resolver, on a thread of its own.
[[nodiscard]] std::shared_future<Result<Addresses>> begin_lookup(const values::Address& host);

class NameLookup {
 public:
  explicit NameLookup(values::Address host) : host_(std::move(host)) {}

  /// In the order in which to try them.
  [[nodiscard]] Result<Addresses> resolve(const Timer& timer);
  /// These took no connection while another one did. They come last from now on, so that not every connection waits
  /// for them.
  void avoid(Addresses failed);

 private:
  [[nodiscard]] std::shared_future<Result<Addresses>> join_or_begin();

  values::Address host_;
  std::mutex mutex_;
  std::shared_future<Result<Addresses>> latest_;
  Addresses avoided_;
};

}  // namespace weir::outgoing

// Signs and sends requests to the bucket's server, and retries them. All of weir's requests are idempotent. Any thread.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "broker/s3/bucket_address.hpp"
#include "broker/s3/connection_pool.hpp"
#include "broker/s3/credentials.hpp"
#include "broker/s3/failure.hpp"
#include "broker/s3/signature.hpp"

namespace weir::broker::s3 {

/// A response with the status 2xx, whose body has not been read.
struct Response {
  const ResponseHead& head;
  Connection& connection;
  const Signed& request;
};

class Transport {
 public:
  /// Called once for each attempt that gets a 2xx. Its failures are retried like any other.
  using Reader = std::function<Attempted<void>(const Response&)>;

  Transport(const BucketAddress& address, tls::SharedContext trust, std::unique_ptr<CredentialSource> credentials);

  /// `response_bytes`: how long a body is expected, which extends the time that the call may take.
  [[nodiscard]] Attempted<void> call(Request request, const Reader& read, std::uint64_t response_bytes = 0);
  /// Calls in flight fail soon, and later ones at once.
  void close();

 private:
  [[nodiscard]] Attempted<void> attempt(Request request, const Reader& read, CallTimer& timer);
  /// Leaves in `connection` the one that has the response.
  [[nodiscard]] Attempted<ResponseHead> exchange(const Request& request, std::unique_ptr<Connection>& connection,
                                                 CallTimer& timer);
  [[nodiscard]] Failure read_failure(const Response& response) const;
  void back_off(int retry);

  std::string authority_;
  std::string region_;
  std::unique_ptr<CredentialSource> credentials_;
  ConnectionPool pool_;
  std::atomic<bool> is_closed_ = false;
  std::mutex mutex_;
  std::condition_variable closed_;
};

}  // namespace weir::broker::s3

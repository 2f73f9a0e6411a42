// Signs and sends requests to the bucket's server, and retries them. All of weir's requests are idempotent. Any thread.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>

#include "broker/s3/bucket_address.hpp"
#include "broker/s3/credentials.hpp"
#include "broker/s3/failure.hpp"
#include "broker/s3/response.hpp"
#include "broker/s3/signature.hpp"
#include "tls/outgoing/client.hpp"

namespace weir::broker::s3 {

class Transport {
 public:
  /// Called once for each attempt that gets a 2xx. Its failures are retried like any other.
  using Reader = std::function<Attempted<void>(const Response&)>;

  Transport(const BucketAddress& address, outgoing::Server server, std::unique_ptr<CredentialSource> credentials);

  /// `response_bytes`: how long a body is expected, which extends the time that the call may take.
  [[nodiscard]] Attempted<void> call(Request request, const Reader& read, std::uint64_t response_bytes = 0);
  /// Calls in flight fail soon, and later ones at once.
  void close();
  [[nodiscard]] std::string complaint() const { return credentials_->complaint(); }

 private:
  [[nodiscard]] Attempted<void> attempt(Request request, const Reader& read, outgoing::Timer& timer);
  [[nodiscard]] Attempted<Credentials> access_key(const outgoing::Timer& timer);
  [[nodiscard]] Failure read_failure(const Response& response, const outgoing::Timer& timer);
  void back_off(int retry);

  std::string authority_;
  std::string region_;
  std::unique_ptr<CredentialSource> credentials_;
  outgoing::Client client_;
  std::stop_source closing_;
  std::mutex mutex_;
  std::condition_variable_any closed_;
};

}  // namespace weir::broker::s3

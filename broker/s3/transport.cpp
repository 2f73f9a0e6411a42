#include "broker/s3/transport.hpp"

#include <algorithm>
#include <array>
#include <random>
#include <utility>

#include "broker/s3/documents.hpp"

namespace weir::broker::s3 {
namespace {

/// The backoff doubles, so all retries together wait for 0.5 to 1 s. Longer outages are the caller's business.
constexpr int kRetriesMax = 5;
constexpr int kFirstBackoffMs = 32;
/// About as many as threads call at once.
constexpr std::size_t kIdleConnectionsMax = 16;

/// Far above the latency of a healthy server, and short enough for a reader to get its 503.
constexpr std::chrono::seconds kSilenceMax{10};
/// These three end a transfer that trickles. The base is for a large copy, during which the server sends blanks.
constexpr std::chrono::seconds kCallMax{120};
constexpr std::uint64_t kBytesPerSMin = std::uint64_t{64} << 10U;
constexpr std::uint64_t kTransferSMax = 3600;

/// With these, a server refuses the key itself: it has expired, or was withdrawn.
constexpr std::array<std::string_view, 5> kStaleKeyCodes = {"ExpiredToken", "InvalidToken", "InvalidTokenId",
                                                            "InvalidAccessKeyId", "TokenRefreshRequired"};

bool is_transient(const Failure& failure) {
  return failure.cause == Cause::network || failure.cause == Cause::server;
}

outgoing::Timer::Limits limits_for(std::uint64_t bytes) {
  return {.total = kCallMax + std::chrono::seconds(std::min(bytes / kBytesPerSMin, kTransferSMax)),
          .silence = kSilenceMax};
}

}  // namespace

Transport::Transport(const BucketAddress& address, outgoing::Server server,
                     std::unique_ptr<CredentialSource> credentials)
    : authority_(address.authority),
      region_(address.region),
      credentials_(std::move(credentials)),
      client_(std::move(server), kIdleConnectionsMax) {}

Attempted<void> Transport::call(Request request, const Reader& read, std::uint64_t response_bytes) {
  request.headers["host"] = authority_;
  if (!closing_.stop_requested()) { add_checksums(request); }
  outgoing::Timer timer(limits_for(request.body.size() + response_bytes), closing_.get_token());
  for (int retry = 0; !timer.is_over(); ++retry) {
    auto result = attempt(request, read, timer);
    if (result || !is_transient(result.error())) { return result; }
    if (timer.is_over()) { break; }
    if (retry == kRetriesMax) { return result; }
    back_off(retry);
    timer.begin_attempt();
  }
  return std::unexpected(Failure{Cause::network, timer.why_over()});
}

Attempted<void> Transport::attempt(Request request, const Reader& read, outgoing::Timer& timer) {
  auto key = access_key(timer);
  if (!key) { return std::unexpected(key.error()); }
  const Signed with{.credentials = *std::move(key), .region = region_, .at = std::time(nullptr)};
  sign(request, with.credentials, with.region, with.at);
  auto received = client_.send({.method = request.method,
                                .target = target_of(request),
                                .headers = outgoing::Headers(request.headers.begin(), request.headers.end()),
                                .body = request.body},
                               timer);
  if (!received) { return std::unexpected(failure_of(received.error())); }
  const Response response(*received, with);
  if (response.head.status / 100 != 2) { return std::unexpected(read_failure(response, timer)); }
  if (received->head().is_early) {
    return std::unexpected(Failure{Cause::network, "the server confirms a request that it has not taken whole"});
  }
  return read(response);
}

Attempted<Credentials> Transport::access_key(const outgoing::Timer& timer) {
  Credentials key = credentials_->current();
  if (!key.key_id.empty()) { return key; }
  if (credentials_->replace(key, timer)) { return credentials_->current(); }
  const std::string complaint = credentials_->complaint();
  const std::string why = complaint.empty() && timer.is_over() ? timer.why_over() : complaint;
  return std::unexpected(Failure{Cause::unreachable, "there is no access key yet: " + why});
}

Failure Transport::read_failure(const Response& response, const outgoing::Timer& timer) {
  const auto document = response.read_document();
  const ErrorDocument error = parse_error(document.value_or("")).value_or(ErrorDocument{});
  Failure failure = failure_of(response.head, error, response.request);
  if (!document && is_transient(document.error())) { failure.cause = Cause::network; }
  if (failure.cause != Cause::refused) { return failure; }
  const bool is_stale = std::ranges::find(kStaleKeyCodes, error.code) != kStaleKeyCodes.end();
  // AWS refuses a revoked session like any request that a policy denies. A response to HEAD has no code.
  if (!is_stale && response.head.status == 403) { credentials_->renew_soon(); }
  if (is_stale && credentials_->replace(response.request.credentials, timer)) {
    failure.cause = Cause::server;
  } else if (const std::string complaint = credentials_->complaint(); !complaint.empty()) {
    failure.text += "; the previous access key is still in use, because " + complaint;
  }
  return failure;
}

void Transport::back_off(int retry) {
  const int longest_ms = kFirstBackoffMs << retry;
  std::random_device random;
  const std::chrono::milliseconds pause(std::uniform_int_distribution(longest_ms / 2, longest_ms)(random));
  std::unique_lock lock(mutex_);
  closed_.wait_for(lock, closing_.get_token(), pause, [] { return false; });
}

void Transport::close() {
  closing_.request_stop();
  client_.close_idle();
}

}  // namespace weir::broker::s3

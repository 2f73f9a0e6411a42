#include "broker/s3/transport.hpp"

#include <random>
#include <utility>

#include "broker/s3/documents.hpp"

namespace weir::broker::s3 {
namespace {

/// The backoff doubles, so all retries together wait for 0.5 to 1 s. Longer outages are the caller's business.
constexpr int kRetriesMax = 5;
constexpr int kFirstBackoffMs = 32;

bool is_transient(const Failure& failure) {
  return failure.cause == Cause::network || failure.cause == Cause::server;
}

}  // namespace

Transport::Transport(const BucketAddress& address, tls::SharedContext trust,
                     std::unique_ptr<CredentialSource> credentials)
    : authority_(address.authority),
      region_(address.region),
      credentials_(std::move(credentials)),
      pool_(address.server.endpoint, std::move(trust)) {}

Attempted<void> Transport::call(Request request, const Reader& read, std::uint64_t response_bytes) {
  request.headers["host"] = authority_;
  request.headers["x-amz-content-sha256"] = is_closed_ ? "" : payload_hash(request.body);
  CallTimer timer(is_closed_, request.body.size() + response_bytes);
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

Attempted<void> Transport::attempt(Request request, const Reader& read, CallTimer& timer) {
  const Signed with{.credentials = credentials_->current(), .region = region_, .at = std::time(nullptr)};
  sign(request, with.credentials, with.region, with.at);
  std::unique_ptr<Connection> connection;
  const auto head = exchange(request, connection, timer);
  if (!head) { return std::unexpected(head.error()); }
  const Response response{.head = *head, .connection = *connection, .request = with};
  auto result = head->status / 100 == 2 ? read(response) : std::unexpected(read_failure(response));
  pool_.give_back(std::move(connection));
  return result;
}

Attempted<ResponseHead> Transport::exchange(const Request& request, std::unique_ptr<Connection>& connection,
                                            CallTimer& timer) {
  connection = pool_.take();
  if (connection) {
    auto head = connection->exchange(request, timer);
    // The server may have closed an idle connection, which costs neither a retry nor a backoff.
    if (head || timer.is_over()) { return head; }
  }
  auto opened = pool_.connect(timer);
  if (!opened) { return std::unexpected(opened.error()); }
  connection = *std::move(opened);
  return connection->exchange(request, timer);
}

Failure Transport::read_failure(const Response& response) const {
  const auto document = response.connection.read_document();
  const ErrorDocument error = parse_error(document.value_or("")).value_or(ErrorDocument{});
  Failure failure = failure_of(response.head, error, response.request);
  if (!document && is_transient(document.error())) { failure.cause = Cause::network; }
  const std::string complaint = credentials_->complaint();
  if (failure.cause == Cause::refused && !complaint.empty()) {
    failure.text += "; the previous access key is still in use, because " + complaint;
  }
  return failure;
}

void Transport::back_off(int retry) {
  const int longest_ms = kFirstBackoffMs << retry;
  std::random_device random;
  const std::chrono::milliseconds pause(std::uniform_int_distribution(longest_ms / 2, longest_ms)(random));
  std::unique_lock lock(mutex_);
  closed_.wait_for(lock, pause, [this] { return is_closed_.load(); });
}

void Transport::close() {
  {
    const std::scoped_lock lock(mutex_);
    is_closed_ = true;
  }
  closed_.notify_all();
  pool_.clear();
}

}  // namespace weir::broker::s3

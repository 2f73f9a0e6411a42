#include "broker/s3/s3_client.hpp"

#include <atomic>
#include <utility>

#include "broker/s3/bucket_address.hpp"
#include "broker/s3/documents.hpp"
#include "broker/s3/ranged_read.hpp"
#include "broker/s3/transport.hpp"

namespace weir::broker {
namespace s3 {
namespace {

/// A server may return empty pages while it skips delete markers. This bounds one that never gets further.
constexpr int kEmptyPagesMax = 100;

template <class T>
using Stored = std::expected<T, storage::Error>;

/// For requests whose success has no body. S3 can report an error after it has sent the status 200.
Attempted<std::string> read_result(const Response& response) {
  auto document = response.read_document();
  if (!document || document->empty()) { return document; }
  const auto error = parse_error(*document);
  if (error) { return std::unexpected(failure_of(response.head, *error, response.request)); }
  return document;
}

Attempted<void> read_no_result(const Response& response) {
  const auto document = read_result(response);
  if (!document) { return std::unexpected(document.error()); }
  return {};
}

Attempted<void> read_copy_result(const Response& response) {
  const auto document = read_result(response);
  if (!document) { return std::unexpected(document.error()); }
  if (is_copy_result(*document)) { return {}; }
  return std::unexpected(Failure{Cause::server, "the response does not confirm the copy"});
}

/// For requests that create an object. A copy does not inherit them.
Fields encryption_headers(const BucketSettings& settings) {
  Fields headers;
  if (!settings.encryption.empty()) { headers["x-amz-server-side-encryption"] = settings.encryption; }
  if (!settings.kms_key.empty()) { headers["x-amz-server-side-encryption-aws-kms-key-id"] = settings.kms_key; }
  return headers;
}

class Client final : public storage::ObjectStore {
 public:
  Client(BucketAddress address, Fields encryption, outgoing::Server server,
         std::unique_ptr<CredentialSource> credentials)
      : address_(std::move(address)),
        encryption_(std::move(encryption)),
        transport_(address_, std::move(server), std::move(credentials)) {}

  std::string warning() const override {
    const std::string why = transport_.complaint();
    return why.empty() ? why : "the access key of the bucket cannot be renewed: " + why;
  }

  bool keeps_versions() const override { return keeps_versions_; }

  Stored<void> put(const std::string& key, std::string_view bytes) override {
    const auto read = [this](const Response& response) {
      // Without versioning, or while it is suspended, an object has no version or this one.
      if (!response.head.version_id.empty() && response.head.version_id != "null") { keeps_versions_ = true; }
      return read_no_result(response);
    };
    const auto done =
        transport_.call({.method = "PUT", .path = path_of(key), .headers = encryption_, .body = bytes}, read);
    if (!done) { return failed("PUT", key, done.error()); }
    return {};
  }

  Stored<std::string> get(const std::string& key, std::uint64_t offset, std::uint64_t size) override {
    std::string bytes;
    const auto read = [&](const Response& response) -> Attempted<void> {
      auto range = read_range(response, offset, size);
      if (!range) { return std::unexpected(range.error()); }
      bytes = *std::move(range);
      return {};
    };
    const auto done = transport_.call(
        {.method = "GET", .path = path_of(key), .headers = {{"range", range_header(offset, size)}}}, read, size);
    if (!done) { return failed("GET", key, done.error()); }
    return bytes;
  }

  Stored<std::uint64_t> size_of(const std::string& key) override {
    std::uint64_t bytes = 0;
    const auto read = [&bytes](const Response& response) -> Attempted<void> {
      if (!response.head.content_length) { return std::unexpected(Failure{Cause::server, "the response has no size"}); }
      bytes = *response.head.content_length;
      return {};
    };
    const Request head{.method = "HEAD", .path = path_of(key)};
    auto done = transport_.call(head, read);
    if (!done && done.error().cause == Cause::refused) {
      // The response to a HEAD has no body, so a missing key looks like a missing bucket. That to a GET says which.
      if (const auto first = get(key, 0, 1); !first) { return std::unexpected(first.error()); }
      done = transport_.call(head, read);
    }
    if (!done) { return failed("HEAD", key, done.error()); }
    return bytes;
  }

  Stored<void> remove(const std::string& key) override {
    const auto done = transport_.call({.method = "DELETE", .path = path_of(key)}, read_no_result);
    if (!done && done.error().cause != Cause::bad_object) { return failed("DELETE", key, done.error()); }
    return {};
  }

  Stored<void> copy(const std::string& from, const std::string& to) override {
    Fields headers = encryption_;
    headers["x-amz-copy-source"] = encode_path('/' + address_.bucket + '/' + address_.prefix + from);
    const auto done =
        transport_.call({.method = "PUT", .path = path_of(to), .headers = std::move(headers)}, read_copy_result);
    if (done) { return {}; }
    if (done.error().cause == Cause::refused) {
      // SeaweedFS calls a missing source an invalid argument.
      const auto size = size_of(from);
      if (!size && size.error().code == storage::Errc::bad_object) { return std::unexpected(size.error()); }
    }
    return failed("copy of", from, done.error());
  }

  Stored<storage::ObjectPage> list(const std::string& prefix, const std::string& after) override {
    Fields query{{"list-type", "2"}, {"prefix", address_.prefix + prefix}};
    // Garage lists nothing if start-after sorts before the prefix.
    if (!after.empty() && after >= prefix) { query["start-after"] = address_.prefix + after; }
    for (int pages = 0; pages < kEmptyPagesMax; ++pages) {
      const auto document = list_once(query);
      // Only objects can be bad: NoSuchKey means that the server took the bucket's name for a key.
      if (!document) {
        return failed("list of", prefix, {Cause::refused, document.error().text, document.error().outage});
      }
      storage::ObjectPage page = page_of(*document, prefix, after);
      if (!page.objects.empty() || !page.has_more) { return page; }
      if (document->next_token.empty()) { break; }
      query["continuation-token"] = document->next_token;
    }
    return failed("list of", prefix, {Cause::refused, "the server announces more objects, and returns none"});
  }

  void close() override { transport_.close(); }

 private:
  [[nodiscard]] std::string path_of(const std::string& key) const {
    return address_.root + '/' + address_.prefix + key;
  }

  [[nodiscard]] std::unexpected<storage::Error> failed(const std::string& action, const std::string& key,
                                                       const Failure& failure) const {
    const std::string scheme = address_.server.scheme == Scheme::https ? "https://" : "http://";
    return std::unexpected(storage::Error{
        .code = failure.cause == Cause::bad_object ? storage::Errc::bad_object : storage::Errc::bucket_down,
        .text = action + ' ' + scheme + address_.authority + path_of(key) + ": " + failure.text,
        .outage = failure.outage});
  }

  [[nodiscard]] Attempted<ListDocument> list_once(const Fields& query) {
    ListDocument list;
    const auto read = [&list](const Response& response) -> Attempted<void> {
      const auto text = response.read_document();
      if (!text) { return std::unexpected(text.error()); }
      auto parsed = parse_list(*text);
      if (!parsed) { return std::unexpected(Failure{Cause::server, "the response lists no bucket; check bucket.url"}); }
      list = *std::move(parsed);
      return {};
    };
    const std::string path = address_.root.empty() ? "/" : address_.root;
    const auto done = transport_.call({.method = "GET", .path = path, .query = query}, read);
    if (!done) { return std::unexpected(done.error()); }
    return list;
  }

  /// Keeps the server's order: the next page begins behind the key that it has listed last.
  [[nodiscard]] storage::ObjectPage page_of(const ListDocument& document, const std::string& prefix,
                                            const std::string& after) const {
    storage::ObjectPage page{.objects = {}, .has_more = document.is_truncated};
    for (const storage::ObjectInfo& object : document.objects) {
      if (!object.key.starts_with(address_.prefix + prefix)) { continue; }
      std::string key = object.key.substr(address_.prefix.size());
      if (key != after) { page.objects.push_back({.key = std::move(key), .bytes = object.bytes}); }
    }
    return page;
  }

  BucketAddress address_;
  Fields encryption_;
  Transport transport_;
  std::atomic<bool> keeps_versions_ = false;
};

}  // namespace
}  // namespace s3

RenewalReport log_renewals(const Log& log) {
  return [&log](const std::string& why) {
    why.empty() ? log.info("renewed the access key of the bucket")
                : log.warn("the access key of the bucket cannot be renewed", {{"why", why}});
  };
}

std::expected<std::shared_ptr<storage::ObjectStore>, values::InputError> open_bucket(
    const BucketSettings& settings, const values::Environment& environment, const RenewalReport& report) {
  auto address = s3::locate_bucket(settings, environment);
  if (!address) { return std::unexpected(address.error()); }
  auto credentials = s3::CredentialSource::open(settings, environment, report);
  if (!credentials) { return std::unexpected(credentials.error()); }
  const Endpoint& endpoint = address->server.endpoint;
  auto server = s3::server_for({.is_tls = address->server.scheme == Scheme::https,
                                .server = {endpoint.host, endpoint.port},
                                .authority = address->authority,
                                .target = "/"},
                               settings);
  if (!server) { return std::unexpected(server.error()); }
  return std::make_shared<s3::Client>(*std::move(address), s3::encryption_headers(settings), *std::move(server),
                                      *std::move(credentials));
}

}  // namespace weir::broker

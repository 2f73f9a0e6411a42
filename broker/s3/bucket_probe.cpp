#include "broker/s3/bucket_probe.hpp"

#include <algorithm>
#include <string_view>
#include <vector>

#include "values/secret.hpp"

namespace weir::broker {
namespace {

using Probed = std::expected<void, std::string>;

constexpr std::string_view kProbePrefix = "doctor/";
/// A range within the probe, which is a random text of 43 bytes.
constexpr std::size_t kProbeOffset = 7;
constexpr std::size_t kProbeBytes = 20;

/// `right` is its name in AWS's policies.
std::unexpected<std::string> cannot(const std::string& action, const std::string& right, const storage::Error& error) {
  const bool is_denied = error.outage == storage::Outage::denied;
  return std::unexpected("cannot " + action + ": " + error.text +
                         (is_denied ? "; the access key must be valid and have the right " + right : ""));
}

Probed probe_reads(storage::ObjectStore& bucket) {
  const auto page = bucket.list("", "");
  if (!page) { return cannot("list", "s3:ListBucket", page.error()); }
  const auto found = std::ranges::find_if(page->objects, &storage::ObjectInfo::bytes);
  // The response for a missing key also shows that reading is allowed.
  const auto read = bucket.get(found == page->objects.end() ? std::string(kProbePrefix) + "none" : found->key, 0, 1);
  if (!read && read.error().code != storage::Errc::bad_object) { return cannot("read", "s3:GetObject", read.error()); }
  return {};
}

Probed probe_range(storage::ObjectStore& bucket, const std::string& key, const std::string& content) {
  const auto read = bucket.get(key, kProbeOffset, kProbeBytes);
  if (!read) { return cannot("read back what was written", "s3:GetObject", read.error()); }
  if (*read == content.substr(kProbeOffset, kProbeBytes)) { return {}; }
  return std::unexpected("the server returns other bytes than were written to " + key + "; do not use it");
}

/// Adds to `written` the keys that it has created.
Probed probe_writes(storage::ObjectStore& bucket, const std::string& key, const std::string& content,
                    std::vector<std::string>& written) {
  if (const auto put = bucket.put(key, content); !put) { return cannot("write", "s3:PutObject", put.error()); }
  written.push_back(key);
  if (auto read = probe_range(bucket, key, content); !read) { return read; }
  const auto page = bucket.list(key, "");
  if (!page) { return cannot("list", "s3:ListBucket", page.error()); }
  if (page->objects.empty()) { return std::unexpected("the server does not list the new object " + key); }
  const std::string copy = key + "-copy";
  if (const auto copied = bucket.copy(key, copy); !copied) {
    return cannot("copy, which a restore needs", "s3:PutObject", copied.error());
  }
  written.push_back(copy);
  return probe_range(bucket, copy, content);
}

Probed probe_deletes(storage::ObjectStore& bucket, const std::vector<std::string>& written) {
  for (const std::string& key : written) {
    if (const auto removed = bucket.remove(key); !removed) {
      return cannot("delete, so objects stay below " + std::string(kProbePrefix), "s3:DeleteObject", removed.error());
    }
  }
  return {};
}

}  // namespace

std::expected<std::string, std::string> probe_bucket(storage::ObjectStore& bucket, BucketAccess access) {
  if (const auto read = probe_reads(bucket); !read) { return std::unexpected(read.error()); }
  if (access == BucketAccess::read_only) { return "list and read work; bucket.read_only needs no more"; }
  const auto content = values::random_secret();
  if (!content) { return content; }
  const std::string key = std::string(kProbePrefix) + values::to_text(values::sha256(*content)).substr(0, 16);
  std::vector<std::string> written;
  const Probed wrote = probe_writes(bucket, key, *content, written);
  const Probed deleted = probe_deletes(bucket, written);
  if (!wrote) { return std::unexpected(wrote.error()); }
  if (!deleted) { return std::unexpected(deleted.error()); }
  return "list, write, read, copy and delete work";
}

}  // namespace weir::broker

// How to reach the bucket, as the operator gave it (docs/configuration.md). Values only: no thread rule.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

namespace weir::broker {

/// Where requests name the bucket.
enum class BucketAddressing : std::uint8_t { automatic = 1, path = 2, virtual_hosted = 3 };

/// Holds no credentials, so it may be shown.
struct BucketSettings {
  std::string url = {};               ///< empty: there is no bucket
  std::string region = {};            ///< empty: from the URL or AWS's variables
  std::string ca_file = {};           ///< empty: the CAs of this machine
  std::string credentials_file = {};  ///< empty: AWS's variables
  bool allow_http = false;            ///< also to hosts other than loopback
  BucketAddressing addressing = BucketAddressing::automatic;
  std::string proxy = {};       ///< as outgoing::read_proxy() takes it
  std::string encryption = {};  ///< of new objects, in S3's words; empty: the bucket's default
  std::string kms_key = {};
};

/// Told why a temporary access key cannot be renewed, whenever that changes; empty once it is. Runs on any thread.
using RenewalReport = std::function<void(const std::string& why)>;

}  // namespace weir::broker

// How to reach the bucket, as the operator gave it (docs/configuration.md). Values only: no thread rule.
#pragma once

#include <string>

namespace weir::broker {

/// Holds no credentials, so it may be shown.
struct BucketSettings {
  std::string url = {};               ///< empty: there is no bucket
  std::string region = {};            ///< empty: from the URL or AWS's variables
  std::string ca_file = {};           ///< empty: the CAs of this machine
  std::string credentials_file = {};  ///< empty: AWS's variables
  bool allow_http = false;            ///< also to hosts other than loopback
};

}  // namespace weir::broker

// The access key for the bucket, from AWS's credentials file or AWS's variables. No error repeats a value. Any thread.
#pragma once

#include <expected>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "broker/s3/bucket_settings.hpp"
#include "values/source.hpp"

namespace weir::broker::s3 {

struct Credentials {
  std::string key_id = {};
  std::string secret = {};
  std::string session_token = {};  ///< only temporary credentials have one
  friend bool operator==(const Credentials&, const Credentials&) = default;
};

/// Reads the text of a credentials file. An empty `profile` means `default`, or else the only one.
[[nodiscard]] std::expected<Credentials, std::string> parse_credentials(std::string_view text,
                                                                        const std::string& profile);

class CredentialSource {
 public:
  [[nodiscard]] static std::expected<std::unique_ptr<CredentialSource>, std::string> open(
      const BucketSettings& settings, const values::Environment& environment);

  /// Reads the file again, if there is one. While it is unusable, as during a rewrite, the last good key stays in use.
  [[nodiscard]] Credentials current();
  /// Why current() could not use the file; empty if it could.
  [[nodiscard]] std::string complaint() const;

 private:
  std::string file_;  ///< empty: the credentials never change
  std::string profile_;
  mutable std::mutex mutex_;
  Credentials credentials_;
  std::string complaint_;
};

}  // namespace weir::broker::s3

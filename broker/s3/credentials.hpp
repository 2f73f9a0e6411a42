// The access key for the bucket, from AWS's credentials or config file, AWS's variables, a command, a web identity or a
// container's agent. No error repeats a value. Any thread.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "broker/s3/bucket_settings.hpp"
#include "tls/outgoing/timer.hpp"
#include "values/input_error.hpp"
#include "values/source.hpp"

namespace weir::broker::s3 {

struct Credentials {
  std::string key_id = {};
  std::string secret = {};
  std::string session_token = {};  ///< only temporary credentials have one
  friend bool operator==(const Credentials&, const Credentials&) = default;
};

/// The key's id and the token go into headers.
[[nodiscard]] bool fits_headers(const Credentials& credentials);

/// A profile of a credentials file has either a key or a command.
struct Profile {
  Credentials credentials = {};
  std::string command = {};
  std::string unsupported = {};  ///< a line's name that would make AWS's tools use another key
  std::string region = {};
  std::string endpoint_url = {};

  /// Whether it says anything about which key to use.
  [[nodiscard]] bool names_key() const {
    return credentials != Credentials{} || !command.empty() || !unsupported.empty();
  }
};

/// Reads the text of a credentials file. An empty `profile` means `default`, or else the only one, unless the file is
/// shared with other programs.
enum class Sharing : std::uint8_t { own = 1, shared = 2 };
[[nodiscard]] std::expected<Profile, std::string> parse_credentials(std::string_view text, const std::string& profile,
                                                                    Sharing sharing = Sharing::own);
/// Reads a file of at most 64 KiB. The error begins with its name.
[[nodiscard]] std::expected<std::string, values::InputError> read_secret_file(const std::string& file);

inline constexpr const char* kConfigFileVariable = "AWS_CONFIG_FILE";
/// The selected profile in the file that this variable names. As for AWS's tools, it is empty if either is missing.
[[nodiscard]] std::expected<Profile, values::InputError> aws_profile(const values::Environment& environment,
                                                                     const std::string& variable);

class KeyRenewal;

class CredentialSource {
 public:
  /// Runs no command and makes no request.
  [[nodiscard]] static std::expected<std::unique_ptr<CredentialSource>, values::InputError> open(
      const BucketSettings& settings, const values::Environment& environment, const RenewalReport& report = {});
  CredentialSource();
  ~CredentialSource();

  /// Reads the file again, if it has the key. While it is unusable, as during a rewrite, the last good key stays in
  /// use. A temporary key is empty until replace() has got the first one.
  [[nodiscard]] Credentials current();
  /// Tries to get another key than `unusable`, for as long as the timer runs. Returns whether current() has one.
  [[nodiscard]] bool replace(const Credentials& unusable, const outgoing::Timer& timer);
  /// See KeyRenewal::renew_soon().
  void renew_soon();
  /// Why there is no newer key; empty if nothing has failed.
  [[nodiscard]] std::string complaint() const;

 private:
  std::unique_ptr<KeyRenewal> renewal_;  ///< only for temporary keys, which need none of the other members
  std::string file_;                     ///< empty: the credentials never change
  std::string profile_;
  Sharing sharing_ = Sharing::own;
  mutable std::mutex mutex_;
  Credentials credentials_;
  std::string complaint_;
};

}  // namespace weir::broker::s3

// What lets clients and members of `weir dev --tls --tokens` prove who they are: files that it makes and keeps with its
// data. Main thread only.
#pragma once

#include <expected>
#include <filesystem>
#include <string>
#include <vector>

#include "clients/cli/base/discovery.hpp"
#include "clients/dev/dev.hpp"

namespace weir::cli {

/// Paths of files, closed to other users. Those of an option that was not given are empty.
struct DevCredentials {
  std::filesystem::path folder;
  std::string ca_file;      ///< --tls: the certificate of the authority, which clients trust
  std::string secret_file;  ///< --tls: what all members know, and nobody else
  std::string token_file;   ///< --tokens: the token of an admin
  std::string header_file;  ///< --tokens: the same as a line of HTTP, which curl reads

  /// What `weir serve` is told of them.
  [[nodiscard]] std::vector<std::string> serve_flags(const std::string& node) const;
  /// Commands for a shell that use the cluster, whose address is `url`. They name files and no secret.
  [[nodiscard]] std::string commands(const std::string& url) const;
};

/// Makes what is missing in the folder of the data, and replaces certificates that expire within 30 days.
[[nodiscard]] std::expected<DevCredentials, std::string> prepare_credentials(const DevFile& file,
                                                                             const DevOptions& options);

}  // namespace weir::cli

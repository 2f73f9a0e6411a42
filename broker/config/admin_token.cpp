#include "broker/config/admin_token.hpp"

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <system_error>

#include "values/secret.hpp"
#include "values/text_file.hpp"

namespace weir::broker {
namespace {

/// More than any token needs.
constexpr std::size_t kTokenFileBytesMax = 4096;

}  // namespace

std::expected<AdminTokenFile, values::InputError> read_admin_token(const std::string& path) {
  std::error_code unknown;
  if (std::filesystem::is_directory(path, unknown)) {
    return std::unexpected(path + " is a folder; Docker creates one if the file to be mounted does not exist");
  }
  std::ifstream file(path, std::ios::binary);
  std::string text(kTokenFileBytesMax, '\0');
  file.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (!file.is_open() || file.bad()) { return std::unexpected(values::unreadable_file(path, errno)); }
  text.resize(static_cast<std::size_t>(file.gcount()));
  const auto token = values::as_secret(text);
  if (!token) { return std::unexpected(path + ": " + token.error()); }
  const auto name = values::token_name(*token);
  if (!name) {
    return std::unexpected(path +
                           " must hold one token, weir_NAME_SECRET: a name of a-z, 0-9 and '-', then at least 32 "
                           "characters of A-Z a-z 0-9 - . _ ~ + / =");
  }
  AdminTokenFile read{.token = {.name = std::string(*name), .digest = values::sha256(*token)}, .remark = {}};
  if (values::is_open_to_others(path)) {
    read.remark = "every user of this machine may read " + path + ", which makes them an admin; chmod 600 " + path;
  }
  return read;
}

}  // namespace weir::broker

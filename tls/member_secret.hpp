// A secret that all members share, the file that holds it, and what is derived from it. What is derived is part of the
// protocol between members: other releases must derive the same. Callable on any thread.
#pragma once

#include <array>
#include <cstdint>
#include <expected>
#include <string>
#include <vector>

#include "values/input_error.hpp"

namespace weir::tls {

class MemberSecret {
 public:
  using Key = std::array<std::uint8_t, 32>;

  explicit MemberSecret(std::string bytes);

  /// 16 hexadecimal digits, by which the other side finds the secret. They do not help to guess it.
  [[nodiscard]] const std::string& id() const { return id_; }
  /// The key of connections that `caller` opens to `callee`. Connections the other way have another.
  [[nodiscard]] Key key(const std::string& caller, const std::string& callee) const;

 private:
  std::string bytes_;
  std::string id_;
};

/// Reads one secret, or the two that are valid while one is exchanged for the other: a line each, at least 32 bytes as
/// base64 or hexadecimal digits. Blank lines, a byte order mark and what follows a `#` are ignored. The error
/// never repeats what the file says.
[[nodiscard]] std::expected<std::vector<MemberSecret>, values::InputError> read_member_secrets(const std::string& path);

}  // namespace weir::tls

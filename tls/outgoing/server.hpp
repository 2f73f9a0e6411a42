// Where outgoing requests go, and through which proxy. Any thread.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "tls/context.hpp"
#include "values/address.hpp"
#include "values/input_error.hpp"

namespace weir::outgoing {

struct Proxy {
  values::Address address;
  std::string authorization;  ///< the value of Proxy-Authorization, a secret; empty: none is sent
};

/// Reads a setting: `http://HOST:PORT`, or `file:PATH` for a file with such a URL. Only there it may have a user and a
/// password, so that no process list shows them. An empty text means no proxy. The error continues the name of the
/// setting, and never repeats the URL.
[[nodiscard]] std::expected<std::optional<Proxy>, values::InputError> read_proxy(std::string_view setting);

struct Server {
  values::Address address;
  std::string authority;          ///< for the header Host
  tls::SharedContext trust = {};  ///< null: plain HTTP
  std::optional<Proxy> proxy = {};
};

}  // namespace weir::outgoing

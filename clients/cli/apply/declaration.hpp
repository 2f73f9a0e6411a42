// A topic, a pattern's defaults, a group or a token as a file declares it (docs/guides/deploying.md), and the PUT that
// says the same. Values only: no thread rule.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "clients/cpp/http.hpp"

namespace weir::cli {

enum class DeclaredKind : std::uint8_t { topic, group, token };
/// "topic", also of a pattern. With an `s`, it names the file's table and the API's collection.
[[nodiscard]] std::string kind_name(DeclaredKind kind);

/// What a member of a declaration may be.
struct DeclaredMember {
  enum Type : std::uint8_t { text, number, text_or_number, boolean, texts, text_or_texts, time, table };
  std::string_view name;
  Type type = text;
  bool is_setting = true;  ///< a GET shows it, and null resets it
};
[[nodiscard]] const std::vector<DeclaredMember>& members_of(DeclaredKind kind);

struct Declaration {
  DeclaredKind kind = DeclaredKind::topic;
  std::string name;
  boost::json::object members = {};  ///< flat: `retention.age` is one member
  std::uint32_t line = 0;
  std::map<std::uint32_t, std::string> member_lines = {};

  [[nodiscard]] bool is_pattern() const { return kind == DeclaredKind::topic && name.contains('*'); }
  /// "topic orders/new"
  [[nodiscard]] std::string title() const;
};

/// The settings that an object of the API has set, as flat members.
[[nodiscard]] boost::json::object settings_in(DeclaredKind kind, const boost::json::object& shown);
/// The body of a PUT that has these flat members, and resets all other settings.
[[nodiscard]] boost::json::object put_body(DeclaredKind kind, const boost::json::object& members);
[[nodiscard]] client::HttpRequest put_request(const Declaration& declared, const boost::json::object& body);

}  // namespace weir::cli

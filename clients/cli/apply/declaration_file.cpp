#include "clients/cli/apply/declaration_file.hpp"

#include "values/toml_nesting.hpp"

#define TOML_EXCEPTIONS 0
#include <toml++/toml.h>

#include <algorithm>
#include <array>
#include <boost/json/serialize.hpp>
#include <cerrno>
#include <cstdio>
#include <memory>
#include <optional>
#include <ranges>
#include <set>
#include <sstream>
#include <utility>

#include "clients/cli/base/text_format.hpp"
#include "clients/cpp/json_fields.hpp"
#include "values/hex.hpp"
#include "values/secret.hpp"
#include "values/text_file.hpp"
#include "values/time.hpp"
#include "values/typed.hpp"

namespace weir::cli {
namespace {

namespace json = boost::json;
using Checked = std::expected<void, FileFault>;

/// Enough for a million topics.
constexpr std::size_t kFileBytesMax = std::size_t{256} << 20U;

std::unexpected<FileFault> fault_at(std::uint32_t line, std::string text) {
  return std::unexpected(FileFault{.line = line, .text = std::move(text)});
}

std::uint32_t line_of(const toml::key& key) {
  return key.source().begin.line;
}

std::expected<std::string, FileFault> read_whole(const std::string& path) {
  const auto close = [](std::FILE* opened) { static_cast<void>(opened == stdin ? 0 : std::fclose(opened)); };
  const std::unique_ptr<std::FILE, decltype(close)> file(path == "-" ? stdin : std::fopen(path.c_str(), "rb"), close);
  std::string bytes;
  std::array<char, std::size_t{1} << 16U> piece{};
  while (file && std::feof(file.get()) == 0 && std::ferror(file.get()) == 0) {
    bytes.append(piece.data(), std::fread(piece.data(), 1, piece.size(), file.get()));
    if (bytes.size() > kFileBytesMax) { return fault_at(0, "it is larger than " + bytes_text(kFileBytesMax)); }
  }
  if (!file || std::ferror(file.get()) != 0) { return fault_at(0, "it cannot be read: " + system_text(errno)); }
  return bytes;
}

/// Null for a type that no member has.
json::value scalar_of(const toml::node& node) {
  if (const auto* const text = node.as_string()) { return json::string(text->get()); }
  if (const auto* const number = node.as_integer()) { return number->get(); }
  if (const auto* const flag = node.as_boolean()) { return flag->get(); }
  return nullptr;
}

/// The names of Kafka's configs have dots, which TOML reads as tables unless they are quoted.
bool add_scalars(json::object& flat, const std::string& prefix, const toml::table& table) {
  for (const auto& [key, node] : table) {
    const std::string name = prefix + std::string(key.str());
    const bool is_added = node.is_table() ? add_scalars(flat, name + '.', *node.as_table())
                                          : !scalar_of(node).is_null() && flat.emplace(name, scalar_of(node)).second;
    if (!is_added) { return false; }
  }
  return true;
}

/// Null if it does not have this type.
json::value value_of(const toml::node& node, DeclaredMember::Type type) {
  using enum DeclaredMember::Type;
  if (node.is_string()) {
    return type == text || type == text_or_number || type == text_or_texts || type == time ? scalar_of(node) : nullptr;
  }
  if (node.is_integer()) { return type == number || type == text_or_number ? scalar_of(node) : nullptr; }
  if (node.is_boolean()) { return type == boolean ? scalar_of(node) : nullptr; }
  if (type == time && (node.is_date() || node.is_date_time())) {
    std::ostringstream out;
    node.is_date() ? out << node.as_date()->get() : out << node.as_date_time()->get();
    return json::string(out.str());
  }
  if (const auto* const array = node.as_array(); array != nullptr && (type == texts || type == text_or_texts)) {
    json::array all;
    for (const toml::node& element : *array) {
      if (!element.is_string()) { return nullptr; }
      all.push_back(scalar_of(element));
    }
    return all;
  }
  json::object flat;
  if (type != table || !node.is_table() || !add_scalars(flat, "", *node.as_table())) { return nullptr; }
  return flat;
}

std::string type_text(DeclaredMember::Type type) {
  constexpr auto kTexts = std::to_array<std::string_view>(
      {"text in quotes", "a whole number", "a whole number, or text in quotes", "true or false",
       R"(an array of texts, such as ["a", "b"])", "text in quotes, or an array of texts", "text in quotes, or a time",
       "a table of texts and numbers"});
  return std::string(kTexts.at(type));
}

std::unexpected<FileFault> unknown_member(const Declaration& declared, const std::string& name, const toml::key& key,
                                          const toml::node& node) {
  std::string known;
  for (const DeclaredMember& member : members_of(declared.kind)) {
    known.append(known.empty() ? "" : ", ").append(member.name);
  }
  const std::string hint =
      node.is_table() ? R"(; a name with a dot needs quotes, and Kafka's topic a.b is "a/b" here)" : "";
  return fault_at(line_of(key), declared.title() + " has the unknown member " + values::quoted(name) + hint +
                                    "; the known ones are " + known);
}

Checked take_members(Declaration& declared, const std::string& prefix, const toml::table& table) {
  const auto& members = members_of(declared.kind);
  for (const auto& [key, node] : table) {
    const std::string name = prefix + std::string(key.str());
    if (declared.kind == DeclaredKind::topic && name == "retention" && node.is_table()) {
      if (Checked taken = take_members(declared, "retention.", *node.as_table()); !taken) { return taken; }
      continue;
    }
    const auto member = std::ranges::find(members, name, &DeclaredMember::name);
    if (member == members.end()) { return unknown_member(declared, name, key, node); }
    json::value value = value_of(node, member->type);
    if (value.is_null()) { return fault_at(line_of(key), name + " must be " + type_text(member->type)); }
    const std::string text = json::serialize(value);
    if (values::without_credentials(text) != text) {
      return fault_at(line_of(key), name + " has a token, which belongs in no such file; a token's digest does");
    }
    if (!declared.members.emplace(name, std::move(value)).second) {
      return fault_at(line_of(key), name + " occurs twice");
    }
    declared.member_lines.emplace(line_of(key), name);
  }
  return {};
}

/// The rules that a file has beyond those of the API.
Checked check_declaration(const Declaration& declared) {
  const json::object& members = declared.members;
  const auto fault_of = [&declared](std::string_view name, std::string text) {
    const auto row =
        std::ranges::find_if(declared.member_lines, [name](const auto& each) { return each.second == name; });
    return fault_at(row == declared.member_lines.end() ? declared.line : row->first, std::move(text));
  };
  if (declared.kind == DeclaredKind::group &&
      members.contains("pattern") == !client::texts_from(members, "patterns").empty()) {
    return fault_of("patterns", declared.title() + R"( needs either patterns = ["orders/**"] or one pattern)");
  }
  if (members.contains("max_deliveries") != members.contains("dead_letter")) {
    return fault_of(members.contains("dead_letter") ? "dead_letter" : "max_deliveries",
                    declared.title() + " needs both max_deliveries and dead_letter, or neither");
  }
  if (declared.kind == DeclaredKind::token && client::texts_from(members, "allow").empty()) {
    return fault_of("allow", declared.title() + R"( needs its rights, such as allow = ["sub:orders/**"])");
  }
  if (const auto expires = client::json_text(members, "expires"); expires && !values::parse_time(*expires)) {
    return fault_of("expires",
                    "expires must be a time such as 2030-01-01T00:00:00Z, as a duration would begin again "
                    "with each run, not " +
                        values::quoted_time(*expires));
  }
  const auto digest = client::json_text(members, "digest");
  if (digest && values::decode_hex(*digest).value_or("").size() != sizeof(values::Digest)) {
    return fault_of("digest", "digest must be the 64 hexadecimal digits that `weir token generate` prints");
  }
  return {};
}

/// A pattern as brokers spell it, so that two spellings are found to be one.
std::string canonical_topic(std::string_view name) {
  std::string text;
  for (const auto part : std::views::split(name, '/')) {
    const std::string_view level(part.begin(), part.end());
    text.append(level == "+" ? "*" : level == "#" ? "**" : level).push_back('/');
  }
  if (!text.empty()) { text.pop_back(); }
  return text;
}

Checked take_section(std::vector<Declaration>& all, DeclaredKind kind, const toml::table& section) {
  std::set<std::string> patterns;
  std::set<std::string> digests;
  for (const auto& [key, node] : section) {
    Declaration declared{.kind = kind,
                         .name = kind == DeclaredKind::topic ? canonical_topic(key.str()) : std::string(key.str()),
                         .line = line_of(key)};
    if (values::is_credential(declared.name)) {
      return fault_at(declared.line, std::string(values::kCredentialAsName));
    }
    if (!node.is_table() || declared.name.empty() || declared.name.ends_with('/')) {
      return fault_at(declared.line,
                      "a " + kind_name(kind) + " is a table with its name: [" + kind_name(kind) + "s.NAME]");
    }
    if (declared.is_pattern() && !patterns.insert(declared.name).second) {
      return fault_at(declared.line, declared.title() + " is declared twice");
    }
    if (Checked taken = take_members(declared, "", *node.as_table()); !taken) { return taken; }
    if (Checked checked = check_declaration(declared); !checked) { return checked; }
    const auto digest = client::json_text(declared.members, "digest");
    if (digest && !digests.insert(values::lower(*digest)).second) {
      return fault_at(declared.line, declared.title() +
                                         " has the digest of another token; each name needs its own, from `weir token "
                                         "generate NAME`");
    }
    all.push_back(std::move(declared));
  }
  return {};
}

std::string toml_key(std::string_view name) {
  const bool is_bare = name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_-") == std::string_view::npos;
  return is_bare ? std::string(name) : json::serialize(json::string(name));
}

/// TOML writes texts, numbers and booleans as JSON does.
std::string toml_value(const json::value& value) {
  std::string inner;
  if (const auto* const object = value.if_object()) {
    for (const auto& member : *object) {
      inner.append(inner.empty() ? "" : ", ")
          .append(toml_key(member.key()))
          .append(" = ")
          .append(toml_value(member.value()));
    }
    return "{ " + inner + " }";
  }
  if (const auto* const array = value.if_array()) {
    for (const json::value& element : *array) { inner.append(inner.empty() ? "" : ", ").append(toml_value(element)); }
    return '[' + inner + ']';
  }
  return escape_in_json(json::serialize(value));
}

}  // namespace

std::expected<std::vector<Declaration>, FileFault> read_declarations(const std::string& path) {
  const auto bytes = read_whole(path);
  if (!bytes) { return std::unexpected(bytes.error()); }
  const auto text = values::as_utf8(*bytes);
  if (!text) { return fault_at(0, text.error()); }
  if (const auto line = values::overly_nested_line(*text)) {
    return fault_at(*line, std::string(values::kTooManyDots));
  }
  const toml::parse_result parsed = toml::parse(*text);
  if (!parsed) { return fault_at(parsed.error().source().begin.line, std::string(parsed.error().description())); }
  constexpr std::array kKinds{DeclaredKind::topic, DeclaredKind::group, DeclaredKind::token};
  std::vector<Declaration> all;
  for (const auto& [key, node] : parsed.table()) {
    const std::string_view name = key.str();
    const auto* const kind =
        std::ranges::find_if(kKinds, [name](DeclaredKind each) { return kind_name(each) + 's' == name; });
    if (kind == kKinds.end() || !node.is_table()) {
      return fault_at(line_of(key), "a file has the tables [topics.NAME], [groups.NAME] and [tokens.NAME], not " +
                                        values::quoted(name));
    }
    if (Checked taken = take_section(all, *kind, *node.as_table()); !taken) {
      return std::unexpected(std::move(taken.error()));
    }
  }
  std::ranges::stable_sort(all, {}, &Declaration::line);
  return all;
}

std::string declaration_text(const Declaration& declared) {
  std::string text = '[' + kind_name(declared.kind) + "s." + toml_key(declared.name) + "]\n";
  for (const auto& member : declared.members) {
    text.append(member.key().data(), member.key().size()).append(" = ").append(toml_value(member.value())).append("\n");
  }
  return text;
}

}  // namespace weir::cli

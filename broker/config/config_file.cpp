#include "broker/config/config_file.hpp"

#include "values/toml_nesting.hpp"

#define TOML_EXCEPTIONS 0
#include <toml++/toml.h>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string_view>
#include <system_error>

#include "values/secret.hpp"
#include "values/text_file.hpp"

namespace weir::broker {
namespace {

[[nodiscard]] std::optional<std::string> scalar_text(const toml::node& node) {
  if (const auto* text = node.as_string()) { return text->get(); }
  if (const auto* number = node.as_integer()) { return std::to_string(number->get()); }
  if (const auto* flag = node.as_boolean()) { return flag->get() ? "true" : "false"; }
  return std::nullopt;
}

[[nodiscard]] std::optional<std::string> joined_text(const toml::array& array) {
  std::string out;
  for (const toml::node& element : array) {
    const auto text = scalar_text(element);
    if (!text) { return std::nullopt; }
    if (!out.empty()) { out += ','; }
    out += *text;
  }
  return out;
}

[[nodiscard]] std::string at_line(const std::string& path, std::uint32_t line, const std::string& what) {
  return path + " line " + std::to_string(line) + ": " + what;
}

/// Settings are one table deep. Deeper ones keep their dots, and are then reported as unknown keys.
std::expected<void, std::string> collect(const std::string& path, const std::string& prefix, const toml::table& table,
                                         std::vector<FileSetting>& out) {
  for (const auto& [key, node] : table) {
    const std::string name = prefix + std::string(key.str());
    const std::uint32_t line = node.source().begin.line;
    if (const auto* inner = node.as_table()) {
      if (auto collected = collect(path, name + '.', *inner, out); !collected) { return collected; }
      continue;
    }
    const auto* array = node.as_array();
    auto text = array ? joined_text(*array) : scalar_text(node);
    if (!text) { return std::unexpected(at_line(path, line, name + " must be text, a whole number, true or false")); }
    out.push_back({name, std::move(*text), line});
  }
  return {};
}

std::expected<std::string, values::InputError> read_text(const std::string& path) {
  std::error_code error;
  if (std::filesystem::is_directory(path, error)) {
    return std::unexpected("it is a folder; Docker creates one if the file to be mounted does not exist");
  }
  std::ifstream in(path, std::ios::binary);
  std::string text;
  for (char byte = 0; in.get(byte);) { text += byte; }
  if (!in.is_open() || in.bad()) {
    const int code = errno;
    return std::unexpected(
        values::InputError(values::reason_of_errno(code), "cannot be read: " + std::generic_category().message(code)));
  }
  const auto utf8 = values::as_utf8(text);
  if (!utf8) { return std::unexpected(utf8.error()); }
  return std::string(*utf8);
}

}  // namespace

std::expected<std::vector<FileSetting>, values::InputError> read_config_file(const std::string& path) {
  const auto text = read_text(path);
  if (!text) { return std::unexpected("config file " + values::shown_file_name(path) + ": " + text.error()); }
  if (const auto line = values::overly_nested_line(*text)) {
    return std::unexpected(at_line(path, *line, std::string(values::kTooManyDots)));
  }
  const toml::parse_result parsed = toml::parse(*text, path);
  if (!parsed) {
    const toml::parse_error& error = parsed.error();
    return std::unexpected(at_line(path, error.source().begin.line,
                                   std::string(error.description()) + R"(; a setting looks like age = "7d")"));
  }
  std::vector<FileSetting> out;
  if (auto collected = collect(path, "", parsed.table(), out); !collected) {
    return std::unexpected(collected.error());
  }
  return out;
}

}  // namespace weir::broker

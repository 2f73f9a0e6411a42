#include "broker/s3/documents.hpp"

#include <boost/property_tree/ptree.hpp>
#include <boost/property_tree/xml_parser.hpp>
#include <cstdint>
#include <sstream>
#include <utility>

#include "values/quantity.hpp"
#include "values/typed.hpp"

namespace weir::broker::s3 {
namespace {

using Tree = boost::property_tree::ptree;

/// The parser recurses. S3's documents have four levels.
constexpr std::size_t kXmlDepthMax = 32;

/// Whether `tag` cannot have been cut at a `>` within quotes.
bool has_closed_quotes(std::string_view tag) {
  for (std::size_t at = tag.find_first_of("'\""); at != std::string_view::npos; at = tag.find_first_of("'\"", at + 1)) {
    at = tag.find(tag[at], at + 1);
    if (at == std::string_view::npos) { return false; }
  }
  return true;
}

/// Whether the nesting is bounded. What could mislead this count is refused: S3 writes no comments and no CDATA.
bool is_shallow(std::string_view xml) {
  std::size_t depth = 0;
  for (std::size_t at = xml.find('<'); at != std::string_view::npos; at = xml.find('<', at)) {
    const std::size_t end = xml.find('>', at);
    if (end == std::string_view::npos) { return false; }
    const std::string_view tag = xml.substr(at + 1, end - at - 1);
    if (tag.starts_with('!') || !has_closed_quotes(tag) || (tag.starts_with('?') && !tag.ends_with('?'))) {
      return false;
    }
    if (tag.starts_with('/')) {
      if (depth-- == 0) { return false; }
    } else if (!tag.starts_with('?') && !tag.ends_with('/') && ++depth > kXmlDepthMax) {
      return false;
    }
    at = end;
  }
  return true;
}

/// The root element, if it has this name.
std::optional<Tree> root_of(std::string_view xml, const std::string& name) {
  if (!is_shallow(xml)) { return std::nullopt; }
  std::istringstream in{std::string(xml)};
  Tree document;
  try {
    boost::property_tree::read_xml(in, document);
  } catch (const boost::property_tree::ptree_error&) { return std::nullopt; }
  const auto root = document.find(name);
  if (root == document.not_found()) { return std::nullopt; }
  std::optional<Tree> element(std::in_place);
  element->swap(root->second);
  return element;
}

std::string text_in(const Tree& element, const std::string& name) {
  const auto child = element.find(name);
  return child == element.not_found() ? "" : child->second.data();
}

}  // namespace

std::optional<ErrorDocument> parse_error(std::string_view xml) {
  const auto root = root_of(xml, "Error");
  if (!root) { return std::nullopt; }
  return ErrorDocument{.code = text_in(*root, "Code"),
                       .message = text_in(*root, "Message"),
                       .region = text_in(*root, "Region"),
                       .endpoint = text_in(*root, "Endpoint")};
}

std::optional<ListDocument> parse_list(std::string_view xml) {
  const auto root = root_of(xml, "ListBucketResult");
  if (!root) { return std::nullopt; }
  ListDocument list{.objects = {},
                    .is_truncated = text_in(*root, "IsTruncated") == "true",
                    .next_token = text_in(*root, "NextContinuationToken")};
  for (const auto& [name, element] : *root) {
    if (name != "Contents") { continue; }
    const auto bytes = values::parse_count(text_in(element, "Size"), 0, UINT64_MAX);
    if (!bytes) { return std::nullopt; }
    list.objects.push_back({.key = text_in(element, "Key"), .bytes = *bytes});
  }
  return list;
}

std::optional<RoleDocument> parse_role(std::string_view xml) {
  const auto root = root_of(xml, "AssumeRoleWithWebIdentityResponse");
  if (!root) { return std::nullopt; }
  const auto key = root->get_child_optional("AssumeRoleWithWebIdentityResult.Credentials");
  if (!key) { return std::nullopt; }
  const auto text = [&key](const std::string& name) { return std::string(values::trim(text_in(*key, name))); };
  return RoleDocument{.key_id = text("AccessKeyId"),
                      .secret = text("SecretAccessKey"),
                      .session_token = text("SessionToken"),
                      .expiration = text("Expiration")};
}

std::string sts_error_code(std::string_view xml) {
  const auto root = root_of(xml, "ErrorResponse");
  if (!root) { return {}; }
  const auto error = root->get_child_optional("Error");
  return error ? text_in(*error, "Code") : "";
}

bool is_copy_result(std::string_view xml) {
  return root_of(xml, "CopyObjectResult").has_value();
}

}  // namespace weir::broker::s3

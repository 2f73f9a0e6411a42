#include "broker/s3/documents.hpp"

#include <cstdint>
#include <pugixml.hpp>

#include "values/quantity.hpp"
#include "values/trim.hpp"

namespace weir::broker::s3 {
namespace {

/// Loads the text into `document`, and returns its root element; a null node unless that has this name.
pugi::xml_node load_root(pugi::xml_document& document, std::string_view xml, const char* name) {
  // An object's key may consist of blanks.
  constexpr unsigned kOptions = pugi::parse_default | pugi::parse_ws_pcdata_single;
  const bool is_xml = document.load_buffer(xml.data(), xml.size(), kOptions, pugi::encoding_utf8);
  return is_xml ? document.child(name) : pugi::xml_node();
}

}  // namespace

std::optional<ErrorDocument> parse_error(std::string_view xml) {
  pugi::xml_document document;
  const pugi::xml_node root = load_root(document, xml, "Error");
  if (root.empty()) { return std::nullopt; }
  return ErrorDocument{.code = root.child_value("Code"),
                       .message = root.child_value("Message"),
                       .region = root.child_value("Region"),
                       .endpoint = root.child_value("Endpoint")};
}

std::optional<ListDocument> parse_list(std::string_view xml) {
  pugi::xml_document document;
  const pugi::xml_node root = load_root(document, xml, "ListBucketResult");
  if (root.empty()) { return std::nullopt; }
  ListDocument list{.objects = {},
                    .is_truncated = std::string_view(root.child_value("IsTruncated")) == "true",
                    .next_token = root.child_value("NextContinuationToken")};
  for (const pugi::xml_node object : root.children("Contents")) {
    const auto bytes = values::parse_count(object.child_value("Size"), 0, UINT64_MAX);
    if (!bytes) { return std::nullopt; }
    list.objects.push_back({.key = object.child_value("Key"), .bytes = *bytes});
  }
  return list;
}

std::optional<RoleDocument> parse_role(std::string_view xml) {
  pugi::xml_document document;
  const pugi::xml_node root = load_root(document, xml, "AssumeRoleWithWebIdentityResponse");
  const pugi::xml_node key = root.child("AssumeRoleWithWebIdentityResult").child("Credentials");
  if (key.empty()) { return std::nullopt; }
  const auto text = [&key](const char* name) { return std::string(values::trim(key.child_value(name))); };
  return RoleDocument{.key_id = text("AccessKeyId"),
                      .secret = text("SecretAccessKey"),
                      .session_token = text("SessionToken"),
                      .expiration = text("Expiration")};
}

std::string sts_error_code(std::string_view xml) {
  pugi::xml_document document;
  return load_root(document, xml, "ErrorResponse").child("Error").child_value("Code");
}

bool is_copy_result(std::string_view xml) {
  pugi::xml_document document;
  return !load_root(document, xml, "CopyObjectResult").empty();
}

}  // namespace weir::broker::s3

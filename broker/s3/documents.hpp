// The XML documents with which S3 responds. Pure: no thread rule.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/bucket/object_store.hpp"

namespace weir::broker::s3 {

/// What is missing is empty.
struct ErrorDocument {
  std::string code = {};
  std::string message = {};
  std::string region = {};    ///< where the bucket really is
  std::string endpoint = {};  ///< of a redirect
};

struct ListDocument {
  std::vector<storage::ObjectInfo> objects;  ///< with their whole keys
  bool is_truncated = false;
  std::string next_token;
};

/// nullopt, here and below: the text is not such a document.
[[nodiscard]] std::optional<ErrorDocument> parse_error(std::string_view xml);
[[nodiscard]] std::optional<ListDocument> parse_list(std::string_view xml);
[[nodiscard]] bool is_copy_result(std::string_view xml);

}  // namespace weir::broker::s3

#include "broker/http/message/media_type.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "broker/http/message/request.hpp"
#include "broker/http/message/weighted_names.hpp"
#include "values/text_file.hpp"

namespace weir::broker::http {

namespace {

/// Most events are sent with exactly one of these types, so they are recognized without being parsed.
std::optional<PayloadKind> usual_kind(std::string_view content_type) {
  if (content_type == "application/json") { return PayloadKind::json; }
  if (content_type == "text/plain") { return PayloadKind::text; }
  if (content_type == "application/octet-stream") { return PayloadKind::binary; }
  return std::nullopt;
}

std::optional<Format> format_of(std::string_view type) {
  if (values::is_json_lines(type)) { return Format::ndjson; }
  constexpr std::array<std::pair<std::string_view, Format>, 8> kFormats = {{
      {"*/*", Format::ndjson},
      {"application/*", Format::ndjson},
      {"application/json", Format::json},
      {"text/event-stream", Format::sse},
      {"application/cloudevents+json", Format::ce_event},
      {"application/cloudevents-batch+json", Format::ce_batch},
      {"text/plain", Format::text},
      {"application/octet-stream", Format::octets},
  }};
  const auto* const found = std::ranges::find(kFormats, type, &std::pair<std::string_view, Format>::first);
  if (found != kFormats.end()) { return found->second; }
  if (type == "text/*") { return Format::text; }
  return std::nullopt;
}

/// The media type as it was sent, without its parameters. nullopt: it is none.
std::optional<std::string_view> type_in(std::string_view content_type) {
  const std::string_view type = trim(content_type.substr(0, content_type.find(';')));
  const auto slash = type.find('/');
  if (slash == std::string_view::npos || content_type.size() > kContentTypeBytesMax) { return std::nullopt; }
  if (!is_token(type.substr(0, slash)) || !is_token(type.substr(slash + 1))) { return std::nullopt; }
  return type;
}

}  // namespace

std::optional<std::string> media_type(std::string_view content_type) {
  if (usual_kind(content_type)) { return std::string(content_type); }
  return type_in(content_type).transform(to_lower);
}

PayloadKind payload_kind(std::string_view content_type) {
  if (const auto kind = usual_kind(content_type)) { return *kind; }
  constexpr std::string_view kText = "text/";
  constexpr std::string_view kJsonSuffix = "+json";
  const std::string_view type = type_in(content_type).value_or("");
  const std::string_view suffix = type.substr(type.size() - std::min(type.size(), kJsonSuffix.size()));
  if (equal_ignoring_case(type, "application/json") || equal_ignoring_case(suffix, kJsonSuffix)) {
    return PayloadKind::json;
  }
  return equal_ignoring_case(type.substr(0, kText.size()), kText) ? PayloadKind::text : PayloadKind::binary;
}

BodyKind body_kind(std::string_view content_type) {
  if (usual_kind(content_type)) { return BodyKind::single; }
  const auto type = media_type(content_type);
  if (!type) { return BodyKind::single; }
  if (values::is_json_lines(*type)) { return BodyKind::ndjson; }
  if (*type == "multipart/form-data") { return BodyKind::form; }
  if (*type == "application/cloudevents+json") { return BodyKind::ce_structured; }
  if (*type == "application/cloudevents-batch+json") { return BodyKind::ce_batch; }
  return BodyKind::single;
}

bool is_untyped(std::string_view content_type) {
  if (usual_kind(content_type)) { return false; }
  return trim(content_type).empty() ||
         equal_ignoring_case(type_in(content_type).value_or(""), "application/x-www-form-urlencoded");
}

std::string_view content_type_of(Format format) {
  switch (format) {
    case Format::json:
      return "application/json";
    case Format::sse:
      return "text/event-stream; charset=utf-8";
    case Format::ce_event:
      return "application/cloudevents+json";
    case Format::ce_batch:
      return "application/cloudevents-batch+json";
    case Format::text:
      return "text/plain; charset=utf-8";
    case Format::octets:
      return "application/octet-stream";
    case Format::ndjson:
      break;
  }
  return "application/x-ndjson";
}

std::expected<Format, std::string> negotiate(std::string_view accept) {
  if (trim(accept).empty()) { return Format::ndjson; }
  std::optional<Format> best;
  int best_quality = 0;
  for (const auto& [name, weight] : weighted_names(accept)) {
    const auto format = format_of(name);
    if (!format || weight <= best_quality) { continue; }
    best = format;
    best_quality = weight;
  }
  if (best) { return *best; }
  return std::unexpected(
      "reads return application/x-ndjson, application/json, text/event-stream, text/plain, "
      "application/cloudevents-batch+json or, with limit=1, application/cloudevents+json or application/octet-stream");
}

}  // namespace weir::broker::http

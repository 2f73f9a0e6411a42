#include "broker/http/api/sender_options.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "broker/http/api/publish_inputs.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/service/write/json_check.hpp"
#include "values/json_slices.hpp"
#include "values/percent.hpp"
#include "values/secret.hpp"
#include "values/typed.hpp"
#include "values/utf8.hpp"

namespace weir::broker::http {

namespace {

constexpr std::string_view kIdForms =
    "id_from must be header:NAME, json:/PATH or form:NAME, such as header:X-GitHub-Delivery or json:/order/id, not ";

/// Programs of weir's own send events in weir's own form, whatever a topic says of its senders. Those of the first
/// release are known by their name, later ones say so with the type of their lines.
bool is_in_own_form(const Request& request, std::optional<std::string_view> lines) {
  if (lines) { return lines == "events"; }
  if (request.field("user-agent") == "weir-client" || request.field("content-type") == wire::kTombstoneType) {
    return true;
  }
  const std::string type = to_lower(request.field("content-type").value_or(""));
  std::string_view rest = type;
  while (!rest.empty()) {
    const auto end = rest.find(';');
    if (trim(rest.substr(0, end)) == "lines=events") { return true; }
    rest.remove_prefix(end == std::string_view::npos ? rest.size() : end + 1);
  }
  return false;
}

/// Whoever reads an event also reads its id and its headers, so these must not hold what proves who somebody is.
std::expected<void, std::string> check_header_name(std::string_view name) {
  constexpr std::array<std::string_view, 3> kSecret = {"authorization", "proxy-authorization", "cookie"};
  if (!is_token(name)) { return std::unexpected(values::quoted(name) + " is not the name of a header"); }
  if (std::ranges::find(kSecret, name) == kSecret.end()) { return {}; }
  return std::unexpected("the header " + std::string(name) + " holds a secret, which readers of the event would see");
}

/// The steps of a JSON Pointer (RFC 6901): `/a~1b/0` leads to the first element of the member `a/b`.
std::optional<std::vector<std::string>> steps_of(std::string_view pointer) {
  std::vector<std::string> steps;
  while (!pointer.empty()) {
    if (pointer.front() != '/') { return std::nullopt; }
    pointer.remove_prefix(1);
    std::string step;
    while (!pointer.empty() && pointer.front() != '/') {
      char c = pointer.front();
      if (c == '~') {
        const bool escaped = pointer.starts_with("~0") || pointer.starts_with("~1");
        if (!escaped) { return std::nullopt; }
        c = pointer[1] == '0' ? '~' : '/';
        pointer.remove_prefix(1);
      }
      step += c;
      pointer.remove_prefix(1);
    }
    steps.push_back(std::move(step));
  }
  return steps;
}

std::expected<IdPlace, std::string> parse_place(std::string_view text) {
  constexpr std::string_view kHeader = "header:";
  constexpr std::string_view kPointer = "json:";
  constexpr std::string_view kField = "form:";
  IdPlace place{.header = {}, .field = {}, .steps = {}, .text = std::string(text)};
  if (text.starts_with(kHeader)) {
    place.header = to_lower(trim(text.substr(kHeader.size())));
    if (auto checked = check_header_name(place.header); !checked) {
      return std::unexpected("id_from: " + checked.error());
    }
    return place;
  }
  if (text.starts_with(kField) && text.size() > kField.size()) {
    place.field = text.substr(kField.size());
    return place;
  }
  auto steps = text.starts_with(kPointer) ? steps_of(text.substr(kPointer.size())) : std::nullopt;
  if (!steps || steps->empty()) { return std::unexpected(std::string(kIdForms) + values::quoted(text)); }
  place.steps = *std::move(steps);
  return place;
}

/// More than one if a name is repeated.
std::vector<std::string_view> children_of(std::string_view value, const std::string& step) {
  std::vector<std::string_view> children;
  if (const auto number = json_kind(value) == JsonKind::array ? parse_unsigned(step) : std::nullopt) {
    const auto elements = values::json_items(value, *number + 1).value();
    if (*number < elements.size()) { children.push_back(elements[*number]); }
  } else if (json_kind(value) == JsonKind::object) {
    // A payload may have more members than json_members() lists. Only its own size bounds them.
    const values::JsonMembers members = values::json_members(value).value();
    for (const auto& [name, child] : members) {
      if (name.contains('\\') ? json_unquoted('"' + std::string(name) + '"') == step : name == step) {
        children.push_back(child);
      }
    }
  }
  return children;
}

/// The text of the value to which `steps` lead. Empty if there is none, or it is null; nullopt if they are ambiguous.
std::optional<std::string> text_at(std::string_view json, const std::vector<std::string>& steps) {
  std::string_view value = json;
  for (const std::string& step : steps) {
    const std::vector<std::string_view> children = children_of(value, step);
    if (children.size() > 1) { return std::nullopt; }
    if (children.empty()) { return std::string(); }
    value = children.front();
  }
  if (json_kind(value) == JsonKind::null) { return std::string(); }
  if (json_kind(value) == JsonKind::string) { return json_unquoted(value); }
  std::string text;
  append_json_on_one_line(text, value);
  return text;
}

/// The value of the first field of this name in application/x-www-form-urlencoded. Empty if there is none.
std::string field_of_form(std::string_view form, std::string_view name) {
  const auto decoded = [](std::string_view sent) {
    std::string text(sent);
    std::ranges::replace(text, '+', ' ');
    return values::percent_decoded(text).value_or("");
  };
  while (!form.empty()) {
    const std::string_view field = form.substr(0, form.find('&'));
    const std::size_t equals = field.find('=');
    if (equals != std::string_view::npos && decoded(field.substr(0, equals)) == name) {
      return decoded(field.substr(equals + 1));
    }
    form.remove_prefix(std::min(form.size(), field.size() + 1));
  }
  return {};
}

/// `flags`, except those of which the request speaks.
std::uint8_t flags_with(const Inputs& given, unsigned flags) {
  for (const auto& input : in::kSenderFlags) {
    const auto word = given[input];
    if (!word) { continue; }
    const auto& setting = *std::ranges::find(values::kTopicSettings, input.name, &values::TopicSetting::name);
    const unsigned bit = setting.slot;
    flags = word == setting.on ? flags | bit : flags & ~bit;
  }
  return static_cast<std::uint8_t>(flags);
}

/// Takes the topic's settings for what the query does not say.
std::expected<SenderOptions, std::string> with_settings(SenderOptions options, const Inputs& given,
                                                        const wire::SenderSettings& of_topic) {
  if (!given[in::kLines] && of_topic.lines == wire::LineForm::data) {
    options.lines_are_data = true;
    options.lines_are_of_topic = true;
  }
  if (!given[in::kKeep]) { options.keep = of_topic.keep; }
  if (given[in::kId] || !options.id_from.empty()) { return options; }
  for (const std::string& text : of_topic.id_from) {
    auto place = parse_place(text);
    if (!place) { return std::unexpected("the topic's setting " + place.error()); }
    options.id_from.push_back(*std::move(place));
  }
  options.id_from_is_of_topic = !options.id_from.empty();
  return options;
}

}  // namespace

bool ignores_query(const Request& request, const wire::SenderSettings& of_topic) {
  return of_topic.has(wire::SenderFlag::ignore_query) && !is_in_own_form(request, std::nullopt);
}

std::expected<std::string, std::string> check_id_place(std::string_view text) {
  auto place = parse_place(text);
  if (!place) { return std::unexpected(std::move(place.error())); }
  return std::move(place->text);
}

std::expected<std::string, std::string> check_kept_name(std::string_view text) {
  std::string name = to_lower(trim(text));
  if (name.contains('\'')) { return std::unexpected("keep: write the names of headers without quotes"); }
  if (auto checked = check_header_name(name); !checked) { return std::unexpected("keep: " + checked.error()); }
  return name;
}

std::expected<SenderOptions, values::InputError> parse_sender_options(const Inputs& given, const Request& request,
                                                                      const wire::SenderSettings& of_topic) {
  SenderOptions options;
  const auto lines = given[in::kLines];
  options.lines_are_data = lines == "data";
  for (const std::string& text : given[in::kIdFrom]) {
    auto place = parse_place(text);
    if (!place) { return std::unexpected(std::move(place.error())); }
    options.id_from.push_back(*std::move(place));
  }
  if (options.id_from.size() > wire::kIdPlacesMax) {
    return std::unexpected(
        values::over_limit("id_from can occur at most " + std::to_string(wire::kIdPlacesMax) + " times"));
  }
  if (!options.id_from.empty() && given[in::kId]) { return std::unexpected("use only one of id and id_from"); }
  for (const std::string& text : values::split_list(given[in::kKeep].value_or(""))) {
    auto name = check_kept_name(text);
    if (!name) { return std::unexpected(std::move(name.error())); }
    options.keep.push_back(*std::move(name));
  }
  const bool has_settings = of_topic != wire::SenderSettings{} && !is_in_own_form(request, lines);
  options.flags = flags_with(given, has_settings ? of_topic.flags : 0);
  if (!has_settings) { return options; }
  return with_settings(std::move(options), given, of_topic);
}

std::expected<std::string, std::string> id_at(const SenderOptions& options, const Request& request,
                                              std::string_view sent, std::size_t index, std::size_t bytes_max) {
  const bool escapes = options.has(wire::SenderFlag::escaped_ids) && options.id_from.size() > 1;
  std::string id;
  for (const IdPlace& place : options.id_from) {
    if (!place.steps.empty() && sent.empty()) {
      return std::unexpected("the event is not JSON, so it has nothing at " + place.text);
    }
    std::string part(place.header.empty() ? "" : request.field(place.header).value_or(""));
    if (!place.field.empty()) { part = field_of_form(request.body, place.field); }
    if (!place.steps.empty()) {
      auto text = text_at(sent, place.steps);
      if (!text) {
        return std::unexpected("a name occurs twice on the way to " + place.text + ", which id_from names");
      }
      if (!values::is_utf8(*text)) {
        return std::unexpected("the id at " + place.text + " has " + std::string(kLoneSurrogate));
      }
      part = *std::move(text);
    }
    if (part.empty()) {
      return std::unexpected("the event has no id: there is nothing at " + place.text + ", which id_from names");
    }
    if (!id.empty()) { id += ':'; }
    for (const char c : part) {
      if (escapes && (c == ':' || c == '\\')) { id += '\\'; }
      id += c;
    }
  }
  // Headers are the same for all events of a request, which would be duplicates of the first.
  const auto is_header = [](const IdPlace& place) { return !place.header.empty(); };
  if (index > 0 && std::ranges::all_of(options.id_from, is_header)) { id += ':' + std::to_string(index); }
  if (!values::is_utf8(id)) { return std::unexpected("the event's id is not UTF-8"); }
  return id.size() <= bytes_max ? id : values::to_text(values::sha256(id)).substr(0, bytes_max);
}

}  // namespace weir::broker::http

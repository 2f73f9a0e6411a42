#include "broker/service/write/json_check.hpp"

#include <algorithm>
#include <boost/json/basic_parser_impl.hpp>
#include <charconv>
#include <cstdint>
#include <utility>
#include <vector>

#include "broker/service/write/usual_json.hpp"
#include "values/text_file.hpp"
#include "values/typed.hpp"
#include "values/utf8.hpp"

namespace weir::broker {

namespace {

/// Collects the names in the open objects, and compares an object's names when it ends.
class DuplicateNames {
 public:
  void open() { objects_.push_back(names_.size()); }

  void part(std::string_view text) { text_ += text; }

  void end_of_name(std::string_view text) {
    text_ += text;
    names_.push_back({name_begin_, text_.size() - name_begin_});
    name_begin_ = text_.size();
  }

  [[nodiscard]] std::string_view last() const { return view(names_.back()); }

  /// Ends an object. Returns false if it has a duplicate name.
  bool close() {
    const std::size_t first = objects_.back();
    objects_.pop_back();
    const auto begin = names_.begin() + static_cast<std::ptrdiff_t>(first);
    const std::size_t text_begin = begin == names_.end() ? text_.size() : begin->begin;
    std::sort(begin, names_.end(), [this](Name a, Name b) { return view(a) < view(b); });
    const auto twin = std::adjacent_find(begin, names_.end(), [this](Name a, Name b) { return view(a) == view(b); });
    const bool distinct = twin == names_.end();
    names_.resize(first);
    text_.resize(text_begin);
    name_begin_ = text_begin;
    return distinct;
  }

 private:
  struct Name {
    std::size_t begin = 0;
    std::size_t size = 0;
  };
  [[nodiscard]] std::string_view view(Name name) const { return std::string_view(text_).substr(name.begin, name.size); }

  std::string text_;  ///< all names in the open objects, end to end
  std::size_t name_begin_ = 0;
  std::vector<Name> names_;
  std::vector<std::size_t> objects_;  ///< the first name of each open object
};

/// Boost.JSON's handler interface. Events with nothing to check are ignored.
struct CheckHandler {
  using Code = boost::system::error_code;
  using View = boost::json::string_view;
  static constexpr auto kAny = static_cast<std::size_t>(-1);
  static constexpr std::size_t max_object_size = kAny;
  static constexpr std::size_t max_array_size = kAny;
  static constexpr std::size_t max_key_size = kAny;
  static constexpr std::size_t max_string_size = kAny;

  enum class Container : std::uint8_t { array = 1, object = 2 };

  explicit CheckHandler(JsonRole role) : payload_levels(role == JsonRole::envelope ? 0 : 1) {}

  DuplicateNames names;
  bool duplicate = false;
  std::vector<Container> open;  ///< outside payloads
  std::size_t payload_levels;   ///< those that are open in a payload
  bool is_at_payload = false;   ///< the last name was that of one, whose value has not ended

  [[nodiscard]] bool is_in_payload() const { return is_at_payload || payload_levels > 0; }
  bool end_scalar() {
    is_at_payload = false;
    return true;
  }

  /// False: the container is part of a payload.
  bool enter(Container container) {
    if (std::exchange(is_at_payload, false) || payload_levels > 0) {
      ++payload_levels;
      return false;
    }
    open.push_back(container);
    return true;
  }
  /// Likewise.
  bool leave() {
    is_at_payload = false;
    if (payload_levels > 0) {
      --payload_levels;
      return false;
    }
    open.pop_back();
    return true;
  }

  bool on_document_begin(Code& /*ec*/) { return true; }
  bool on_document_end(Code& /*ec*/) { return true; }
  bool on_array_begin(Code& /*ec*/) {
    enter(Container::array);
    return true;
  }
  bool on_array_end(std::size_t /*n*/, Code& /*ec*/) {
    leave();
    return true;
  }
  bool on_object_begin(Code& /*ec*/) {
    if (enter(Container::object)) { names.open(); }
    return true;
  }
  bool on_object_end(std::size_t /*n*/, Code& ec) {
    duplicate = leave() && !names.close();
    if (duplicate) { ec = make_error_code(boost::json::error::syntax); }
    return !duplicate;
  }
  bool on_string_part(View /*s*/, std::size_t /*n*/, Code& /*ec*/) { return true; }
  bool on_string(View /*s*/, std::size_t /*n*/, Code& /*ec*/) { return end_scalar(); }
  bool on_key_part(View s, std::size_t /*n*/, Code& /*ec*/) {
    if (payload_levels == 0) { names.part({s.data(), s.size()}); }
    return true;
  }
  bool on_key(View s, std::size_t /*n*/, Code& /*ec*/) {
    if (payload_levels > 0) { return true; }
    names.end_of_name({s.data(), s.size()});
    is_at_payload = names.last() == "data" && (open.size() == 1 || open[open.size() - 2] == Container::array);
    return true;
  }
  bool on_number_part(View /*s*/, Code& /*ec*/) { return true; }
  bool on_int64(std::int64_t /*i*/, View /*s*/, Code& /*ec*/) { return end_scalar(); }
  bool on_uint64(std::uint64_t /*u*/, View /*s*/, Code& /*ec*/) { return end_scalar(); }
  bool on_double(double /*d*/, View /*s*/, Code& /*ec*/) { return end_scalar(); }
  bool on_bool(bool /*b*/, Code& /*ec*/) { return end_scalar(); }
  bool on_null(Code& /*ec*/) { return end_scalar(); }
  bool on_comment_part(View /*s*/, Code& /*ec*/) { return true; }
  bool on_comment(View /*s*/, Code& /*ec*/) { return true; }
};

/// The text at the fault, short enough for a message and up to the end of its line.
std::string excerpt(std::string_view rest) {
  constexpr std::size_t kBytesMax = 20;
  std::string_view shown = rest.substr(0, kBytesMax);
  shown = shown.substr(0, std::min(values::utf8_prefix(shown), shown.find_first_of("\r\n")));
  return shown.empty() ? "" : " (" + values::quoted(shown) + ")";
}

/// Boost.JSON refuses lone surrogates, so it gets this in place of those that are allowed.
constexpr std::string_view kStandIn = R"(\ufffd)";

/// Where the next lone surrogate is escaped, or npos. `at` must not lie inside an escape.
std::size_t find_lone_surrogate(std::string_view text, std::size_t at) {
  while ((at = text.find('\\', at)) != std::string_view::npos) {
    const Surrogate half = escaped_surrogate(text.substr(at));
    if (half == Surrogate::none) {
      at += 2;
    } else if (half == Surrogate::first && escaped_surrogate(text.substr(at + kStandIn.size())) == Surrogate::second) {
      at += 2 * kStandIn.size();
    } else {
      break;
    }
  }
  return at;
}

struct ParsedPrefix {
  std::size_t size = 0;
  boost::system::error_code error = {};
  bool ends_at_lone_surrogate = false;
};

ParsedPrefix parse_prefix(boost::json::basic_parser<CheckHandler>& parser, std::string_view text, JsonRole role) {
  ParsedPrefix parsed;
  while (true) {
    const std::size_t end = std::min(find_lone_surrogate(text, parsed.size), text.size());
    parsed.size += parser.write_some(end < text.size(), text.data() + parsed.size, end - parsed.size, parsed.error);
    if (parsed.error || parser.done() || parsed.size < end || end == text.size()) { return parsed; }
    const bool is_allowed = role != JsonRole::untyped && parser.handler().is_in_payload();
    // Outside a string, the parser refuses this as it would any escape.
    parser.write_some(true, kStandIn.data(), kStandIn.size(), parsed.error);
    if (parsed.error || parser.done()) { return parsed; }
    parsed.ends_at_lone_surrogate = !is_allowed;
    if (!is_allowed) { return parsed; }
    parsed.size += kStandIn.size();
  }
}

}  // namespace

Surrogate escaped_surrogate(std::string_view text) {
  if (text.size() < kStandIn.size() || !text.starts_with("\\u")) { return Surrogate::none; }
  // Fewer than four digits give a number below all surrogates.
  std::uint16_t unit = 0;
  std::from_chars(text.data() + 2, text.data() + kStandIn.size(), unit, 16);
  if (unit < 0xd800 || unit > 0xdfff) { return Surrogate::none; }
  return unit < 0xdc00 ? Surrogate::first : Surrogate::second;
}

std::optional<JsonFault> find_json_fault(std::string_view text, std::size_t depth_max, JsonRole role) {
  if (is_usual_json(text, depth_max)) { return std::nullopt; }
  return parse_for_json_fault(text, depth_max, role);
}

std::optional<JsonFault> parse_for_json_fault(std::string_view text, std::size_t depth_max, JsonRole role) {
  boost::json::parse_options options;
  options.max_depth = depth_max;
  boost::json::basic_parser<CheckHandler> parser(options, role);
  auto [size, ec, ends_at_lone_surrogate] = parse_prefix(parser, text, role);
  if (!ec && size == text.size()) { return std::nullopt; }
  if (auto read = values::as_utf8(text); !read) { return JsonFault{JsonFaultKind::malformed, std::move(read.error())}; }
  const std::string at = "at byte " + std::to_string(size);
  if (parser.handler().duplicate) {
    return JsonFault{JsonFaultKind::malformed,
                     "not accepted as JSON: a name occurs twice in the object that ends " + at};
  }
  if (ends_at_lone_surrogate) {
    return JsonFault{JsonFaultKind::malformed, "not accepted as JSON " + at + excerpt(text.substr(size)) +
                                                   ": only a payload can have " + std::string(kLoneSurrogate)};
  }
  if (ec == boost::json::error::incomplete) {
    return JsonFault{JsonFaultKind::cut, text.empty() ? "not JSON: it is empty" : "not JSON: it ends inside a value"};
  }
  if (ec == boost::json::error::too_deep) {
    return JsonFault{JsonFaultKind::too_deep, "not JSON " + at + ": too deep"};
  }
  const std::string_view rest = text.substr(size);
  const bool may_be_value = !ec && rest.front() >= ' ' && !std::string_view("}],;:").contains(rest.front());
  if (!ec) { ec = make_error_code(boost::json::error::extra_data); }
  return JsonFault{may_be_value ? JsonFaultKind::followed : JsonFaultKind::malformed,
                   "not JSON " + at + excerpt(rest) + ": " + ec.message()};
}

std::expected<void, values::InputError> check_json(std::string_view text, std::size_t depth_max, JsonRole role) {
  auto fault = find_json_fault(text, depth_max, role);
  if (fault) { return std::unexpected(fault->error()); }
  return {};
}

}  // namespace weir::broker

// simdjson would not do here: it does not look for duplicate names, reads behind the end of a text, and Debian has it
// only as a shared library, while weir's binary needs nothing but glibc.
#include "broker/service/write/usual_json.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <cstdint>
#include <span>

#include "values/little_endian.hpp"
#include "values/utf8.hpp"

namespace weir::broker {

namespace {

/// Bounds the stack.
constexpr std::size_t kJsonLevelsMax = 128;

/// What becomes of the members of nested objects.
struct Unlisted {
  void operator()(std::string_view /*name*/, std::string_view /*value*/) const {}
};

/// Each function takes the place where its part of the grammar begins, and returns the place behind it. Null: it is not
/// there, or not usual.
class JsonRecognizer {
 public:
  explicit JsonRecognizer(const char* end) : end_(end) {}

  [[nodiscard]] const char* space(const char* at) const {
    while (at != end_ && *at <= ' ' && (*at == ' ' || *at == '\n' || *at == '\r' || *at == '\t')) { ++at; }
    return at;
  }

  /// With the space in front of it. `levels`: how many arrays and objects may still be opened.
  [[nodiscard, gnu::always_inline]] const char* value(const char* at, std::size_t levels) {
    return value_here(space(at), levels);
  }

  /// Without that space.
  [[nodiscard, gnu::always_inline]] const char* value_here(const char* at, std::size_t levels) {
    switch (peek(at)) {
      case '"':
        return string(at + 1);
      case '{':
        return levels == 0 ? nullptr : object(at + 1, levels - 1, Unlisted{});
      case '[':
        return levels == 0 ? nullptr : array(at + 1, levels - 1);
      case 't':
        return literal(at, "true");
      case 'f':
        return literal(at, "false");
      case 'n':
        return literal(at, "null");
      default:
        return number(at);
    }
  }

  /// An object, with the space in front of it. Adds its members to `members`. Requires levels > 0.
  [[nodiscard]] const char* listed_object(const char* at, std::size_t levels, values::JsonMembers& members) {
    at = space(at);
    const auto list = [&members](std::string_view name, std::string_view value) { members.emplace_back(name, value); };
    return peek(at) == '{' ? object(at + 1, levels - 1, list) : nullptr;
  }

 private:
  using Word = std::uint64_t;

  /// Each name may be compared with all earlier ones of its object. Beyond this, sorting them is faster.
  static constexpr std::size_t kOpenNamesMax = 512;
  /// The parser refuses exponents that overflow an int together with the number of digits.
  static constexpr std::ptrdiff_t kExponentDigitsMax = 4;
  static constexpr Word kEachByte = 0x0101'0101'0101'0101;
  static constexpr Word kSpread = 0x9e37'79b9'7f4a'7c15;  // 2^64 divided by the golden ratio

  /// The end of the text looks like a NUL, which JSON allows nowhere.
  [[nodiscard]] char peek(const char* at) const { return at == end_ ? '\0' : *at; }
  [[nodiscard]] std::string_view rest(const char* at) const { return {at, static_cast<std::size_t>(end_ - at)}; }

  /// The next eight bytes, the first one lowest, with NULs behind the end of the text.
  [[nodiscard]] Word word_at(const char* at) const {
    if (rest(at).size() >= sizeof(Word)) [[likely]] { return little_endian::load<Word>(at); }
    Word word = 0;
    for (unsigned shift = 0; at != end_; ++at, shift += 8) { word |= Word{static_cast<unsigned char>(*at)} << shift; }
    return word;
  }

  /// How many bytes at the front of `word` are printable ASCII, and neither a quote nor a backslash. A subtraction
  /// borrows only from bytes behind the first other one.
  [[nodiscard]] static unsigned plain_bytes(Word word) {
    const Word quotes = (word ^ (kEachByte * '"')) - kEachByte;
    const Word backslashes = (word ^ (kEachByte * '\\')) - kEachByte;
    const Word controls = word - (kEachByte * ' ');
    return static_cast<unsigned>(std::countr_zero((quotes | backslashes | controls | word) & (kEachByte * 0x80))) / 8;
  }

  [[nodiscard]] const char* literal(const char* at, std::string_view word) const {
    return rest(at).starts_with(word) ? at + word.size() : nullptr;
  }

  /// At least one.
  [[nodiscard]] const char* digits(const char* begin) const {
    const char* at = begin;
    while (at != end_ && *at >= '0' && *at <= '9') { ++at; }
    return at == begin ? nullptr : at;
  }

  [[nodiscard]] const char* number(const char* at) const {
    if (peek(at) == '-') { ++at; }
    at = peek(at) == '0' ? at + 1 : digits(at);
    if (at != nullptr && peek(at) == '.') { at = digits(at + 1); }
    if (at == nullptr || (peek(at) != 'e' && peek(at) != 'E')) { return at; }
    ++at;
    if (peek(at) == '+' || peek(at) == '-') { ++at; }
    const char* const behind = digits(at);
    return behind != nullptr && behind - at <= kExponentDigitsMax ? behind : nullptr;
  }

  /// One or more characters beyond ASCII.
  [[nodiscard]] const char* wide_characters(const char* begin) const {
    const char* at = begin;
    while (static_cast<unsigned char>(peek(at)) >= 0x80) {
      const std::size_t size = values::character_size(rest(at));
      if (size == 0) { return nullptr; }
      at += size;
    }
    return at == begin ? nullptr : at;
  }

  /// `\u` and four digits.
  [[nodiscard]] const char* code_unit(const char* at, std::uint16_t& unit) const {
    constexpr std::size_t kSize = 6;
    if (rest(at).size() < kSize || !rest(at).starts_with("\\u")) { return nullptr; }
    return std::from_chars(at + 2, at + kSize, unit, 16).ptr == at + kSize ? at + kSize : nullptr;
  }

  [[nodiscard]] const char* escape(const char* at) const {
    constexpr unsigned kHalfBits = 0xfc00;
    constexpr unsigned kFirstHalf = 0xd800;
    constexpr unsigned kSecondHalf = 0xdc00;
    if (const char kind = peek(at + 1); kind != 'u') {
      return std::string_view("\"\\/bfnrt").contains(kind) ? at + 2 : nullptr;
    }
    std::uint16_t unit = 0;
    at = code_unit(at, unit);
    if (at == nullptr || (unit & kHalfBits) == kSecondHalf) { return nullptr; }
    if ((unit & kHalfBits) != kFirstHalf) { return at; }
    at = code_unit(at, unit);
    return (unit & kHalfBits) == kSecondHalf ? at : nullptr;
  }

  /// Behind its opening quote.
  [[nodiscard]] const char* string(const char* at) const {
    while (at != nullptr) {
      const unsigned plain = plain_bytes(word_at(at));
      at += plain;
      if (plain == sizeof(Word)) { continue; }
      if (peek(at) == '"') { return at + 1; }
      at = peek(at) == '\\' ? escape(at) : wide_characters(at);
    }
    return nullptr;
  }

  /// Like string(). Without escapes, equal names are equal bytes, and get the same hash.
  [[nodiscard]] const char* name(const char* at, Word& hash) const {
    const auto mix = [&hash](Word word) { hash = (std::rotl(hash, 29) ^ word) * kSpread; };
    while (true) {
      const Word word = word_at(at);
      const unsigned plain = plain_bytes(word);
      at += plain;
      if (plain == sizeof(Word)) {
        mix(word);
        continue;
      }
      mix(word & ((Word{1} << (8 * plain)) - 1));
      if (peek(at) == '"') { return at + 1; }
      const char* const behind = wide_characters(at);
      if (behind == nullptr) { return nullptr; }
      for (; at != behind; ++at) { mix(static_cast<unsigned char>(*at)); }
    }
  }

  /// Behind its opening bracket.
  [[nodiscard]] const char* array(const char* at, std::size_t levels) {
    at = space(at);
    if (peek(at) == ']') { return at + 1; }
    for (;; ++at) {
      at = value(at, levels);
      if (at == nullptr) { return nullptr; }
      at = space(at);
      if (peek(at) != ',') { return peek(at) == ']' ? at + 1 : nullptr; }
    }
  }

  /// Behind its opening brace. Two names with the same hash are left to the parser, which compares them.
  template <class OnMember>
  [[nodiscard]] const char* object(const char* at, std::size_t levels, OnMember on_member) {
    at = space(at);
    if (peek(at) == '}') { return at + 1; }
    const std::size_t first = open_names_;
    Word seen = 0;  // a bit for each name, by its hash: most names need no search
    for (;; at = space(at + 1)) {
      Word hash = 0;
      const char* const quote = at;
      at = peek(at) == '"' ? name(at + 1, hash) : nullptr;
      if (at == nullptr || open_names_ == kOpenNamesMax) { return nullptr; }
      const Word bit = Word{1} << (hash >> 58U);
      const auto earlier = std::span(hashes_).subspan(first, open_names_ - first);
      if ((seen & bit) != 0 && std::ranges::find(earlier, hash) != earlier.end()) { return nullptr; }
      seen |= bit;
      hashes_[open_names_++] = hash;
      const std::string_view own_name(quote + 1, at - 1);
      at = space(at);
      if (peek(at) != ':') { return nullptr; }
      const char* const begin = space(at + 1);
      at = value_here(begin, levels);
      if (at == nullptr) { return nullptr; }
      on_member(own_name, std::string_view(begin, at));
      at = space(at);
      if (peek(at) != ',') { break; }
    }
    open_names_ = first;
    return peek(at) == '}' ? at + 1 : nullptr;
  }

  const char* const end_;
  std::size_t open_names_ = 0;
  /// Of the names in the open objects. Only the first open_names_ are set: clearing it would cost as much as a text.
  std::array<Word, kOpenNamesMax> hashes_;
};

}  // namespace

bool is_usual_json(std::string_view text, std::size_t depth_max) {
  if (text.empty()) { return false; }
  const char* const end = text.data() + text.size();
  JsonRecognizer recognizer(end);
  const char* const behind = recognizer.value(&text.front(), std::min(depth_max, kJsonLevelsMax));
  return behind != nullptr && recognizer.space(behind) == end;
}

std::optional<values::JsonMembers> usual_json_members(std::string_view text, std::size_t depth_max) {
  constexpr std::size_t kMembersUsual = 8;
  if (text.empty() || depth_max == 0) { return std::nullopt; }
  const char* const end = text.data() + text.size();
  JsonRecognizer recognizer(end);
  values::JsonMembers members;
  members.reserve(kMembersUsual);
  const char* const behind = recognizer.listed_object(&text.front(), std::min(depth_max, kJsonLevelsMax), members);
  if (behind == nullptr || recognizer.space(behind) != end) { return std::nullopt; }
  return members;
}

}  // namespace weir::broker

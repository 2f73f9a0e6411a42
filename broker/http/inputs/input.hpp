// How an operation declares its inputs. A row says what an input is called, what it may be and where it may stand. The
// same rows read requests and WebSocket messages (reader.hpp), word their refusals, and fill both API documents.
// Values only: no thread rule.
//
// `kNackInputs` in api/group_request.hpp is a short example, and `nack_of()` uses its values.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/runtime/decimal.hpp"

namespace weir::broker::http {

enum class InputType : std::uint8_t { text = 1, texts, choice, flag, number, duration, json };

/// Where an input may stand, combined with `|`.
using Places = unsigned;
inline constexpr Places kInUrl = 1U;
inline constexpr Places kInBody = 2U;     ///< a member of a JSON body, which overrides the URL
inline constexpr Places kInMessage = 4U;  ///< a member of a WebSocket message
inline constexpr Places kInHeader = 8U;   ///< only described here, and read with Request::field()
inline constexpr Places kAnywhere = kInUrl | kInBody | kInMessage;

/// Combined with `|`.
using InputTraits = unsigned;
inline constexpr InputTraits kRequired = 1U;
inline constexpr InputTraits kHasDefault = 2U;
inline constexpr InputTraits kCapped = 4U;     ///< a greater value counts as the maximum
inline constexpr InputTraits kNullable = 8U;   ///< `null` has a meaning; for all others it means absent
inline constexpr InputTraits kOrNumber = 16U;  ///< a text that JSON may have as a number
inline constexpr InputTraits kSpaced = 32U;    ///< '+' in a URL is a space, and not a wildcard or a sign
inline constexpr InputTraits kUtf8 = 64U;
inline constexpr InputTraits kSecret = 128U;    ///< a misplaced one may be taken for a name, so none is repeated
inline constexpr InputTraits kUnlisted = 256U;  ///< not among the parameters of OpenAPI

/// Of a number, of a duration in milliseconds, or of a text in bytes.
struct InputBounds {
  std::uint64_t min = 0;
  std::uint64_t max = kNumberEnd - 1;
};

struct InputRow {
  InputType type = InputType::text;
  std::string_view name;
  std::string_view example;  ///< as in a URL
  std::string_view description;
  std::string_view form = {};  ///< the words of a choice, with spaces between them; or the schema of JSON
  InputBounds bounds = {};
  std::uint64_t fallback = 0;  ///< with kHasDefault
  Places places = kInUrl | kInMessage;
  InputTraits traits = 0;

  [[nodiscard]] constexpr bool is(InputTraits trait) const { return (traits & trait) != 0; }
  [[nodiscard]] constexpr bool stands(Places place) const { return (places & place) != 0; }
};

/// Declare it as a constant, which keeps its rows alive.
using InputList = std::initializer_list<InputRow>;

/// A row whose value is read as a `T`.
template <class T>
struct Input : InputRow {
  [[nodiscard]] constexpr Input at(Places where) const { return changed(&InputRow::places, where); }
  [[nodiscard]] constexpr Input with(InputTraits more) const { return changed(&InputRow::traits, traits | more); }
  [[nodiscard]] constexpr Input bytes(InputBounds sizes) const { return changed(&InputRow::bounds, sizes); }
  [[nodiscard]] constexpr Input about(std::string_view text) const { return changed(&InputRow::description, text); }
  [[nodiscard]] constexpr Input like(std::string_view text) const { return changed(&InputRow::example, text); }

  /// These two make a `T` of a `std::optional<T>`.
  [[nodiscard]] constexpr auto required() const { return Input<typename T::value_type>{with(kRequired)}; }
  [[nodiscard]] constexpr auto otherwise(auto value) const {
    return Input<typename T::value_type>{
        with(kHasDefault).changed(&InputRow::fallback, static_cast<std::uint64_t>(value))};
  }

 private:
  template <class Member>
  [[nodiscard]] constexpr Input changed(Member InputRow::* member, Member value) const {
    Input copy = *this;
    copy.*member = value;
    return copy;
  }
};

/// Makes rows, and has those that several operations share.
namespace in {

using Word = std::string_view;

[[nodiscard]] constexpr Input<std::optional<Word>> text(Word name, Word example, Word description) {
  return {{InputType::text, name, example, description}};
}

/// A repeated parameter, or an array.
[[nodiscard]] constexpr Input<std::vector<std::string>> texts(Word name, Word example, Word description) {
  return {{InputType::texts, name, example, description}};
}

/// It is read as `words` spells it. The first word is the example.
[[nodiscard]] constexpr Input<std::optional<Word>> choice(Word name, Word words, Word description) {
  return {{InputType::choice, name, words.substr(0, words.find(' ')), description, words}};
}

[[nodiscard]] constexpr Input<std::optional<bool>> flag(Word name, Word description) {
  return {{InputType::flag, name, "true", description}};
}

/// `T` must hold the maximum.
template <class T = std::uint64_t>
[[nodiscard]] constexpr Input<std::optional<T>> number(Word name, InputBounds bounds, Word example, Word description) {
  return {{InputType::number, name, example, description, {}, bounds}};
}

/// It is read as milliseconds.
template <class T = std::uint64_t>
[[nodiscard]] constexpr Input<std::optional<T>> duration(Word name, InputBounds ms, Word example, Word description) {
  return {{InputType::duration, name, example, description, {}, ms}};
}

/// Any value, as it was written. The operation checks it against what `schema` says.
[[nodiscard]] constexpr Input<std::optional<Word>> json(Word name, Word schema, Word description) {
  return {{InputType::json, name, {}, description, schema, {}, 0, kInBody | kInMessage}};
}

[[nodiscard]] constexpr auto header(Word name, Word example, Word description) {
  return text(name, example, description).at(kInHeader);
}

}  // namespace in
}  // namespace weir::broker::http

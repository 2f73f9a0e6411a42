// Reads the inputs that an operation has declared, from a URL, a JSON body or a WebSocket message, and refuses all that
// does not fit them (docs/api.md#inputs). Pure: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "broker/http/inputs/input.hpp"
#include "broker/http/inputs/query.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/service/failure.hpp"

namespace weir::broker::http {

/// What becomes of a name that no row has.
enum class Unknown : std::uint8_t { refused = 1, ignored = 2 };

/// The checked values of a request. They point into its query and its JSON, which must outlive them.
class Inputs {
 public:
  [[nodiscard]] Decision read_url(InputList rows, const Query& query, Unknown unknown = Unknown::refused);
  /// `place`: kInBody or kInMessage. `path`: what precedes the names in a refusal, such as `quota.`.
  [[nodiscard]] Decision read_members(InputList rows, std::span<const JsonMember> members, Places place,
                                      Unknown unknown = Unknown::refused, std::string_view path = {});

  template <class T>
  [[nodiscard]] std::optional<T> operator[](const Input<std::optional<T>>& input) const {
    const Value* const value = find(input.name);
    return value == nullptr || value->is_null ? std::nullopt : std::optional(as<T>(*value));
  }
  template <class T>
  [[nodiscard]] T operator[](const Input<T>& input) const {
    if (const Value* const value = find(input.name)) { return as<T>(*value); }
    return as<T>({.number = input.fallback});
  }
  [[nodiscard]] std::vector<std::string> operator[](const Input<std::vector<std::string>>& input) const;

  /// Whether the request has the input, if only as a `null` with a meaning.
  [[nodiscard]] bool has(const InputRow& input) const { return find(input.name) != nullptr; }
  /// Makes each '+' of this parameter a plus sign, although its row has kSpaced.
  void keep_plus(const InputRow& input);

 private:
  struct Value {
    std::string_view name = {};
    std::string_view view = {};
    std::optional<std::string> unescaped = {};  ///< in place of `view`
    const QueryParameter* parameter = nullptr;  ///< null: it is a member
    std::uint64_t number = 0;
    bool is_null = false;

    [[nodiscard]] std::string_view text() const { return unescaped ? std::string_view(*unescaped) : view; }
  };

  template <class T>
  [[nodiscard]] static T as(const Value& value) {
    if constexpr (std::is_integral_v<T>) {
      return static_cast<T>(value.number);
    } else {
      return value.text();
    }
  }

  [[nodiscard]] const Value* find(std::string_view name) const;
  [[nodiscard]] Decision add(const InputRow& row, Value value);
  [[nodiscard]] Decision add_json(const InputRow& row, std::string_view json);
  [[nodiscard]] Decision add_member(const InputRow& row, std::string_view json);

  std::vector<Value> values_;
};

/// The refusal of an input's value. `what` continues "must be".
[[nodiscard]] std::unexpected<Failure> invalid_value(std::string_view name, std::string_view what);
/// The same, and it quotes the value.
[[nodiscard]] std::unexpected<Failure> invalid_value(std::string_view name, std::string_view what,
                                                     std::string_view value);
[[nodiscard]] std::unexpected<Failure> missing_value(const InputRow& row);
/// `fault`: what check_json() has said of `text`.
[[nodiscard]] Failure invalid_json(std::string_view text, values::InputError fault);

/// The members of a body that is one JSON object, as views into it. An empty body has none.
[[nodiscard]] std::expected<std::vector<JsonMember>, Failure> members_of_body(std::string_view body,
                                                                              std::size_t depth_max);

/// "a, b and c"
[[nodiscard]] std::string in_words(const std::vector<std::string_view>& words, std::string_view last_joint);
/// The words of a choice.
[[nodiscard]] std::vector<std::string_view> words_of(const InputRow& row);

}  // namespace weir::broker::http

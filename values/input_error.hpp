// What is wrong with a request, a setting, or a file that a setting names. Values only: no thread rule.
#pragma once

#include <cerrno>
#include <iosfwd>
#include <string>
#include <string_view>
#include <utility>

#include "values/reason.hpp"

namespace weir::values {

/// A text converts to an error without a reason. An error does not convert back, so no caller drops a reason by
/// accident, and `+` adds words and keeps it.
struct InputError {
  InputError(std::string words) : text(std::move(words)) {}
  InputError(const char* words) : text(words) {}
  InputError(Reason why, std::string words, std::string unknown = {})
      : text(std::move(words)), reason(why), unknown_name(std::move(unknown)) {}

  std::string text;  ///< for people: names the thing and the way out
  Reason reason = Reason::none;
  std::string unknown_name;  ///< of an unknown parameter or member

  friend InputError operator+(std::string_view before, InputError error) {
    error.text.insert(0, before);
    return error;
  }
  friend InputError operator+(InputError error, std::string_view after) {
    error.text += after;
    return error;
  }
  friend std::ostream& operator<<(std::ostream& out, const InputError& error) { return out << error.text; }
};

[[nodiscard]] inline InputError over_limit(std::string text) {
  return {Reason::field_limit, std::move(text)};
}

[[nodiscard]] inline InputError unknown_member(std::string name, std::string text) {
  return {Reason::unknown_member, std::move(text), std::move(name)};
}

/// The reason for an `errno` from reading an input.
[[nodiscard]] inline Reason reason_of_errno(int code) {
  const bool has_failed = code == EIO || code == ESTALE || code == EROFS || code == EBADMSG || code == EUCLEAN ||
                          code == ENOMEM || code == ENFILE;
  return has_failed ? Reason::system_failure : Reason::none;
}

}  // namespace weir::values

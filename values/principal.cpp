#include "values/principal.hpp"

#include "values/percent.hpp"

namespace weir::values {

std::string user_name(std::string_view subject) {
  std::string name(kUserPrefix);
  for (const char c : subject) {
    if (c == '/' || c == '%') {
      append_percent_encoded(name, c);
    } else {
      name += c;
    }
  }
  return name;
}

std::string subject_of(std::string_view user) {
  if (!user.starts_with(kUserPrefix)) { return std::string(user); }
  user.remove_prefix(kUserPrefix.size());
  std::string subject;
  while (!user.empty()) {
    // Only what user_name() writes is decoded: any other `%` is part of the subject.
    const bool is_slash = user.starts_with("%2F");
    subject += is_slash ? '/' : user.front();
    user.remove_prefix(is_slash || user.starts_with("%25") ? 3 : 1);
  }
  return subject;
}

bool is_ambiguous_subject(std::string_view subject) {
  return subject.starts_with(kUserPrefix) || subject.starts_with(kTokenPrefix);
}

std::string_view bare_token_name(std::string_view name) {
  return name.substr(name.starts_with(kTokenPrefix) ? kTokenPrefix.size() : 0);
}

}  // namespace weir::values

#include "clients/cpp/error.hpp"

#include <algorithm>
#include <array>

namespace weir::client {

std::string_view Problem::name() const {
  constexpr std::string_view kNamespace = "urn:weir:problem:";
  const std::string_view all = type;
  return all.starts_with(kNamespace) ? all.substr(kNamespace.size()) : all;
}

bool Error::is_unknown_parameter(std::string_view name) const {
  return problem && problem->reason == "unknown-parameter" && problem->unknown_name == name;
}

namespace {

/// Older brokers say an error's reason only in its detail: these words stand before and after a name.
struct OlderWording {
  std::string_view reason;
  std::string_view before;
  std::string_view after;
};
constexpr std::string_view kNoCancellation = "DELETE takes no lease=, and needs the owner=";
constexpr auto kOlderWordings = std::to_array<OlderWording>({
    {"dedup-off", "topic '", "' remembers no ids (its dedup is off)"},
    {"unknown-route", "there is no route ", ""},
    {"unknown-route", "this route does not know ", ""},
    {"unknown-route", kNoCancellation, ""},
    {"unknown-parameter", "unknown parameter '", "'"},
    {"unknown-member", "unknown member '", "'"},
    {"unknown-member", "'", "' is not a member of an event"},
});

void take_reason_from_wording(Problem& problem) {
  for (const OlderWording& wording : kOlderWordings) {
    const std::size_t at = problem.detail.find(wording.before);
    if (at == std::string::npos) { continue; }
    const std::string_view rest = std::string_view(problem.detail).substr(at + wording.before.size());
    const std::size_t end = rest.find(wording.after);
    if (end == std::string_view::npos) { continue; }
    problem.reason = wording.reason;
    if (wording.reason.starts_with("unknown-")) { problem.unknown_name = rest.substr(0, end); }
    return;
  }
}

/// Whether the broker has refused what a later release has added.
bool is_of_older_broker(const Problem& problem) {
  constexpr std::array<std::string_view, 8> kNewerNames = {"order", "delay",   "deliver_at", "last",
                                                           "ttl",   "replace", "expire",     "quota"};
  return problem.detail.contains(kNoCancellation) ||
         std::ranges::find(kNewerNames, problem.unknown_name) != kNewerNames.end();
}

/// For an answer without a title, such as that of a proxy.
std::string title_of(unsigned status) {
  const std::string text = "status " + std::to_string(status);
  if (status == 401) { return text + ", a valid token is needed"; }
  return status == 403 ? text + ", this is not allowed" : text;
}

}  // namespace

Error refusal(std::string_view context, Problem problem) {
  if (problem.reason.empty()) { take_reason_from_wording(problem); }
  std::string text(context);
  if (!text.empty()) { text += ": "; }
  text += problem.title.empty() ? title_of(problem.status) : problem.title;
  if (!problem.detail.empty()) { text += ": " + problem.detail; }
  if (is_of_older_broker(problem)) { text += "; the broker is too old for this, upgrade it"; }
  return Error{.code = errc::refused, .text = std::move(text), .problem = std::move(problem)};
}

}  // namespace weir::client

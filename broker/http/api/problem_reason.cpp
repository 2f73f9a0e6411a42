#include "broker/http/api/problem_reason.hpp"

#include <array>
#include <string>
#include <string_view>

namespace weir::broker::http {

namespace {

struct ReasonWording {
  FailureKind kind;
  std::string_view reason;
  std::string_view before;      ///< the beginning of the detail
  std::string_view after = {};  ///< follows the user's text
  bool has_name = false;        ///< that text is the `name`
};

constexpr auto kReasonWordings = std::to_array<ReasonWording>({
    {FailureKind::conflict, "dedup-off", "topic '", "' remembers no ids (its dedup is off)"},
    {FailureKind::conflict, "latest-of-key", "topic '", "' is or was compacted, and keeps the latest event of a key"},
    {FailureKind::not_found, "unknown-route", "there is no route "},
    {FailureKind::bad_request, "unknown-op", "unknown op;"},
    {FailureKind::bad_request, "unknown-parameter", "unknown parameter '", "'", true},
    {FailureKind::bad_request, "unknown-member", "unknown member '", "'", true},
    {FailureKind::bad_request, "unknown-member", "the body has an unknown member '", "'", true},
    {FailureKind::bad_request, "unknown-member", "'", "' is not a member of an event", true},
});

/// Removes a place such as "line 3: " from the beginning of a detail.
std::string_view without_place(std::string_view detail) {
  const std::size_t end = detail.find(": ");
  return end < detail.find('\'') ? detail.substr(end + 2) : detail;
}

}  // namespace

std::vector<Fact> reason_members(const Failure& failure) {
  for (const ReasonWording& wording : kReasonWordings) {
    if (wording.kind != failure.kind) { continue; }
    std::string_view text = wording.has_name ? without_place(failure.detail) : std::string_view(failure.detail);
    if (!text.starts_with(wording.before)) { continue; }
    text.remove_prefix(wording.before.size());
    const std::size_t end = text.find(wording.after);
    if (end == std::string_view::npos) { continue; }
    std::vector<Fact> members = {{"reason", std::string(wording.reason)}};
    if (wording.has_name) { members.push_back({"name", std::string(text.substr(0, end))}); }
    return members;
  }
  return {};
}

}  // namespace weir::broker::http

#include "clients/cpp/older_brokers.hpp"

#include <algorithm>
#include <array>

namespace weir::client::older {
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

}  // namespace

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

bool lacks_feature(const Problem& problem) {
  constexpr auto kNewerNames = std::to_array<std::string_view>(
      {"order", "delay", "deliver_at", "last", "ttl", "replace", "expire", "quota", "header"});
  constexpr auto kRefusals = std::to_array<std::string_view>(
      {kNoCancellation, "this route does not know DELETE", "'key' must be a string", "parameter 'key' occurs twice"});
  return std::ranges::any_of(kRefusals, [&problem](std::string_view text) { return problem.detail.contains(text); }) ||
         std::ranges::find(kNewerNames, problem.unknown_name) != kNewerNames.end();
}

bool lacks_until_last(const Problem& problem) {
  return problem.status == 400 && problem.detail.contains("until");
}

bool lacks_uncounted_nack(const Error& error) {
  return error.problem && (error.problem->status == 400 || error.problem->name() == "older-members");
}

bool lacks_replay(const Error& error) {
  // They take "GROUP/replay" for the name of a group.
  return error.problem && error.problem->status == 405;
}

std::string gap_detail(std::string_view missing) {
  return "events were removed by retention or deleted with their topic: " + std::string(missing);
}

}  // namespace weir::client::older

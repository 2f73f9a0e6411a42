#include "broker/service/session/audit.hpp"

#include <string>

namespace weir::broker {
namespace {

[[nodiscard]] std::string principal_in(ClientSession& session) {
  if (!session.visitor().was_admitted()) { return "nobody"; }
  return session.caller() ? session.caller()->name : "anybody";
}

/// A change is logged in full. No administrative request over HTTP has a larger body.
[[nodiscard]] LogField in_full(std::string_view name, std::string_view text) {
  constexpr std::size_t kChangeBytesMax = std::size_t{64} << 10U;
  LogField field(name, text);
  field.bytes_max = kChangeBytesMax;
  return field;
}

void audit_at_rate(ClientSession& session, LogRate& rate, const Audited& what) {
  const Log* const log = session.thread()->log();
  const auto left_out = log == nullptr ? std::nullopt : rate.admit();
  if (!left_out) { return; }
  log->info("refused a client", {{"request", what.request},
                                 {"status", what.status},
                                 {"by", principal_in(session)},
                                 {"from", address_text(session.address())},
                                 {"outcome", what.outcome},
                                 {"lines_left_out", *left_out}});
}

}  // namespace

void audit_done(ClientSession& session, std::string_view text, const Audited& what) {
  const Log* const log = session.thread()->log();
  if (log == nullptr) { return; }
  LogField status("status", what.status);
  status.is_number = what.status.find_first_not_of("0123456789") == std::string_view::npos;
  log->info(what.via.empty() ? std::string(text) : std::string(text) + " of " + std::string(what.via),
            {in_full("request", what.request),
             in_full("body", what.body),
             status,
             {"by", principal_in(session)},
             {"from", address_text(session.address())},
             in_full("outcome", what.outcome.empty() ? "done" : what.outcome)});
}

void audit_failure(ClientSession& session, const Audited& what) {
  audit_at_rate(session, session.thread()->server().failure_lines, what);
}

void audit_denial(ClientSession& session, const Audited& what) {
  audit_at_rate(session, session.thread()->server().denial_lines, what);
}

void audit_if_denied(ClientSession& session, std::string_view request, const Failure& failure) {
  if (failure.kind != FailureKind::unauthenticated && failure.kind != FailureKind::forbidden) { return; }
  const std::string_view status = failure.kind == FailureKind::forbidden ? "403" : "401";
  audit_denial(session, {.request = request, .status = status, .outcome = failure.detail});
}

}  // namespace weir::broker

// The audit trail: a line in the log for each administrative request, and for refused credentials and rights
// (docs/api/access.md#the-audit-trail). Runs on the connection's net thread.
#pragma once

#include <string_view>

#include "broker/service/session/client_session.hpp"

namespace weir::broker {

struct Audited {
  std::string_view request;
  std::string_view status;        ///< in the protocol's terms
  std::string_view body = {};     ///< must hold no secret
  std::string_view outcome = {};  ///< what the status does not say
  std::string_view via = {};      ///< the member that has passed the request on
};

/// It was carried out, or may have been. No such line is left out.
void audit_done(ClientSession& session, std::string_view text, const Audited& what);
/// An administrative request has failed. These lines have a bounded rate.
void audit_failure(ClientSession& session, const Audited& what);
/// A token or a right was lacking. These have a bounded rate of their own, as anybody can cause them.
void audit_denial(ClientSession& session, const Audited& what);
/// The same, if that is what `failure` says.
void audit_if_denied(ClientSession& session, std::string_view request, const Failure& failure);

inline constexpr std::string_view kChangedForClient = "changed for a client";

}  // namespace weir::broker

// What the service is told at its start. Values only: no thread rule.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/runtime/histogram.hpp"
#include "broker/runtime/limit_log.hpp"
#include "broker/runtime/log.hpp"
#include "broker/runtime/turn_times.hpp"
#include "broker/service/access/credentials.hpp"
#include "broker/service/certificates.hpp"
#include "broker/service/limits.hpp"

namespace weir::broker {

struct ServiceConfig {
  HttpLimits limits = {};
  std::optional<AdminToken> admin = {};  ///< if there is one, everybody needs a token
  JwtRules jwt = {};                     ///< likewise if it has keys
  const Log* log = nullptr;              ///< for changes that clients make, and by whom; outlives the service
  std::shared_ptr<LimitLog> limit_log = std::make_shared<LimitLog>(nullptr);  ///< shared with the peer port
  /// Their files have been read, and they belong to the service. Null: clients' connections are not encrypted.
  std::shared_ptr<Certificates> certificates = nullptr;
  /// Reloaded together with `certificates`; its expiry is reported. Null: members do not authenticate.
  std::shared_ptr<ReloadedCredential> member_credential = nullptr;
  std::vector<std::string> warnings = {};            ///< what readiness checks report besides the node's state
  std::function<std::string()> bucket_warning = {};  ///< likewise; see ObjectStore::warning()
  /// For what all streams and subscriptions hold while they are idle: 429 beyond a client's share, or 503.
  std::size_t subscription_bytes_max = std::size_t{256} << 20U;
  // For metrics:
  std::string data = {};                       ///< the directory of the node's data; empty: none is shown
  const FineHistogram* flush_times = nullptr;  ///< of durable writes; outlives the service
  const TurnTimes* core_times = nullptr;       ///< outlives the service
};

}  // namespace weir::broker

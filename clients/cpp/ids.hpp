#pragma once

#include <chrono>
#include <string>
#include <string_view>

#include "clients/cpp/client.hpp"
#include "clients/cpp/views.hpp"

/// Claims ids, so that a worker does once what it does outside weir (docs/api/publishing.md#claiming-an-id). Any member
/// serves any request.
namespace weir::client {

struct IdClaimOptions {
  std::string owner = {};              ///< who claims the id; empty: nobody can renew or release the claim
  std::chrono::milliseconds lease{0};  ///< how long the claim lasts; 0 = for good
  std::string source = {};             ///< the source that the id belongs to
};

struct IdAnswer {
  bool is_new = false;  ///< this request claimed the id. If not, `id` says who did, or where its event is.
  IdView id;
  std::string json;
};

/// Returns where the id's event is, or who has claimed it. If the topic does not know it: errc::refused, `not-found`.
[[nodiscard]] Result<IdAnswer> find_id(Client& client, std::string_view topic, std::string_view id,
                                       std::string_view source = {});
/// Claims an id without an event. The owner renews its lease with the same call, or makes the claim last for good with
/// a lease of 0. Tried again after a lost answer: `id.owner` then shows whether the first try succeeded. Without an
/// owner, nothing could show it, so a lost answer is errc::outcome_unknown.
[[nodiscard]] Result<IdAnswer> claim_id(Client& client, std::string_view topic, std::string_view id,
                                        const IdClaimOptions& options = {});
/// Gives the id back. If another owner claimed it, or it has an event: errc::refused. Tried again after a lost answer;
/// the same refusal is then errc::outcome_unknown, as the first try may have released the id before.
[[nodiscard]] Result<IdAnswer> release_id(Client& client, std::string_view topic, std::string_view id,
                                          std::string_view owner, std::string_view source = {});

/// Cancels a scheduled event, which frees its id. `id.state` is "cancelled", or "released" if nothing has this id;
/// after a lost response, that is errc::outcome_unknown. If the event was delivered: errc::refused, "conflict".
[[nodiscard]] Result<IdAnswer> cancel_event(Client& client, std::string_view topic, std::string_view id,
                                            std::string_view source = {});

}  // namespace weir::client

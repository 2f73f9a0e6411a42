#include "tests/fuzz/targets.hpp"

#include <algorithm>
#include <array>

namespace weir::fuzz {
namespace {

constexpr std::array kTargets{
    Target{"peer_frame", run_peer_frame, peer_frame_seeds},
    Target{"publish_entry", run_publish_entry, publish_entry_seeds},
    Target{"framed_entry", run_framed_entry, framed_entry_seeds},
    Target{"small_entries", run_small_entries, small_entries_seeds},
    Target{"removal_entries", run_removal_entries, removal_entries_seeds},
    Target{"http_request", run_http_request, http_request_seeds},
    Target{"state_request", run_state_request, state_request_seeds},
    Target{"json", run_json, json_seeds},
    Target{"chunked", run_chunked, chunked_seeds},
    Target{"ws_frame", run_ws_frame, ws_frame_seeds},
    Target{"ws_framing", run_ws_framing, ws_framing_seeds},
    Target{"cloud_event", run_cloud_event, cloud_event_seeds},
    Target{"client_message", run_client_message, client_message_seeds},
    Target{"compressed_body", run_compressed_body, compressed_body_seeds},
    Target{"compressed_message", run_compressed_message, compressed_message_seeds},
    Target{"token", run_token, token_seeds},
    Target{"jwt", run_jwt, jwt_seeds},
    Target{"jwt_keys", run_jwt_keys, jwt_keys_seeds, 300},
    Target{"token_request", run_token_request, token_request_seeds},
    Target{"right", run_right, right_seeds},
    Target{"member_secret", run_member_secret, member_secret_seeds},
    Target{"identity", run_identity, identity_seeds},
    Target{"pack_block", run_pack_block, pack_block_seeds},
    Target{"pack", run_pack, pack_seeds},
    Target{"tls_handshake", run_tls_handshake, tls_handshake_seeds, 500},
    Target{"kafka_request", run_kafka_request, kafka_request_seeds, 500},
    Target{"kafka_batch", run_kafka_batch, kafka_batch_seeds},
    Target{"kafka_entry", run_kafka_entry, kafka_entry_seeds},
    Target{"kafka_staged", run_kafka_staged, kafka_staged_seeds},
};

}  // namespace

std::span<const Target> targets() {
  return kTargets;
}

const Target* find_target(std::string_view name) {
  const auto* const found = std::ranges::find(kTargets, name, &Target::name);
  return found == kTargets.end() ? nullptr : found;
}

}  // namespace weir::fuzz

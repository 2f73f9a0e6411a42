// What is fuzzed: every place where bytes of strangers are first understood (FAULTS 86-98, 104). A target takes any
// bytes; it aborts, or a sanitizer speaks, when a promise is broken. Pure: no thread rule.
#pragma once

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace weir::fuzz {

/// The time at which everything is read.
inline constexpr std::uint64_t kNowMs = 1'700'000'000'000;

struct Target {
  std::string_view name;
  void (*run)(std::string_view bytes);
  /// Inputs that reach far; mutation starts from these.
  std::vector<std::string> (*seeds)();
  /// How many mutations of each input a test run tries. Fewer if one takes milliseconds.
  int mutations = 3000;
};

[[nodiscard]] std::span<const Target> targets();
/// Null if there is none of this name.
[[nodiscard]] const Target* find_target(std::string_view name);

// Frames of the peer port: what is decoded is encoded to bytes that decode to the same.
void run_peer_frame(std::string_view bytes);
std::vector<std::string> peer_frame_seeds();
// PUBLISH entries: what verifies can be read to the last byte and merged.
void run_publish_entry(std::string_view bytes);
std::vector<std::string> publish_entry_seeds();
// The same with frames: each gives exactly its bodies, or none.
void run_framed_entry(std::string_view bytes);
std::vector<std::string> framed_entry_seeds();
// DEDUP and CONFIG entries.
void run_small_entries(std::string_view bytes);
std::vector<std::string> small_entries_seeds();
// RETAIN and PACK entries.
void run_removal_entries(std::string_view bytes);
std::vector<std::string> removal_entries_seeds();
// A whole HTTP request: head, route, body.
void run_http_request(std::string_view bytes);
std::vector<std::string> http_request_seeds();
// A whole HTTP request about groups, topics or an atomic batch: every node can read what one node has taken.
void run_state_request(std::string_view bytes);
std::vector<std::string> state_request_seeds();
// JSON: what is taken is JSON for another parser too.
void run_json(std::string_view bytes);
std::vector<std::string> json_seeds();
// Chunked bodies: however they arrive, the same comes out.
void run_chunked(std::string_view bytes);
std::vector<std::string> chunked_seeds();
// Frames of weir.json.v1, `auth` among them.
void run_ws_frame(std::string_view bytes);
std::vector<std::string> ws_frame_seeds();
// CloudEvents, as messages of a WebSocket.
void run_cloud_event(std::string_view bytes);
std::vector<std::string> cloud_event_seeds();
// Messages of weir.bin.v1.
void run_client_message(std::string_view bytes);
std::vector<std::string> client_message_seeds();
// Compressed bodies.
void run_compressed_body(std::string_view bytes);
std::vector<std::string> compressed_body_seeds();
void run_compressed_message(std::string_view bytes);
std::vector<std::string> compressed_message_seeds();
/// The frames of RFC 6455 around the messages.
void run_ws_framing(std::string_view bytes);
std::vector<std::string> ws_framing_seeds();
// What clients show to prove who they are: tokens, alone, in Authorization and in the cookies of sessions.
void run_token(std::string_view bytes);
std::vector<std::string> token_seeds();
// The header and the claims of a JWT, a line each, which the target signs: no claim widens a right.
void run_jwt(std::string_view bytes);
std::vector<std::string> jwt_seeds();
// Key files, and what a key server sends.
void run_jwt_keys(std::string_view bytes);
std::vector<std::string> jwt_keys_seeds();
// Bodies of PUT /v1/tokens and POST /v1/session: every node can read the token that one node has taken.
void run_token_request(std::string_view bytes);
std::vector<std::string> token_request_seeds();
// Rights as people write them.
void run_right(std::string_view bytes);
std::vector<std::string> right_seeds();
// The file with the secret that all members share.
void run_member_secret(std::string_view bytes);
std::vector<std::string> member_secret_seeds();
// What a member shows in plain text, so that another finds the key.
void run_identity(std::string_view bytes);
std::vector<std::string> identity_seeds();
// What strangers send to an encrypted port, as their handshake or instead of a record.
void run_tls_handshake(std::string_view bytes);
std::vector<std::string> tls_handshake_seeds();
// The uncompressed block of a pack, as each kind of rows.
void run_pack_block(std::string_view bytes);
std::vector<std::string> pack_block_seeds();
// A whole pack, with checksums that are made right: what passes the check can be read.
void run_pack(std::string_view bytes);
std::vector<std::string> pack_seeds();
// The header and the fields of a Kafka request, of every kind and version: memory is in proportion to the size.
void run_kafka_request(std::string_view bytes);
std::vector<std::string> kafka_request_seeds();
// A record batch, with a checksum that is made right: what is taken comes back the same from a fetch.
void run_kafka_batch(std::string_view bytes);
std::vector<std::string> kafka_batch_seeds();
// KAFKA entries.
void run_kafka_entry(std::string_view bytes);
std::vector<std::string> kafka_entry_seeds();
// The envelope of a transaction's batch: what can be opened can be published, with the same records.
void run_kafka_staged(std::string_view bytes);
std::vector<std::string> kafka_staged_seeds();

/// Aborts with the text, in every build.
inline void promise(bool holds, const char* text) {
  if (holds) { return; }
  std::fprintf(stderr, "broken promise: %s\n", text);
  std::abort();
}

}  // namespace weir::fuzz

// What the library checks before it sends anything; limits.hpp declares the checks of sizes. A guard, such as an id, a
// delay or an expectation, is either sent or refused here. Errors are errc::bad_argument. Pure: no thread rule.
#pragma once

#include <cstdint>
#include <string_view>

#include "clients/cpp/event.hpp"
#include "clients/cpp/group_view.hpp"

namespace weir::client {

struct Batch;
struct ClaimOptions;
struct ClientOptions;
struct WorkerOptions;

/// How an event travels: as the URL, headers and body of a request, as a JSON object, or in weir.bin.v1.
enum class Encoding : std::uint8_t { http, json, binary };

[[nodiscard]] Result<void> check_event(const OutgoingEvent& event, Encoding encoding);
/// Only the event's delay, time of delivery and time to live.
[[nodiscard]] Result<void> check_schedule(const OutgoingEvent& event);
/// All but its events.
[[nodiscard]] Result<void> check_batch(const Batch& batch);
[[nodiscard]] Result<void> check_client(const ClientOptions& options);
[[nodiscard]] Result<void> check_lanes(Order order, std::uint64_t lanes);
[[nodiscard]] Result<void> check_claim(const ClaimOptions& options);
[[nodiscard]] Result<void> check_worker(const WorkerOptions& options);
[[nodiscard]] Result<void> check_utf8(std::string_view text, std::string_view what);

}  // namespace weir::client

// The least that a server must do to deliver over WebSocket: one thread, no log, no checks and no limits. After each
// round of epoll, it sends once to every connection that has output. Only the generator can talk to it.
//
//   S STREAM          subscribes to the stream with this number; the response is `ok`
//   P STREAM PAYLOAD  sends the payload to the stream's subscribers
#pragma once

#include <cstdint>

namespace weir::bench::live {

[[noreturn]] void run_floor(std::uint16_t port);

}  // namespace weir::bench::live

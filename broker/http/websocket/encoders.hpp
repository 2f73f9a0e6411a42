// What the WebSockets of one net thread share, so that an event is encoded once for all of them. Runs on that thread.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/http/websocket/deflated_messages.hpp"
#include "broker/http/websocket/event_frames.hpp"
#include "broker/http/websocket/event_texts.hpp"
#include "broker/service/thread/net_thread.hpp"

namespace weir::broker::http {

struct Encoders {
  /// How much of a long message is read at a time.
  static constexpr std::size_t kInputBytes = std::size_t{256} << 10U;

  explicit Encoders(std::shared_ptr<ServiceState> state)
      : service(std::move(state)), texts(service->budget), frames(texts, service->budget), deflated(service->budget) {}

  /// Readers share the caches for some milliseconds. Without new events, they would stay for ever.
  void forget() {
    deflated.forget();
    frames.forget();
    texts.forget();
  }

  const std::shared_ptr<ServiceState> service;  ///< owns the budget that counts the caches
  EventTexts texts;
  EventFrames frames;
  DeflatedMessages deflated;
  /// A connection uses these only within a turn, and so needs none of its own.
  std::vector<char> input = std::vector<char>(kInputBytes);
  std::string response;
};

}  // namespace weir::broker::http

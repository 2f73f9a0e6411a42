// Decides when a node settles, which is to carry out all that its parts have left to do (node_loop.cpp). Each input
// goes through handle(): a tick of a task, a message, a request, a completion of the disk. Parts only request a settle,
// and it runs when the input has returned. So no part sees one in the middle of its own call.
// Runs on the core strand. Outlives all parts.
#pragma once

#include <functional>
#include <utility>

#include "raft/check.hpp"

namespace weir::broker {

class Loop {
 public:
  /// `settle` must call take_request() until that is false. `post_turn` is NodeEvents::unsettled.
  Loop(std::function<void()> settle, std::function<void()> post_turn)
      : settle_(std::move(settle)), post_turn_(std::move(post_turn)) {}
  Loop(const Loop&) = delete;
  Loop& operator=(const Loop&) = delete;

  // --- for inputs
  /// Runs `input`, and then the settle that it has requested. A client may call the node from the callback of its
  /// response: that call is part of the input that is being handled.
  template <class Input>
  void handle(Input input) {
    if (std::exchange(is_handling_, true)) { return input(); }
    input();
    if (is_settle_requested_) { settle_(); }
    is_handling_ = false;
  }
  /// Makes each call of `callback` an input.
  template <class Callback>
  [[nodiscard]] auto handler(Callback callback) {
    return [this, callback = std::move(callback)](auto&&... arguments) mutable -> void {
      this->handle([&] { callback(std::forward<decltype(arguments)>(arguments)...); });
    };
  }

  // --- for parts
  /// Something was proposed, asked of Raft or applied. Requires that an input is being handled.
  void request_settle() {
    WEIR_CHECK(is_handling_);
    is_settle_requested_ = true;
  }
  /// Node::settle() runs in a later turn, so that the writes that arrive until then share an entry, and long work lets
  /// other work in.
  void request_turn() {
    if (!std::exchange(is_turn_requested_, true)) { post_turn_(); }
  }

  // --- for the node
  /// Whether a settle was requested since the last call.
  [[nodiscard]] bool take_request() { return std::exchange(is_settle_requested_, false); }
  void begin_turn() { is_turn_requested_ = false; }

 private:
  std::function<void()> settle_;
  std::function<void()> post_turn_;
  bool is_handling_ = false;
  bool is_settle_requested_ = false;
  bool is_turn_requested_ = false;
};

}  // namespace weir::broker

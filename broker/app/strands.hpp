// The event loops of a broker: the core's, and one for each net thread.
#pragma once

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <thread>

#include "broker/app/thread_policy.hpp"
#include "broker/runtime/turn_end.hpp"
#include "broker/runtime/turn_times.hpp"

namespace weir::broker {

/// One net thread and its io_context, which runs until it is stopped.
struct NetStrand {
  boost::asio::io_context context{1};
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work = boost::asio::make_work_guard(context);
  std::jthread thread;
};

/// The core strand: the main thread, the only one that runs this context. The peer port runs on it too, so a member's
/// message wakes no second thread. Most are small, and cost less than a wake-up to check and send.
struct CoreStrand {
  boost::asio::io_context context{1};
  TurnTimes times;
  TurnEnd turn_end;

  /// Returns when the context is stopped.
  void run() {
    const ThreadPolicy patient(SCHED_BATCH);
    times.run(context, [this] { turn_end.run(); });
  }
};

}  // namespace weir::broker

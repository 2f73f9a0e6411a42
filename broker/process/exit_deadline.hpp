// Ends the process if it still runs after some time, whichever thread hangs. Destroying it lifts the deadline.
#pragma once

#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <mutex>
#include <stop_token>
#include <thread>

#include "broker/runtime/standard_output.hpp"

namespace weir::broker {

class ExitDeadline {
 public:
  explicit ExitDeadline(std::chrono::milliseconds time)
      : thread_([time](const std::stop_token& lifted) { watch(lifted, time); }) {}

 private:
  static void watch(const std::stop_token& lifted, std::chrono::milliseconds time) {
    std::mutex mutex;
    std::unique_lock lock(mutex);
    if (std::condition_variable_any().wait_for(lock, lifted, time, [&lifted] { return lifted.stop_requested(); })) {
      return;
    }
    // Even this write hangs if stderr is a file on the disk that hangs.
    std::thread([] {
      write_briefly(STDERR_FILENO, "weir: the stop took too long; exiting without waiting for the disk\n");
    }).detach();
    std::this_thread::sleep_for(std::chrono::milliseconds(250));
    std::_Exit(1);
  }

  std::jthread thread_;
};

}  // namespace weir::broker

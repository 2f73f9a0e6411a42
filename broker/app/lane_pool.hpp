// The threads of a lane whose jobs run side by side (core/ports.hpp).
// Called on the core strand. The store outlives this object.
#pragma once

#include <atomic>
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <thread>
#include <vector>

#include "broker/app/thread_policy.hpp"
#include "broker/core/ports/ports.hpp"

namespace weir::broker {

class LanePool {
 public:
  enum class Priority : std::uint8_t { normal = 1, low = 2 };
  /// `name` is a literal, for the threads. Every `done` runs on `core`.
  LanePool(const char* name, std::size_t threads, Priority priority, const storage::LogStore& store,
           boost::asio::any_io_executor core);
  /// Does what close() does, and waits for the steps that are running.
  ~LanePool();
  LanePool(const LanePool&) = delete;
  LanePool& operator=(const LanePool&) = delete;

  /// See Disk::work.
  void work(Disk::Step step, std::move_only_function<void()> done);
  /// No further step begins.
  void close() { is_closed_ = true; }

 private:
  /// Lets the core preempt other threads, for as long as somebody holds the result.
  [[nodiscard]] std::shared_ptr<ThreadPolicy> let_core_preempt();

  Priority priority_;
  const storage::LogStore& store_;
  boost::asio::any_io_executor core_;
  std::weak_ptr<ThreadPolicy> preempting_;  ///< held by each job of low priority
  std::atomic<bool> is_closed_ = false;
  std::atomic<std::size_t> jobs_ = 0;  ///< running or waiting
  boost::asio::io_context context_;
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> keep_ = make_work_guard(context_);
  std::vector<std::jthread> threads_;
};

}  // namespace weir::broker

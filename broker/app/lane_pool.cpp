#include "broker/app/lane_pool.hpp"

#include <sched.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <boost/asio/post.hpp>
#include <cstdint>
#include <utility>

#include "broker/process/process_memory.hpp"
#include "storage/thread_start.hpp"

namespace weir::broker {
namespace {

/// The kernel gives each thread its share. At this priority, two get as much as one other background thread.
constexpr int kPoolNiceSteps = 8;

/// The first version of the kernel's `sched_attr`, which the C library does not declare.
struct SchedulingAttributes {
  std::uint32_t size = sizeof(SchedulingAttributes);
  std::uint32_t policy = 0;
  std::uint64_t flags = 0;
  std::int32_t nice = 0;
  std::uint32_t priority = 0;
  std::uint64_t runtime_ns = 0;
  std::uint64_t deadline_ns = 0;
  std::uint64_t period_ns = 0;
};

/// A net thread that wakes waits until the running thread has used its slice, so a lone job asks for the shortest.
/// Several jobs mean a backlog, and get more done in long slices. The core and the disk thread have shorter ones, and
/// therefore preempt them. Kernels before 6.12 have one slice for all.
void choose_slice(std::size_t jobs) {
  constexpr std::uint64_t kLongNs = 4'000'000;
  constexpr std::uint64_t kShortestNs = 100'000;
  const SchedulingAttributes attributes{.policy = static_cast<std::uint32_t>(::sched_getscheduler(0)),
                                        .nice = ::getpriority(PRIO_PROCESS, 0),
                                        .runtime_ns = jobs > 1 ? kLongNs : kShortestNs};
  static_cast<void>(::syscall(SYS_sched_setattr, 0, &attributes, 0));
}

}  // namespace

LanePool::LanePool(const char* name, std::size_t threads, Priority priority, const storage::LogStore& store,
                   boost::asio::any_io_executor core)
    : priority_(priority), store_(store), core_(std::move(core)) {
  while (threads_.size() < threads) {
    threads_.emplace_back([this, name] {
      storage::begin_thread(name);
      if (priority_ == Priority::low) {
        storage::run_below_core(kPoolNiceSteps);
        keep_freed_memory_of_thread();
      }
      context_.run();
    });
  }
}

LanePool::~LanePool() {
  close();
  keep_.reset();
}

std::shared_ptr<ThreadPolicy> LanePool::let_core_preempt() {
  auto preempting = preempting_.lock();
  if (!preempting) { preempting_ = preempting = std::make_shared<ThreadPolicy>(SCHED_OTHER); }
  return preempting;
}

void LanePool::work(Disk::Step step, std::move_only_function<void()> done) {
  ++jobs_;
  if (priority_ == Priority::low) {
    done = [preempting = let_core_preempt(), then = std::move(done)]() mutable { then(); };
  }
  boost::asio::post(context_, [this, step = std::move(step), done = std::move(done)]() mutable {
    if (priority_ == Priority::low) { choose_slice(jobs_); }
    while (!is_closed_ && !step(store_)) {}
    step = nullptr;  // what it holds may be large
    --jobs_;
    boost::asio::post(core_, std::move(done));
  });
}

}  // namespace weir::broker

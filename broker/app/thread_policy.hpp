// A scheduling policy that lasts for a while (docs/design/limits.md#scheduling).
#pragma once

#include <sched.h>
#include <unistd.h>

#include "storage/thread_start.hpp"

namespace weir::broker {

/// The thread that constructs this has the policy until it is destroyed, on whichever thread.
class ThreadPolicy {
 public:
  explicit ThreadPolicy(int policy) { storage::set_policy(thread_, policy); }
  ~ThreadPolicy() { storage::set_policy(thread_, before_); }
  ThreadPolicy(const ThreadPolicy&) = delete;
  ThreadPolicy& operator=(const ThreadPolicy&) = delete;

 private:
  pid_t thread_ = ::gettid();
  int before_ = ::sched_getscheduler(0);
};

}  // namespace weir::broker

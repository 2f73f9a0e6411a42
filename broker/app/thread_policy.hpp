// A scheduling policy that lasts for a while (docs/design/limits.md#scheduling).
#pragma once

#include <sched.h>
#include <unistd.h>

namespace weir::broker {

/// The thread that constructs this has the policy until it is destroyed, on whichever thread.
class ThreadPolicy {
 public:
  explicit ThreadPolicy(int policy) { set(policy); }
  ~ThreadPolicy() { set(before_); }
  ThreadPolicy(const ThreadPolicy&) = delete;
  ThreadPolicy& operator=(const ThreadPolicy&) = delete;

 private:
  /// A refusal costs speed and nothing else.
  void set(int policy) const {
    const sched_param none{};
    static_cast<void>(::sched_setscheduler(thread_, policy, &none));
  }

  pid_t thread_ = ::gettid();
  int before_ = ::sched_getscheduler(0);
};

}  // namespace weir::broker

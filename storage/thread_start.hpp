// What every thread of the broker does first.
#pragma once

#include <pthread.h>
#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

#include <csignal>

#include "values/signal_stack.hpp"

namespace weir::storage {

/// `thread` is 0 for the calling one. A refusal costs speed and nothing else.
inline void set_policy(pid_t thread, int policy) {
  const sched_param none{};
  static_cast<void>(::sched_setscheduler(thread, policy, &none));
}

/// Names the calling thread (at most 15 bytes) and blocks SIGINT and SIGTERM in it, because the main thread handles
/// them. It may preempt another thread when it wakes: for threads on the path of every commit.
inline void begin_urgent_thread(const char* name) {
  values::SignalStack::give_to_this_thread();
  ::pthread_setname_np(::pthread_self(), name);
  sigset_t handled;
  ::sigemptyset(&handled);
  ::sigaddset(&handled, SIGINT);
  ::sigaddset(&handled, SIGTERM);
  ::pthread_sigmask(SIG_BLOCK, &handled, nullptr);
  // A thread inherits the policy of the one that starts it.
  if (::sched_getscheduler(0) == SCHED_BATCH) { set_policy(0, SCHED_OTHER); }
}

/// When this thread wakes, it preempts none, and finds more to do when its turn comes
/// (docs/design/limits.md#scheduling).
inline void begin_thread(const char* name) {
  begin_urgent_thread(name);
  set_policy(0, SCHED_BATCH);
}

/// Makes the calling thread `steps` nicer than the core, which runs on the process's first thread. If the core is as
/// nice as can be, only another policy is below it.
inline void run_below_core(int steps) {
  constexpr int kNiceMax = 19;
  const int core = ::getpriority(PRIO_PROCESS, static_cast<id_t>(::getpid()));
  static_cast<void>(::setpriority(PRIO_PROCESS, 0, core + steps));  // affects only this thread, on Linux
  if (core == kNiceMax) { set_policy(0, SCHED_IDLE); }
}

/// For threads whose work can wait: if processors are busy, other threads come first.
inline void begin_background_thread(const char* name) {
  constexpr int kNiceSteps = 5;
  begin_thread(name);
  run_below_core(kNiceSteps);
}

}  // namespace weir::storage

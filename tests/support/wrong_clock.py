"""Gives brokers a time of day of their own. Needs `cc`, and brokers without a sanitizer."""

import struct
import subprocess

# Adds the seconds in a file to the time of day of one process. Timers, which must not depend on it, stay as they are.
CLOCK = r"""
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static const volatile long* ahead_s;

__attribute__((constructor)) static void find_file(void) {
  const char* name = getenv("TEST_CLOCK");
  int file = name ? open(name, O_RDONLY) : -1;
  void* found = file < 0 ? MAP_FAILED : mmap(0, sizeof(long), PROT_READ, MAP_SHARED, file, 0);
  if (found != MAP_FAILED) ahead_s = found;
}

int clock_gettime(clockid_t clock, struct timespec* now) {
  int result = (int)syscall(SYS_clock_gettime, clock, now);
  if (ahead_s && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) now->tv_sec += *ahead_s;
  return result;
}
"""


class Clock:
    """The time of day as one broker sees it, from its next start on."""

    def __init__(self, broker, library):
        self.file = broker.data.with_suffix(".clock")
        self.put_ahead(0)
        broker.prefix = ["env", f"LD_PRELOAD={library}", f"TEST_CLOCK={self.file}"]

    def put_ahead(self, seconds):
        with open(self.file, "r+b" if self.file.exists() else "wb") as file:
            file.write(struct.pack("l", seconds))


def clocks_of(cluster):
    library = cluster.folder / "clock.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-O1", "-o", library, "-xc", "-"], input=CLOCK.encode(), check=True)
    return {broker: Clock(broker, library) for broker in cluster}

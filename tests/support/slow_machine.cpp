// Preloaded into a broker, it makes fsyncs and the lookups of names slow (limping.py). $WEIR_SLOW_MACHINE names a file
// with two numbers of 64 bits, which may change at any time: the microseconds that each fsync waits, and the seconds
// after which a lookup of `gone.test` fails. Other names that end with `.test` are loopback.
#include <dlfcn.h>
#include <fcntl.h>
#include <netdb.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <string_view>
#include <thread>

namespace {

struct Delays {
  volatile std::int64_t fsync_us;
  volatile std::int64_t lookup_s;
};

const Delays& delays() {
  static const auto* const shared = static_cast<const Delays*>(
      // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing changes the environment
      ::mmap(nullptr, sizeof(Delays), PROT_READ, MAP_SHARED, ::open(std::getenv("WEIR_SLOW_MACHINE"), O_RDONLY), 0));
  return *shared;
}

int flush_slowly(long call, int descriptor) {
  std::this_thread::sleep_for(std::chrono::microseconds(+delays().fsync_us));
  return static_cast<int>(::syscall(call, descriptor));
}

}  // namespace

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): the C library's names are reserved
extern "C" int fsync(int descriptor) {
  return flush_slowly(SYS_fsync, descriptor);
}

extern "C" int fdatasync(int descriptor) {
  return flush_slowly(SYS_fdatasync, descriptor);
}

extern "C" int getaddrinfo(const char* name, const char* service, const addrinfo* hints, addrinfo** found) {
  const std::string_view host = name == nullptr ? "" : name;
  if (host == "gone.test" && delays().lookup_s != 0) {
    std::this_thread::sleep_for(std::chrono::seconds(+delays().lookup_s));
    return EAI_AGAIN;
  }
  static const auto real = reinterpret_cast<decltype(&getaddrinfo)>(::dlsym(RTLD_NEXT, "getaddrinfo"));
  return real(host.ends_with(".test") ? "127.0.0.1" : name, service, hints, found);
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)

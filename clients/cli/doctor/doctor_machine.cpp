#include "clients/cli/doctor/doctor_machine.hpp"

#include <fcntl.h>
#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <expected>
#include <filesystem>
#include <fstream>
#include <system_error>

#include "clients/cli/base/text_format.hpp"
#include "clients/cpp/endpoint.hpp"
#include "values/file_system.hpp"
#include "values/secret.hpp"

namespace weir::cli {
namespace {

namespace fs = std::filesystem;
using std::chrono::steady_clock;

std::string reason() {
  return system_text(errno);
}

/// A file that no folder shows, and that is gone when it is closed.
class HiddenFile {
 public:
  explicit HiddenFile(const fs::path& folder) {
    constexpr int kOwnerOnly = 0600;
    descriptor_ = ::open(folder.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, kOwnerOnly);
    if (descriptor_ >= 0 || (errno != EOPNOTSUPP && errno != EISDIR)) { return; }
    // Some file systems need a name, for a moment.
    std::string name = folder / "weir-doctor-XXXXXX";
    descriptor_ = ::mkostemp(name.data(), O_CLOEXEC);
    if (descriptor_ >= 0) { ::unlink(name.c_str()); }
  }
  ~HiddenFile() {
    if (descriptor_ >= 0) { ::close(descriptor_); }
  }
  HiddenFile(const HiddenFile&) = delete;
  HiddenFile& operator=(const HiddenFile&) = delete;
  [[nodiscard]] int descriptor() const { return descriptor_; }

 private:
  int descriptor_ = -1;
};

/// Times flushes as the broker makes them: of blocks that were written before, so that only data goes to the disk.
/// Returns them in ascending order.
std::expected<std::vector<steady_clock::duration>, std::string> time_flushes(const fs::path& folder) {
  constexpr std::size_t kFlushes = 100;
  constexpr auto kPatience = std::chrono::seconds(2);
  constexpr std::array<char, 4096> kBlock{};
  const HiddenFile file(folder);
  const auto write = [&](std::size_t block) {
    const auto place = static_cast<off_t>(block * kBlock.size());
    return ::pwrite(file.descriptor(), kBlock.data(), kBlock.size(), place) == static_cast<ssize_t>(kBlock.size());
  };
  if (file.descriptor() < 0) { return std::unexpected(reason()); }
  for (std::size_t block = 0; block < kFlushes; ++block) {
    if (!write(block)) { return std::unexpected(reason()); }
  }
  if (::fsync(file.descriptor()) != 0) { return std::unexpected(reason()); }
  std::vector<steady_clock::duration> times;
  const auto end = steady_clock::now() + kPatience;
  for (auto now = steady_clock::now(); now < end && times.size() < kFlushes;) {
    if (!write(times.size()) || ::fdatasync(file.descriptor()) != 0) { return std::unexpected(reason()); }
    const auto after = steady_clock::now();
    times.push_back(after - now);
    now = after;
  }
  std::ranges::sort(times);
  return times;
}

Finding examine_flushes(const fs::path& folder) {
  constexpr auto kSlow = std::chrono::milliseconds(10);
  if (values::is_in_memory(folder.string())) {
    return {"flushes", Verdict::care,
            folder.string() + " is in memory (tmpfs), where a power cut loses everything; put the data on a disk"};
  }
  const auto times = time_flushes(folder);
  if (!times) {
    return {"flushes", Verdict::unknown,
            folder.string() + " cannot be written: " + times.error() + "; run this as the broker's user"};
  }
  const auto median = (*times)[times->size() / 2];
  const std::string text = milliseconds_text(median) + " in " + folder.string() + ", the slowest of " +
                           std::to_string(times->size()) + " " + milliseconds_text(times->back());
  if (median < kSlow) { return {"flushes", Verdict::ok, text}; }
  return {"flushes", Verdict::care,
          text + "; every write waits for flushes on a majority of the members: use a faster disk, such as an SSD"};
}

Finding examine_room(const fs::path& folder) {
  std::error_code code;
  const fs::space_info disk = fs::space(folder, code);
  if (code) { return {"free space", Verdict::unknown, folder.string() + ": " + code.message()}; }
  if (disk.capacity == 0) {
    return {"free space", Verdict::unknown, folder.string() + ": its file system names no size"};
  }
  const auto free_bytes = static_cast<double>(disk.available);
  const auto size_bytes = static_cast<double>(disk.capacity);
  const std::string text = room_text(free_bytes, size_bytes) + " in " + folder.string();
  if (!is_nearly_full(free_bytes, size_bytes)) { return {"free space", Verdict::ok, text}; }
  return {"free space", Verdict::care, text + "; lower the retention of large topics, or enlarge the disk"};
}

/// Whether the process lives that used this data folder last.
bool is_in_use(const fs::path& folder) {
  std::ifstream lock(folder / "LOCK");
  pid_t holder = 0;
  return lock >> holder && holder > 0 && (::kill(holder, 0) == 0 || errno == EPERM);
}

/// Why a broker could not listen there. Does not listen itself, so it is in nobody's way.
std::string why_not_free(const std::string& address) {
  const auto endpoint = client::parse_endpoint(address);
  if (!endpoint) { return {}; }  // port 0: any free one
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV | AI_PASSIVE;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (::getaddrinfo(endpoint->host.c_str(), std::to_string(endpoint->port).c_str(), &hints, &found) != 0) { return {}; }
  const int descriptor = ::socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  int error = descriptor < 0 ? errno : 0;
  if (descriptor >= 0) {
    const int yes = 1;
    ::setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    error = ::bind(descriptor, found->ai_addr, found->ai_addrlen) == 0 ? 0 : errno;
    ::close(descriptor);
  }
  ::freeaddrinfo(found);
  if (error == EADDRINUSE) { return " is taken by another program; end that, or choose another port"; }
  if (error == EADDRNOTAVAIL) { return " is no address of this machine; correct the settings"; }
  return error == 0 ? "" : " cannot be used: " + system_text(error);
}

Finding examine_ports(const LocalBroker& broker) {
  const std::string both = broker.http + " and " + broker.raft;
  if (is_in_use(broker.data)) { return {"ports", Verdict::ok, "a broker runs here, for " + both}; }
  for (const std::string& address : {broker.http, broker.raft}) {
    const std::string why = why_not_free(address);
    if (!why.empty()) { return {"ports", Verdict::care, address + why}; }
  }
  return {"ports", Verdict::ok, both + " are free"};
}

/// Returns nothing if all is well with the file.
std::string why_not_secret(const std::string& file) {
  if (::access(file.c_str(), R_OK) != 0) {
    const std::string why = reason();
    return values::shown_file_name(file) + ": " + why +
           "; it must belong to the user that runs the broker, and to nobody else";
  }
  return values::is_open_to_others(file) ? "everybody on this machine can read " + file + ": chmod 600 " + file : "";
}

Finding examine_secrets(const std::vector<std::string>& files) {
  std::string names;
  for (const std::string& file : files) {
    std::string why = why_not_secret(file);
    if (!why.empty()) { return {"secrets", Verdict::care, std::move(why)}; }
    names += (names.empty() ? "" : ", ") + file;
  }
  return {"secrets", Verdict::ok, names};
}

Finding examine_certificate(const LocalBroker::Certificate& certificate) {
  if (!certificate.fault.empty()) { return {"certificate", Verdict::care, certificate.fault}; }
  const std::string end = end_text(certificate.end_s);
  if (!end.empty()) { return {"certificate", Verdict::care, certificate.file + " " + end}; }
  return {"certificate", Verdict::ok, certificate.file};
}

Finding examine_bucket(const LocalBroker& broker) {
  const auto tried = broker.try_bucket();
  return tried ? Finding{"bucket access", Verdict::ok, *tried} : Finding{"bucket access", Verdict::care, tried.error()};
}

/// Before the first start, the folder does not exist yet, but the disk does.
fs::path existing_part(const std::string& folder) {
  std::error_code code;
  fs::path there = fs::absolute(folder, code).lexically_normal();
  while (!fs::exists(there, code) && there.has_relative_path()) { there = there.parent_path(); }
  return there;
}

}  // namespace

Findings examine_machine(const LocalBroker& broker) {
  const fs::path folder = existing_part(broker.data);
  Findings findings{examine_flushes(folder), examine_room(folder), examine_ports(broker)};
  if (!broker.secrets.empty()) { findings.push_back(examine_secrets(broker.secrets)); }
  for (const auto& certificate : broker.certificates) { findings.push_back(examine_certificate(certificate)); }
  if (broker.try_bucket) { findings.push_back(examine_bucket(broker)); }
  return findings;
}

}  // namespace weir::cli

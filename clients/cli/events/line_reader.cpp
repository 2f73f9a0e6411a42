#include "clients/cli/events/line_reader.hpp"

#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

namespace weir::cli {
namespace {

constexpr std::size_t kReadBytes = 65'536;

}  // namespace

LineReader::Outcome LineReader::next(values::InputLine& line, Wait wait) {
  using Input = values::LineScanner::Input;
  while (true) {
    std::string_view unread = std::string_view(buffer_).substr(start_);
    auto found = lines_.next(unread, at_end_ ? Input::complete : Input::partial);
    start_ = buffer_.size() - unread.size();
    if (!found) {
      fault_ = std::move(found.error());
      return Outcome::bad_line;
    }
    if (*found) {
      line = **found;
      return Outcome::line;
    }
    if (at_end_) { return Outcome::end; }
    if (wait == Wait::no && !readable()) { return Outcome::nothing_yet; }
    if (const auto filled = fill(); filled == Filled::failed) { return Outcome::failed; }
  }
}

LineReader::Filled LineReader::fill() {
  buffer_.erase(0, start_);
  start_ = 0;
  const auto before = buffer_.size();
  buffer_.resize(before + kReadBytes);
  ssize_t got = 0;
  do { got = ::read(descriptor_, buffer_.data() + before, kReadBytes); } while (got < 0 && errno == EINTR);
  buffer_.resize(before + static_cast<std::size_t>(got > 0 ? got : 0));
  at_end_ = got == 0;
  if (got < 0) { return Filled::failed; }
  return got == 0 ? Filled::end : Filled::more;
}

bool LineReader::readable() const {
  pollfd wanted{.fd = descriptor_, .events = POLLIN, .revents = 0};
  return ::poll(&wanted, 1, 0) > 0;
}

}  // namespace weir::cli

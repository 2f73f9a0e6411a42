#include "broker/service/session/barrier.hpp"

#include <string>
#include <utility>

namespace weir::broker {

boost::asio::awaitable<std::expected<void, Failure>> pass_barrier(std::shared_ptr<NetThread> thread,
                                                                  std::uint32_t timeout_ms) {
  const bool confirmed = co_await thread->gateway().barrier(timeout_ms);
  if (confirmed) { co_return std::expected<void, Failure>{}; }
  const auto status = co_await thread->status();
  std::string why = "no leader confirmed to " + status->name + " in time what is committed; last contact " +
                    std::to_string(status->contact.silent_ms) + " ms ago";
  if (!status->contact.missing_because.empty()) { why += "; " + status->contact.missing_because; }
  co_return std::unexpected(no_leader(std::move(why)));
}

}  // namespace weir::broker

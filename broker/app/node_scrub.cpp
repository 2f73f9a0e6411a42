#include "broker/app/node_scrub.hpp"

#include <boost/asio/post.hpp>
#include <chrono>
#include <cstdint>

#include "broker/process/process_memory.hpp"

namespace weir::broker {

std::unique_ptr<storage::Scrub> start_scrub(storage::LmdbLogStore& store, const Config& config, Node& node,
                                            const boost::asio::any_io_executor& core, const Log& log) {
  const auto damaged = [&node, &log, core](const storage::Error& error) {
    boost::asio::post(core, [&node, &log, error] {
      log.error(error.is_failed_read ? "a stored file cannot be read" : "a stored file is damaged",
                {{"why", error.text}});
      node.stop_damaged(error);
    });
  };
  const auto skipped = [&log, core](const storage::Error& error) {
    boost::asio::post(core, [&log, why = error.text] {
      log.warn("a stored file could not be checked; the next scrub tries again", {{"why", why}});
    });
  };
  const auto pack_damaged = [&node, core](std::uint64_t number, const storage::Error& error) {
    boost::asio::post(core, [&node, number, error] { node.pack_damaged(number, error); });
  };
  return std::make_unique<storage::Scrub>(
      store,
      storage::Scrub::Options{.bytes_per_s = config.scrub.bytes_per_s,
                              .pause = std::chrono::milliseconds(config.scrub.pause_ms)},
      storage::Scrub::Hooks{
          .damaged = damaged, .skipped = skipped, .pack_damaged = pack_damaged, .passed = give_back_unused_memory});
}

}  // namespace weir::broker

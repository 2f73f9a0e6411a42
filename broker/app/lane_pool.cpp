#include "broker/app/lane_pool.hpp"

#include <sys/resource.h>

#include <boost/asio/post.hpp>
#include <utility>

#include "storage/thread_start.hpp"

namespace weir::broker {
namespace {

/// The kernel gives each thread its share. At this priority, two get as much as one other background thread.
constexpr int kPoolNice = 8;

}  // namespace

LanePool::LanePool(const char* name, std::size_t threads, Priority priority, const storage::LogStore& store,
                   boost::asio::any_io_executor core)
    : store_(store), core_(std::move(core)) {
  while (threads_.size() < threads) {
    threads_.emplace_back([this, name, priority] {
      storage::begin_thread(name);
      if (priority == Priority::low) { static_cast<void>(::setpriority(PRIO_PROCESS, 0, kPoolNice)); }
      context_.run();
    });
  }
}

LanePool::~LanePool() {
  close();
  keep_.reset();
}

void LanePool::work(Disk::Step step, std::move_only_function<void()> done) {
  boost::asio::post(context_, [this, step = std::move(step), done = std::move(done)]() mutable {
    while (!is_closed_ && !step(store_)) {}
    step = nullptr;  // what it holds may be large
    boost::asio::post(core_, std::move(done));
  });
}

}  // namespace weir::broker

#include "broker/app/lane_pool.hpp"

#include <boost/asio/post.hpp>
#include <utility>

#include "storage/thread_start.hpp"

namespace weir::broker {

LanePool::LanePool(const char* name, std::size_t threads, Priority priority, const storage::LogStore& store,
                   boost::asio::any_io_executor core)
    : store_(store), core_(std::move(core)) {
  while (threads_.size() < threads) {
    threads_.emplace_back([this, name, priority] {
      priority == Priority::low ? storage::begin_background_thread(name) : storage::begin_thread(name);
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

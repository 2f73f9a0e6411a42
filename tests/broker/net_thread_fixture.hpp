// A net thread of a node that is alone, without a thread: nothing runs but when the test polls `net`.
#pragma once

#include <gtest/gtest.h>

#include <boost/asio/io_context.hpp>
#include <memory>

#include "broker/service/thread/net_thread.hpp"
#include "tests/support/core/node_fixture.hpp"

namespace weir::broker::test {

class NetThreadFixture : public testing::Test {
 protected:
  boost::asio::io_context net{1};
  NodeFixture alone{{"n1"}};
  Gateway gateway{net.get_executor(), *alone.node};
  std::shared_ptr<NetThread> thread =
      std::make_shared<NetThread>(0, net, std::make_shared<ServiceState>(ServiceConfig(), gateway));
};

}  // namespace weir::broker::test

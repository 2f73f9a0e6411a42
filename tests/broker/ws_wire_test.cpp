// The connection under a WebSocket, alone: how its client gets what is sent, and what it gets at the end.
#include "broker/http/websocket/ws_wire.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read.hpp>
#include <chrono>
#include <memory>
#include <string>

#include "tests/broker/net_thread_fixture.hpp"

namespace weir::broker::http {
namespace {

using boost::asio::ip::tcp;

/// Nothing runs but in run() and in `net.poll()`.
class WsWires : public test::NetThreadFixture {
 protected:
  WsWires() { client.connect(acceptor.local_endpoint()); }

  void run() {
    net.restart();
    net.run_for(std::chrono::seconds(20));
  }
  /// Everything up to `size` bytes, or up to the end.
  std::string received(std::size_t size) {
    std::string bytes(size, '\0');
    boost::asio::async_read(client, boost::asio::buffer(bytes),
                            [&bytes](tls::Stream::Code /*end*/, std::size_t count) { bytes.resize(count); });
    run();
    return bytes;
  }

  std::shared_ptr<WsWire> accept() {
    auto wire = std::make_shared<WsWire>(tls::Stream(acceptor.accept()), std::string(), thread);
    net.poll();
    net.restart();
    return wire;
  }

  tcp::acceptor acceptor{net, {boost::asio::ip::address_v4::loopback(), 0}};
  tcp::socket client{net};
};

constexpr WsWire::Content kEvents = WsWire::Content::events;

TEST_F(WsWires, ADeliveryThatTheSocketTakesIsOverAtOnce) {
  const auto wire = accept();
  wire->send("one event", kEvents, WsWire::When::now);
  EXPECT_FALSE(wire->is_blocked());
  EXPECT_EQ(wire->queued().bytes(), 0U);
  EXPECT_EQ(net.poll(), 0U) << "it needs no further step of this thread";
  EXPECT_EQ(received(9), "one event");
}

TEST_F(WsWires, FramesOfOneTurnShareAWrite) {
  const auto wire = accept();
  wire->send("ack ", WsWire::Content::responses, WsWire::When::with_others);
  wire->send("event", kEvents, WsWire::When::with_others);
  EXPECT_EQ(thread->metrics().bytes_sent, 0U);
  EXPECT_EQ(wire->response_bytes(), 4U);
  EXPECT_EQ(net.poll(), 1U);
  EXPECT_EQ(wire->response_bytes(), 0U);
  EXPECT_EQ(received(9), "ack event");
}

TEST_F(WsWires, WhatTheClientDoesNotTakeYetComesLaterInOrder) {
  const auto wire = accept();
  std::string large;
  while (large.size() < (std::size_t{16} << 20U)) { large += std::to_string(large.size()) + std::string(1000, ' '); }
  wire->send(large, kEvents, WsWire::When::now);
  EXPECT_TRUE(wire->is_blocked()) << "no socket takes 16 MiB";
  EXPECT_EQ(wire->queued().bytes(), large.size() - thread->metrics().bytes_sent);
  wire->send("and an event", kEvents, WsWire::When::now);
  EXPECT_EQ(received(large.size() + 12), large + "and an event");
  EXPECT_FALSE(wire->is_blocked());
  EXPECT_EQ(wire->queued().bytes(), 0U);
}

TEST_F(WsWires, AnEventThatComesTooLateIsDropped) {
  const auto wire = accept();
  wire->finish("the end");
  wire->send("an event of the same turn", kEvents, WsWire::When::now);
  wire->end_sending();
  EXPECT_EQ(received(100), "the end");
  EXPECT_TRUE(wire->is_finished());
  EXPECT_EQ(wire->queued().bytes(), 0U);
}

}  // namespace
}  // namespace weir::broker::http

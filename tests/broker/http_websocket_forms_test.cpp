// What a WebSocket's handshake can settle besides weir's own messages: CloudEvents, and compression.
#include <gtest/gtest.h>

#include <boost/beast/core/error.hpp>
#include <boost/beast/zlib/inflate_stream.hpp>
#include <string>

#include "broker/http/websocket/deflater.hpp"
#include "tests/broker/http_fixture.hpp"

namespace weir::broker::http {
namespace {

constexpr std::string_view kAsksForCloudEvents = "Sec-WebSocket-Protocol: cloudevents.json\r\n";
constexpr std::string_view kAsksForDeflate = "Sec-WebSocket-Extensions: permessage-deflate; client_max_window_bits\r\n";
/// FIN, RSV1 and text.
constexpr int kDeflatedText = 0xc1;

TEST(WebSocketForms, CloudEventsGoBothWays) {
  const TestBroker broker;
  TestWebSocket socket(broker.port(), "/v1/events/orders/new?from=earliest", kAsksForCloudEvents);
  EXPECT_TRUE(socket.head().contains("Sec-WebSocket-Protocol: cloudevents.json")) << socket.head();
  socket.send_text(R"({"specversion":"1.0","id":"1","source":"//s","type":"t","data":{"n":1}})");
  std::string ack;
  std::string event;
  for (int i = 0; i < 2; ++i) {
    const std::string text = socket.next_text();
    (text.contains("weir.ack") ? ack : event) = text;
  }
  EXPECT_TRUE(ack.starts_with(R"({"specversion":"1.0","id":"dGhlIHNhbXBsZSBub25jZQ==-1","source":"/v1/ws",)"
                              R"("type":"weir.ack","datacontenttype":"application/json","data":{"rid":1,"offset":0,)"))
      << ack;
  EXPECT_TRUE(event.starts_with(R"({"specversion":"1.0","id":"1","source":"//s","type":"t","time":")")) << event;
  EXPECT_TRUE(event.ends_with(R"("datacontenttype":"application/json","data":{"n":1}})")) << event;
  socket.send_text("{}");
  const std::string refused = socket.next_text();
  EXPECT_TRUE(refused.contains(R"("type":"weir.error","datacontenttype":"application/json","data":{"rid":2,)"))
      << refused;
}

TEST(WebSocketForms, ACloudEventNamesItsTopicOrTheUrlDoes) {
  const TestBroker broker;
  const std::string event = R"({"specversion":"1.0","source":"//s","type":"t","id":")";
  TestWebSocket none(broker.port(), "/v1/ws", kAsksForCloudEvents);
  none.send_text(event + "1\"}");
  EXPECT_TRUE(none.next_text().contains("'weirtopic'"));
  none.send_text(event + R"(1","weirtopic":"a"})");
  EXPECT_TRUE(none.next_text().contains("weir.ack"));
  TestWebSocket named(broker.port(), "/v1/ws?topic=b", kAsksForCloudEvents);
  named.send_text(event + "1\"}");
  EXPECT_TRUE(named.next_text().contains("weir.ack")) << "and no event, as this URL does not subscribe";
  EXPECT_TRUE(ask(broker, "GET /v1/events/a").body.contains(R"("id":"1")"));
  EXPECT_TRUE(ask(broker, "GET /v1/events/b").body.contains(R"("id":"1")"));
}

/// The text of a compressed message.
std::string inflated(std::string packed) {
  packed += std::string("\x00\x00\xff\xff", 4);
  boost::beast::zlib::inflate_stream stream;
  std::string text(std::size_t{1} << 16U, '\0');
  boost::beast::zlib::z_params params;
  params.next_in = packed.data();
  params.avail_in = packed.size();
  params.next_out = text.data();
  params.avail_out = text.size();
  boost::beast::error_code code;
  stream.write(params, boost::beast::zlib::Flush::sync, code);
  EXPECT_FALSE(code) << code.message();
  text.resize(params.total_out);
  return text;
}

TEST(WebSocketForms, EachCompressedMessageStandsForItself) {
  Deflater deflater;
  const std::string text = R"({"op":"event","sid":1,"topic":"orders/new","data":"orders/new orders/new orders/new"})";
  for (const std::string& message : {text, std::string("x"), std::string(50'000, 'a') + text, text}) {
    std::string packed = "before ";
    deflater.append(packed, message);
    EXPECT_EQ(inflated(packed.substr(7)), message);
    EXPECT_LT(packed.size(), message.size() + 16);
  }
}

TEST(WebSocketForms, MessagesAreCompressedOnlyIfTheSettingAndTheClientSaySo) {
  HttpLimits limits;
  const TestBroker plain(limits);
  EXPECT_FALSE(TestWebSocket(plain.port(), "/v1/ws", kAsksForDeflate).head().contains("permessage-deflate"));
  limits.websocket_deflate = true;
  const TestBroker broker(limits);
  EXPECT_FALSE(TestWebSocket(broker.port()).head().contains("permessage-deflate"));

  TestWebSocket socket(broker.port(), "/v1/ws", kAsksForDeflate);
  EXPECT_TRUE(socket.head().contains("permessage-deflate")) << socket.head();
  Deflater deflater;
  std::string packed;
  deflater.append(packed, R"({"op":"pub","rid":9,"topic":"a","data":1})");
  socket.send_frame(kDeflatedText, packed);
  const std::string ack = inflated(socket.next().payload);
  EXPECT_TRUE(ack.starts_with(R"({"op":"ack","rid":9,"offset":0,)")) << ack;
  socket.send_text(R"({"op":"pub","rid":10,"topic":"a","data":1})");
  EXPECT_TRUE(inflated(socket.next().payload).contains(R"("rid":10,)")) << "a client may send messages as they are";
}

TEST(WebSocketForms, AMessageIsMeasuredWhileItIsDecompressed) {
  HttpLimits limits;
  limits.websocket_deflate = true;
  const TestBroker broker(limits);
  TestWebSocket socket(broker.port(), "/v1/ws", kAsksForDeflate);
  Deflater deflater;
  std::string packed;
  deflater.append(packed, std::string(std::size_t{13} << 20U, ' '));
  EXPECT_LT(packed.size(), std::size_t{1} << 20U) << "short enough by itself";
  socket.send_frame(kDeflatedText, packed);
  EXPECT_EQ(socket.next().close_code(), 1009);
}

}  // namespace
}  // namespace weir::broker::http

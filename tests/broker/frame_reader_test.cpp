// What a WebSocket client may send, by the sections of RFC 6455.
#include "broker/http/websocket/frame_reader.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/support/client_frames.hpp"

namespace weir::broker::http {
namespace {

using namespace std::string_literals;
using frames::client_frame;
using testing::ElementsAre;
using testing::IsEmpty;

/// The result is the same however the bytes are cut.
std::vector<std::string> read_all(const std::string& bytes, std::size_t bytes_max = 100'000) {
  auto whole = frames::read_frames(bytes, bytes.size() + 1, bytes_max);
  for (const std::size_t piece : {1U, 3U, 13U}) { EXPECT_EQ(frames::read_frames(bytes, piece, bytes_max), whole); }
  return whole;
}

std::string close_payload(unsigned code) {
  return {static_cast<char>(code >> 8U), static_cast<char>(code & 0xffU)};
}

TEST(Rfc6455, Section5_1AClientMustMask) {
  EXPECT_THAT(read_all("\x81\x02{}"), ElementsAre("fail 1002"));
}

TEST(Rfc6455, Section5_2LengthsHaveThreeFormsAndUseTheShortest) {
  for (const std::size_t size : {0U, 125U, 126U, 65'535U, 65'536U}) {
    EXPECT_THAT(read_all(client_frame(0x82, std::string(size, 'x'))), ElementsAre("binary " + std::string(size, 'x')));
  }
  EXPECT_THAT(read_all("\x81\xfe\0\x7dmask"s), ElementsAre("fail 1002"));
  EXPECT_THAT(read_all("\x81\xff\0\0\0\0\0\0\xff\xffmask"s), ElementsAre("fail 1002"));
  EXPECT_THAT(read_all("\x81\xff\x80\0\0\0\0\0\0\0mask"s), ElementsAre("fail 1002")) << "the highest bit must be 0";
}

TEST(Rfc6455, Section5_2ReservedBitsAndOpcodesFail) {
  for (const unsigned first : {0xa1U, 0x91U, 0xc9U, 0x83U, 0x87U, 0x8bU, 0x8fU}) {
    EXPECT_THAT(read_all(client_frame(first, "")), ElementsAre("fail 1002")) << first;
  }
  EXPECT_THAT(read_all(client_frame(0x41, "a") + client_frame(0x80, "b")), ElementsAre("deflated text ab"));
  EXPECT_THAT(read_all(client_frame(0x41, "a") + client_frame(0xc0, "b")), ElementsAre("fail 1002"));
  std::string compressed = client_frame(0xc1, "a");
  std::span<char> input(compressed);
  EXPECT_TRUE(std::holds_alternative<WsViolation>(FrameReader().read(input, {.message_bytes_max = 9}))) << "not agreed";
}

TEST(Rfc6455, Section5_4FragmentsFormOneMessageAndControlFramesMayStandBetween) {
  EXPECT_THAT(read_all(client_frame(0x01, "He") + client_frame(0x89, "?") + client_frame(0x00, "") +
                       client_frame(0x8a, "") + client_frame(0x80, "llo") + client_frame(0x82, "next")),
              ElementsAre("ping ?", "pong", "text Hello", "binary next"));
  EXPECT_THAT(read_all(client_frame(0x01, "") + client_frame(0x80, "")), ElementsAre("text "));
  EXPECT_THAT(read_all(client_frame(0x80, "a")), ElementsAre("fail 1002"));
  EXPECT_THAT(read_all(client_frame(0x01, "a") + client_frame(0x81, "b")), ElementsAre("fail 1002"));
}

TEST(Rfc6455, Section5_5ControlFramesAreShortAndWhole) {
  EXPECT_THAT(read_all(client_frame(0x89, std::string(125, 'p'))), ElementsAre("ping " + std::string(125, 'p')));
  EXPECT_THAT(read_all(client_frame(0x89, std::string(126, 'p'))), ElementsAre("fail 1002"));
  EXPECT_THAT(read_all(client_frame(0x09, "")), ElementsAre("fail 1002"));
}

TEST(Rfc6455, Section5_7TheMaskedExampleIsHello) {
  EXPECT_THAT(read_all("\x81\x85\x37\xfa\x21\x3d\x7f\x9f\x4d\x51\x58"), ElementsAre("text Hello"));
}

TEST(Rfc6455, Section7_4OnlyDefinedCloseCodesMayBeSent) {
  EXPECT_THAT(read_all(client_frame(0x88, "")), ElementsAre("close"));
  EXPECT_THAT(read_all(client_frame(0x88, "\x03")), ElementsAre("fail 1002"));
  for (const unsigned code : {1000U, 1003U, 1007U, 1014U, 3000U, 4999U}) {
    EXPECT_THAT(read_all(client_frame(0x88, close_payload(code) + "bye")),
                ElementsAre("close " + std::to_string(code)));
  }
  for (const unsigned code : {0U, 999U, 1004U, 1005U, 1006U, 1015U, 2999U, 5000U}) {
    EXPECT_THAT(read_all(client_frame(0x88, close_payload(code))), ElementsAre("fail 1002")) << code;
  }
}

TEST(Rfc6455, Section8_1TextAndReasonsAreUtf8) {
  EXPECT_THAT(read_all(client_frame(0x01, "\xc3") + client_frame(0x80, "\xa9")), ElementsAre("text \xc3\xa9"));
  EXPECT_THAT(read_all(client_frame(0x81, "\xc3")), ElementsAre("fail 1007"));
  EXPECT_THAT(read_all(client_frame(0x88, close_payload(1000) + "\xff")), ElementsAre("fail 1007"));
}

TEST(Rfc6455, Section10_4TheLimitHoldsForAWholeMessageAndAnAnnouncementAllocatesNothing) {
  EXPECT_THAT(read_all(client_frame(0x01, "12") + client_frame(0x80, "34"), 4), ElementsAre("text 1234"));
  EXPECT_THAT(read_all(client_frame(0x01, "12") + client_frame(0x80, "345"), 4), ElementsAre("fail 1009"));
  std::vector<std::size_t> reserved;
  const FrameReader::Limits limits{.message_bytes_max = 100'000, .reserve = [&](std::size_t bytes) {
                                     reserved.push_back(bytes);
                                     return bytes < 1000;
                                   }};
  std::string frame = client_frame(0x82, std::string(100'000, 'x'));
  FrameReader reader;
  std::span<char> input = std::span(frame).first(14);
  EXPECT_TRUE(std::holds_alternative<std::monostate>(reader.read(input, limits)));
  EXPECT_THAT(reserved, IsEmpty());
  input = std::span(frame).subspan(14, 2000);
  EXPECT_EQ(std::visit(frames::InputText{}, reader.read(input, limits)), "fail 1013");
}

TEST(Rfc6455, Section7_1_2AClosingReaderFindsTheCloseFrameBehindAnyMessage) {
  // Neither a message that is too long, nor a close frame within a payload, ends the search.
  std::string bytes = client_frame(0x01, client_frame(0x88, "")) + client_frame(0x8a, "") + client_frame(0x80, "\xff") +
                      client_frame(0x82, "next") + client_frame(0x88, close_payload(1000)) + client_frame(0x8a, "");
  std::span<char> input(bytes);
  FrameReader reader;
  ASSERT_TRUE(std::holds_alternative<WsViolation>(reader.read(input, {.message_bytes_max = 1})));
  std::size_t pong_count = 0;
  for (; !input.empty(); input = input.subspan(1)) {
    EXPECT_EQ(reader.expects_close(), input.size() > client_frame(0x8a, "").size());
    pong_count += reader.skip(input.first(1));
  }
  EXPECT_EQ(pong_count, 2U);
}

TEST(Rfc6455, Section7_1_7NoCloseFrameIsExpectedAfterABrokenFrame) {
  for (std::string bytes : {client_frame(0x83, "x"), "\x81\x02{}"s, client_frame(0x88, close_payload(1004))}) {
    std::span<char> input(bytes);
    FrameReader reader;
    ASSERT_TRUE(std::holds_alternative<WsViolation>(reader.read(input, {.message_bytes_max = 9})));
    EXPECT_EQ(reader.skip({}), 0U);
    EXPECT_FALSE(reader.expects_close());
  }
}

}  // namespace
}  // namespace weir::broker::http

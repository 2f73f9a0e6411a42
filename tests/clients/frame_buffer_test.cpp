#include "clients/cpp/frame_buffer.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>

namespace weir::client {
namespace {

using namespace std::string_literals;

constexpr std::size_t kAnyPiece = 1000;

void arrive(FrameBuffer& buffer, std::string_view bytes) {
  std::ranges::copy(bytes, buffer.space().begin());
  buffer.add(bytes.size());
}

TEST(FrameBuffer, KeepsTheFramesThatCameWithTheResponseToTheUpgrade) {
  FrameBuffer buffer;
  arrive(buffer, "HTTP/1.1 101\r\n\r\n\x81\x02hi\x82\x01\xFF");
  EXPECT_EQ(buffer.take_piece(kAnyPiece), "HTTP/1.1 101\r\n");
  EXPECT_EQ(buffer.take_piece(kAnyPiece), "\r\n");
  buffer.begin_frames();
  EXPECT_EQ(buffer.take_message().value().payload, "hi");
  EXPECT_EQ(buffer.take_message().value().kind, MessageKind::binary);
  EXPECT_FALSE(buffer.take_message());
}

TEST(FrameBuffer, GivesEveryOtherFrameInPiecesThatEndWithIt) {
  // A ping, a first and a last fragment, text that is not UTF-8, an extension's bit, and a mask.
  for (const std::string& frame :
       {"\x89\x00"s, "\x01\x01x"s, "\x80\x01x"s, "\x81\x01\xFF"s, "\xC1\x01x"s, "\x81\x81maskx"s}) {
    FrameBuffer buffer;
    buffer.begin_frames();
    arrive(buffer, frame + "\x81\x02hi");
    EXPECT_FALSE(buffer.take_message());
    EXPECT_EQ(buffer.take_piece(kAnyPiece), frame);
    EXPECT_EQ(buffer.take_message().value().payload, "hi");
  }
}

TEST(FrameBuffer, FindsTheEndOfAFrameThatIsCutAnywhere) {
  const std::string payload(300, 'x');
  for (const std::string& head : {"\x81\x7E\x01\x2C"s, "\x81\x7F\0\0\0\0\0\0\x01\x2C"s}) {
    const std::string frame = head + payload;
    for (std::size_t cut = 0; cut < frame.size(); ++cut) {
      FrameBuffer buffer;
      buffer.begin_frames();
      arrive(buffer, frame.substr(0, cut));
      EXPECT_FALSE(buffer.take_message());
      std::string taken(buffer.take_piece(kAnyPiece));
      arrive(buffer, frame.substr(cut) + "\x81\x02hi");
      EXPECT_EQ(taken.append(buffer.take_piece(kAnyPiece)), frame) << cut;
      EXPECT_EQ(buffer.take_message().value().payload, "hi");
    }
  }
}

}  // namespace
}  // namespace weir::client

// File names, digests, packs and signatures have these bytes.
#include <gtest/gtest.h>

#include <string>

#include "values/base64.hpp"
#include "values/hex.hpp"
#include "values/percent.hpp"
#include "values/varint.hpp"

namespace weir::values {
namespace {

TEST(Hex, IsWrittenInLowerCaseAndReadInEither) {
  EXPECT_EQ(hex(0xab'0123'4567'89cd), "00ab0123456789cd");
  EXPECT_EQ(hex(0x1'20ac, 4), "20ac");
  EXPECT_EQ(encode_hex("\x01\xfe"), "01fe");
  EXPECT_EQ(decode_hex("01fE"), "\x01\xfe");
  for (const char* text : {"1", "0g", "+1", " 1", "\xc3\xa4"}) { EXPECT_FALSE(decode_hex(text)) << text; }
}

TEST(Percent, KeepsUnreservedCharactersAndThePlusSign) {
  EXPECT_EQ(percent_encoded("aZ9-._~/ +\xc3\xbc"), "aZ9-._~%2F%20%2B%C3%BC");
  EXPECT_EQ(percent_encoded("a/b c", "/"), "a/b%20c");
  EXPECT_EQ(percent_decoded("%2f+%C3%bc%2525"), "/+\xc3\xbc%25");
  for (const char* text : {"%", "a%2", "%2g", "%-1", "%+1"}) { EXPECT_FALSE(percent_decoded(text)) << text; }
}

TEST(Base64Url, HasOneTextForAnyBytes) {
  EXPECT_EQ(encode_base64url("\xfb\xff"), "-_8");
  EXPECT_EQ(decode_base64url("-_8"), "\xfb\xff");
  for (const char* text : {"-_8=", "+/8", "+/8=", "-_9"}) {
    EXPECT_FALSE(decode_base64url(text)) << text;
    EXPECT_EQ(decode_any_base64(text), "\xfb\xff") << text;
  }
}

TEST(Varint, HasTheLowestBitsFirst) {
  std::string bytes;
  append_varint(bytes, 300);
  append_varint(bytes, UINT64_MAX);
  EXPECT_EQ(bytes, "\xac\x02" + std::string(9, '\xff') + "\x01");
  std::string_view rest = bytes;
  EXPECT_EQ(take_varint(rest), 300U);
  EXPECT_EQ(take_varint(rest), UINT64_MAX);
  EXPECT_FALSE(take_varint(rest));
}

TEST(Varint, ATruncatedOrOverlongNumberIsNotTaken) {
  for (const std::string& bytes : {std::string("\xac"), std::string(9, '\xff') + "\x02", std::string(11, '\x80')}) {
    std::string_view rest = bytes;
    EXPECT_FALSE(take_varint(rest));
    EXPECT_EQ(rest, bytes);
  }
}

}  // namespace
}  // namespace weir::values

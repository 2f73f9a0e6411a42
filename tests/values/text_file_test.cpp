#include "values/text_file.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace weir::values {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

TEST(TextFile, IsUtf8WithoutZeros) {
  EXPECT_EQ(as_utf8("\xef\xbb\xbfx = 1"), "x = 1");
  EXPECT_EQ(as_utf8("caf\xc3\xa9"), "caf\xc3\xa9");
  EXPECT_THAT(as_utf8("\xef\xbb\xbfM\xfcller").error(), HasSubstr("byte 4 is not UTF-8"));
  for (const std::string& wide : {std::string("\xff\xfex\0", 4), std::string("x\0y\0", 4), std::string("\0x\0y", 4)}) {
    EXPECT_THAT(as_utf8(wide).error(), HasSubstr("iconv -f UTF-16 -t UTF-8"));
    EXPECT_EQ(check_lines(wide).error(), as_utf8(wide).error());
  }
  EXPECT_TRUE(check_lines(std::string("M\xfcller\0", 7))) << "lines may be any bytes";
}

TEST(TextFile, ASecretLosesOnlyTheMarkAndAsciiBlanks) {
  EXPECT_EQ(as_secret("\xef\xbb\xbf hush\t\r\n"), "hush");
  for (const char* secret : {"\"hush", "hush'", "\"hu\"sh\"", "hu\xc2\xa0sh", "hush\xc3\xa0", "\""}) {
    EXPECT_EQ(as_secret(secret), secret);
  }
}

TEST(TextFile, AWrappedSecretIsRefusedAndNotRepeated) {
  for (const char* text : {"\"hush\"", " 'hush'\n"}) {
    EXPECT_THAT(as_secret(text).error(), AllOf(HasSubstr("quotes"), Not(HasSubstr("hush"))));
  }
  for (const char* blank : {"\v", "\f", "\xc2\xa0", "\xe2\x80\x8b", "\xe2\x80\xaf", "\xef\xbb\xbf"}) {
    for (const std::string& text : {std::string(" ") + blank + "hush", std::string("hush") + blank + "\n"}) {
      EXPECT_THAT(as_secret(text).error(), AllOf(HasSubstr("invisible character <U+"), Not(HasSubstr("hush"))));
    }
  }
}

}  // namespace
}  // namespace weir::values

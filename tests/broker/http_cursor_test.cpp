#include <gtest/gtest.h>

#include "broker/http/api/entity_tag.hpp"
#include "broker/service/read/cursor.hpp"

namespace weir::broker::http {
namespace {

TEST(Cursor, IsEpochAndPosition) {
  EXPECT_EQ(format_cursor("ek3f9q2ma", Position{90213}), "ek3f9q2ma.90213");
  EXPECT_EQ(parse_cursor("ek3f9q2ma.90213"), (Cursor{"ek3f9q2ma", Position{90213}}));
}

TEST(Cursor, MaySayWhichGapIsKnownAndWhatIsLeft) {
  for (const char* text : {"e7.3~8", "e7.3-0", "e7.3~8-5"}) {
    EXPECT_EQ(format_cursor(parse_cursor(text).value()), text);
  }
  EXPECT_EQ(parse_cursor("e7.3~8-5"), (Cursor{"e7", Position{3}, Position{8}, 5}));
}

TEST(Cursor, CarriesABaselineUntilItHasReachedIt) {
  for (const char* text : {"e7.9_3", "e7.s9_3", "e7.s9_3~8-5"}) {
    EXPECT_EQ(format_cursor(parse_cursor(text).value()), text);
  }
  EXPECT_EQ(parse_cursor("e7.s9_3").value().baseline, (Baseline{Position{9}, true}));
  EXPECT_EQ(format_cursor("e7", Position{9}, {Position{9}, true}), "e7.9");
  for (const char* text : {"e7._3", "e7.s_3", "e7.9_", "e7.9~8_3", "e7.9_9_3", "e7.s3"}) {
    EXPECT_FALSE(parse_cursor(text)) << text;
  }
}

TEST(Cursor, RefusesEverythingElse) {
  for (const char* text :
       {"", ".", "e7", "e7.", "e7.-1", "e7.01", "e7.1 ", "x7.1", "e.1", "E7.1", "e7.9007199254740992", "e7.1.2", "e7/1",
        "e7.1-", "e7.1~", "e7.1-2~3", "e7.~8", "e7.1-2-3", "eaaaaaaaaaaaaaaaaaaaaaaa.1"}) {
    EXPECT_FALSE(parse_cursor(text)) << text;
  }
}

TEST(EntityTag, IsEpochAndNextOffsetInQuotes) {
  EXPECT_EQ(format_etag("e7", Offset{42}), "\"e7-42\"");
  EXPECT_EQ(parse_etag("\"e7-42\""), (EntityTag{"e7", Offset{42}}));
  for (const char* text : {"", "*", "e7-42", "\"e7\"", "\"e7-\"", "W/\"e7-42\"", "\"e7-1\", \"e7-2\""}) {
    EXPECT_FALSE(parse_etag(text)) << text;
  }
}

}  // namespace
}  // namespace weir::broker::http

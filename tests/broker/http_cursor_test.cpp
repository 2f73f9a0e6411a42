#include <gtest/gtest.h>

#include "broker/http/api/entity_tag.hpp"
#include "broker/service/read/cursor.hpp"
#include "broker/service/read/lineage.hpp"

namespace weir::broker::http {
namespace {

TEST(Cursor, ACursorNamesTheLastRemovalUntilItsPositionHasPassedIt) {
  const CursorContext context{.known_losses = {.to = Position{8}, .as_of = raft::Index{17}},
                              .told = {.number = 7, .at = Position{9}}};
  EXPECT_EQ(format_cursor("e1", Position{3}, context), "e1.3~8r~r7");
  EXPECT_EQ(format_cursor("e1", Position{9}, context), "e1.9~r7");
  EXPECT_EQ(format_cursor("e1", Position{10}, context), "e1.10");
  for (const char* const text : {"e1.9~r7", "e1.s9_3~8r~r7-2"}) {
    EXPECT_EQ(format_cursor(parse_cursor(text).value()), text);
    EXPECT_EQ(from_cursor(parse_cursor(text).value()).told, 7U);
  }
  for (const char* const text : {"e1.9~r", "e1.9~r0", "e1.9~r7~8r", "e1.~r7"}) {
    EXPECT_FALSE(parse_cursor(text)) << text;
  }
}

TEST(Cursor, IsEpochAndPosition) {
  EXPECT_EQ(format_cursor("ek3f9q2ma", Position{90213}), "ek3f9q2ma.90213");
  EXPECT_EQ(parse_cursor("ek3f9q2ma.90213"), (Cursor{"ek3f9q2ma", Position{90213}}));
}

TEST(Cursor, MaySayWhichGapIsKnownAndWhatIsLeft) {
  for (const char* text : {"e7.3~8", "e7.3-0", "e7.3~8-5"}) {
    EXPECT_EQ(format_cursor(parse_cursor(text).value()), text);
  }
  EXPECT_EQ(parse_cursor("e7.3~8-5"), (Cursor{"e7", Position{3}, {.known_losses = {.to = Position{8}}}, 5}));
}

TEST(Cursor, CarriesABaselineUntilItHasReachedIt) {
  for (const char* text : {"e7.9_3", "e7.s9_3", "e7.s9_3~8-5"}) {
    EXPECT_EQ(format_cursor(parse_cursor(text).value()), text);
  }
  EXPECT_EQ(parse_cursor("e7.s9_3").value().context.baseline, (Baseline{Position{9}, true}));
  EXPECT_EQ(format_cursor("e7", Position{9}, {.baseline = {Position{9}, true}}), "e7.9");
  for (const char* text : {"e7._3", "e7.s_3", "e7.9_", "e7.9~8_3", "e7.9_9_3", "e7.s3"}) {
    EXPECT_FALSE(parse_cursor(text)) << text;
  }
}

TEST(Cursor, CarriesKnownLossesUntilItHasReachedThem) {
  const wire::KnownLosses known{.to = Position{8}, .as_of = raft::Index{55}};
  EXPECT_EQ(format_cursor("e7", Position{3}, {.known_losses = known}), "e7.3~8cd");
  EXPECT_EQ(format_cursor("e7", Position{8}, {.known_losses = known}), "e7.8");
  EXPECT_EQ(parse_cursor("e7.s9_3~8cd-5"), (Cursor{"e7", Position{3}, {{Position{9}, true}, known}, 5}));
  EXPECT_EQ(parse_cursor("e7.8~8cd"), (Cursor{"e7", Position{8}})) << "as a binary client makes it of `subscribed`";
  for (const char* text : {"e7.3~cd", "e7.3~8ad", "e7.3~8c1", "e7.3~8CD", "e7.3~8cd~9", "e7.3~8zzzzzzzzzzzz"}) {
    EXPECT_FALSE(parse_cursor(text)) << text;
  }
}

TEST(Cursor, TheDateOfKnownLossesIsLettersThatReleasedClientsLeaveAlone) {
  for (std::uint64_t entry = 1; entry < (std::uint64_t{1} << 53U); entry += 1 + (entry / 7)) {
    const Cursor cursor{"e7", Position{3}, {.known_losses = {.to = Position{8}, .as_of = raft::Index{entry}}}};
    const std::string text = format_cursor(cursor);
    ASSERT_EQ(parse_cursor(text), cursor) << text;
    ASSERT_EQ(text.find_first_not_of("abcdefghijklmnopqrstuvwxyz", std::string_view("e7.3~8").size()),
              std::string::npos);
  }
}

TEST(Cursor, OneOfAnEarlierEpochForgetsItsDatedLosses) {
  const Lineage lineage{.epoch = "e8", .ancestors = {{.epoch = "e7", .position = Position{5}}}};
  FromCursor earlier = from_cursor(parse_cursor("e7.3~8cd").value());
  ASSERT_TRUE(adopt_cursor(earlier, lineage));
  EXPECT_EQ(earlier.epoch, "e8");
  EXPECT_EQ(earlier.known_losses, wire::KnownLosses{}) << "entry 55 may be another one now";
  FromCursor present = from_cursor(parse_cursor("e8.3~8cd").value());
  ASSERT_TRUE(adopt_cursor(present, lineage));
  EXPECT_EQ(present.known_losses.as_of, raft::Index{55});
  FromCursor beyond = from_cursor(parse_cursor("e7.6~8cd").value());
  EXPECT_FALSE(adopt_cursor(beyond, lineage));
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
  EXPECT_EQ(parse_etag(format_etag("e7", Offset{42}, raft::Index{9})), (EntityTag{"e7", Offset{42}, raft::Index{9}}));
  EXPECT_EQ(parse_etag("\"e7-42\""), (EntityTag{"e7", Offset{42}}));
  for (const char* text : {"", "*", "e7-42", "\"e7\"", "\"e7-\"", "W/\"e7-42\"", "\"e7-1\", \"e7-2\""}) {
    EXPECT_FALSE(parse_etag(text)) << text;
  }
}

}  // namespace
}  // namespace weir::broker::http

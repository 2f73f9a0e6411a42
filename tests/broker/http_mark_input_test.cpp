#include <gtest/gtest.h>

#include <utility>
#include <vector>

#include "broker/http/api/mark_input.hpp"
#include "broker/service/write/header_limits.hpp"
#include "values/event_marks.hpp"

namespace weir::broker::http {
namespace {

bool are_valid_marks(std::vector<wire::Header> headers) {
  return check_marks(wire::EventView{.topic = "t", .key = "k", .headers = std::move(headers)}).has_value();
}

TEST(BinaryMarks, MustBeKnownWellFormedAndSingle) {
  const wire::Header last{values::kLastMark, ""};
  const wire::Header ttl{values::kTtlMark, "30000"};
  EXPECT_TRUE(are_valid_marks({last}));
  EXPECT_TRUE(are_valid_marks({ttl}));
  EXPECT_FALSE(are_valid_marks({last, last}));
  EXPECT_FALSE(are_valid_marks({ttl, ttl}));
  const std::vector<wire::Header> wrong = {{values::kLastMark, "1"},
                                           {values::kTtlMark, "30s"},
                                           {values::kTtlMark, "01"},
                                           {values::kReplaceMark, ""},
                                           {values::kBatchMark, "0123456789abcdef 0 2"},
                                           {"$:weir-other", ""}};
  for (const wire::Header& mark : wrong) { EXPECT_FALSE(are_valid_marks({mark})) << mark.name << ' ' << mark.value; }
}

TEST(DeadLetterHeaders, TakeNoRoomOnceEach) {
  std::vector<wire::Header> headers(kKeptHeadersMax, wire::Header{"name", "value"});
  for (const std::string_view name : {kLetterGroup, kLetterTopic, kLetterReason}) {
    headers.push_back({name, "value"});
  }
  EXPECT_TRUE(check_header_room(headers).has_value());
  headers.push_back({kLetterGroup, "again"});
  EXPECT_FALSE(check_header_room(headers).has_value());
}

TEST(BinaryMarks, TakeNoRoomFromHeaders) {
  std::vector<wire::Header> headers(kKeptHeadersMax, wire::Header{"name", "value"});
  headers.push_back({values::kLastMark, ""});
  EXPECT_TRUE(check_header_room(headers).has_value());
}

}  // namespace
}  // namespace weir::broker::http

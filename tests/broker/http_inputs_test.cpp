// The rules by which declared inputs are read (docs/api.md#inputs), and the index of a request's headers.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "broker/http/api/problem.hpp"
#include "broker/http/inputs/shared_inputs.hpp"
#include "broker/http/message/request_parser.hpp"

namespace weir::broker::http {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr auto kSignLabel = in::text("label", "a", "").at(kAnywhere).bytes({1, 8}).with(kSpaced);
constexpr auto kSignTags = in::texts("tag", "a", "").at(kAnywhere);
constexpr auto kSignCoats = in::number("coats", {1, 3}, "2", "").at(kAnywhere).otherwise(2);
constexpr auto kSignFinish = in::choice("finish", "matt high_gloss", "");
constexpr auto kSignIsWet = in::flag("wet", "").at(kInBody).with(kNullable);
constexpr InputList kSignInputs = {kSignLabel, kSignTags, kSignCoats, kSignFinish, kSignIsWet, in::kTimeout};

class HttpInputs : public ::testing::Test {
 protected:
  /// Valid until the next call.
  std::expected<Inputs, Failure> read(std::string_view query, std::string_view body = {},
                                      InputList rows = kSignInputs) {
    request_.query = split_query(query);
    request_.body = body;
    return request_.read(rows);
  }

  std::string refusal(std::string_view query, std::string_view body = {}, InputList rows = kSignInputs) {
    const auto given = read(query, body, rows);
    return given ? "accepted" : to_json(given.error());
  }

 private:
  Request request_;
};

TEST_F(HttpInputs, APlusIsASpaceOnlyWhereItsRowSaysSo) {
  Inputs given = read("label=x%2By+z&tag=x%2By+z&&t%61g").value();
  EXPECT_EQ(given[kSignLabel], "x+y z");
  EXPECT_THAT(given[kSignTags], ElementsAre("x+y+z", ""));
  given.keep_plus(kSignLabel);
  EXPECT_EQ(given[kSignLabel], "x+y+z");
  EXPECT_THAT(refusal("label=%f"), HasSubstr("two hex digits"));
}

TEST_F(HttpInputs, TheBodyOverridesTheUrlUnlessItSaysNull) {
  EXPECT_EQ(read("").value()[kSignCoats], 2U);
  EXPECT_EQ(read("coats=1", R"({"coats":3})").value()[kSignCoats], 3U);
  EXPECT_EQ(read("coats=1", R"({"coats":null})").value()[kSignCoats], 1U);
  EXPECT_THAT(read("tag=a", R"({"tag":["b","c"]})").value()[kSignTags], ElementsAre("b", "c"));
}

TEST_F(HttpInputs, NullIsKeptWhereItHasAMeaning) {
  const Inputs given = read("", R"({"wet":null,"label":null})").value();
  EXPECT_TRUE(given.has(kSignIsWet));
  EXPECT_EQ(given[kSignIsWet], std::nullopt);
  EXPECT_FALSE(given.has(kSignLabel));
}

TEST_F(HttpInputs, OnlyWhatCanStandInAUrlMayBeAStringInJson) {
  EXPECT_EQ(read("", R"({"coats":"3"})").value()[kSignCoats], 3U);
  EXPECT_THAT(read("", R"({"tag":"a"})").value()[kSignTags], ElementsAre("a"));
  EXPECT_THAT(refusal("", R"({"wet":"true"})"), HasSubstr(R"("reason":"invalid-value","name":"wet")"));
  EXPECT_THAT(refusal("", R"({"label":1})"), HasSubstr("label must be a string"));
}

TEST_F(HttpInputs, ValuesKeepTheirBounds) {
  EXPECT_EQ(read("finish=High-Gloss").value()[kSignFinish], "high_gloss");
  EXPECT_EQ(read("timeout=1d").value()[in::kTimeout], kTimeoutMsMax);
  EXPECT_THAT(refusal("coats=0"), HasSubstr("coats must be a whole number from 1 to 3, not '0'"));
  EXPECT_THAT(refusal("coats=4"), HasSubstr("coats must be a whole number from 1 to 3, not '4'"));
  EXPECT_THAT(refusal("finish=silk"), HasSubstr("finish must be matt or high_gloss, not 'silk'"));
  EXPECT_THAT(refusal("label=123456789"), HasSubstr("label must have 1 to 8 bytes"));
  EXPECT_THAT(refusal("", R"({"tag":[]})"), HasSubstr("not empty"));
}

TEST_F(HttpInputs, AMisplacedInputIsToldWhereItBelongs) {
  EXPECT_THAT(refusal("wet=1"), HasSubstr("it belongs in the body"));
  EXPECT_THAT(refusal("", R"({"timeout":"1s"})"), HasSubstr("it belongs in the URL"));
}

TEST_F(HttpInputs, ARequiredInputMayComeByEitherWay) {
  EXPECT_EQ(refusal("label=a", "", {kSignLabel.required()}), "accepted");
  EXPECT_EQ(refusal("", R"({"label":"a"})", {kSignLabel.required()}), "accepted");
  EXPECT_THAT(refusal("", "", {kSignLabel.required()}), HasSubstr(R"("reason":"missing-value","name":"label")"));
}

TEST_F(HttpInputs, BesideASecretNoUnknownMemberIsRepeated) {
  const std::string problem = refusal("", R"({"hunter2":1})", {kSignLabel.with(kSecret)});
  EXPECT_THAT(problem, HasSubstr("unknown-member"));
  EXPECT_FALSE(problem.contains("hunter2"));
}

TEST(HttpQuery, HasABoundedNumberOfParameters) {
  const auto is_taken = [](std::size_t count) {
    std::string head = "GET /?a";
    for (std::size_t i = 1; i < count; ++i) { head += "&a"; }
    return RequestParser({}).take_head(head + " HTTP/1.1\r\nHost: a\r\n\r\n").has_value();
  };
  EXPECT_TRUE(is_taken(kParametersMax));
  EXPECT_FALSE(is_taken(kParametersMax + 1));
}

TEST(HttpFields, AreFoundAmongMoreThanTheIndexCounts) {
  Request request;
  for (int i = 0; i < 600; ++i) { request.fields.push_back({"x-" + std::to_string(i), std::to_string(i)}); }
  request.fields.push_back({"late", "1"});
  request.fields.push_back({"late", "2"});
  request.fields.erase("x-0");
  for (int i = 1; i < 600; ++i) { EXPECT_EQ(request.field("x-" + std::to_string(i)), std::to_string(i)); }
  EXPECT_EQ(request.field("x-0"), std::nullopt);
  EXPECT_EQ(request.list("late"), "1, 2");
}

}  // namespace
}  // namespace weir::broker::http

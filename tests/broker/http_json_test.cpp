// JSON in and out (FAULTS 95, 114).
#include <gtest/gtest.h>

#include <string>

#include "broker/http/text/json_text.hpp"
#include "broker/service/write/json_check.hpp"

namespace weir::broker::http {
namespace {

using namespace std::string_literals;

std::string nested(std::size_t depth) {
  return std::string(depth, '[') + std::string(depth, ']');
}

TEST(JsonCheck, TakesWhatIsJson) {
  for (const std::string& text :
       {"{}"s, "[]"s, " 1 "s, "\"\""s, "null"s, "-0.5e+10"s, R"({"a":{"a":1},"b":[{"a":1},{"a":2}]})"s,
        R"("\ud83d\ude00 \u0000 \/")"s, R"({"":1," ":2})"s, "123456789012345678901234567890"s, nested(64)}) {
    const auto checked = check_json(text, 64);
    EXPECT_TRUE(checked) << text << ": " << checked.error();
  }
}

TEST(JsonCheck, Fault95RefusesTheRest) {
  for (const std::string& text : {""s,
                                  " "s,
                                  "{"s,
                                  "[1"s,
                                  "\"a"s,
                                  "[1]x"s,
                                  "{} {}"s,
                                  "NaN"s,
                                  "Infinity"s,
                                  "-"s,
                                  "01"s,
                                  "1."s,
                                  "'a'"s,
                                  "{a:1}"s,
                                  "[1,]"s,
                                  "{\"a\":1,}"s,
                                  "/**/1"s,
                                  "tru"s,
                                  "\"\x01\""s,
                                  "\"\n\""s,
                                  "\"\xff\""s,
                                  "\"\xc0\xaf\""s,
                                  "\"\xed\xa0\x80\""s,
                                  R"("\ud800")"s,
                                  R"("\udc00")"s,
                                  R"("\ud800\ud800")"s,
                                  R"("\x")"s,
                                  "\xef\xbb\xbf{}"s,
                                  nested(65),
                                  std::string(200'000, '['),
                                  std::string(200'000, '{')}) {
    EXPECT_FALSE(check_json(text, 64)) << text.substr(0, 40);
  }
}

TEST(JsonCheck, Fault95RefusesDuplicateNamesAtAnyDepth) {
  for (const char* text :
       {R"({"a":1,"a":2})", R"({"a":1,"\u0061":2})", R"([{"b":{"x":1,"y":{},"x":1}}])", R"({"":1,"":1})"}) {
    const auto checked = check_json(text, 64);
    ASSERT_FALSE(checked) << text;
    EXPECT_TRUE(checked.error().text.contains("twice")) << checked.error();
  }
  EXPECT_TRUE(check_json(R"({"a":{"b":1},"b":{"a":1},"c":[{"a":1},{"a":1}]})", 64));
}

TEST(JsonCheck, OnlyAPayloadMayRepeatAName) {
  const std::string payload = R"({"a":1,"b":[{"c":1,"c":2}],"a":2})";
  EXPECT_TRUE(check_json(payload, 64, JsonRole::payload));
  EXPECT_FALSE(check_json(R"({"a":1,"a":})", 64, JsonRole::payload));
  const std::string event = R"({"id":"1","data":)" + payload + R"(,"key":"k"})";
  EXPECT_TRUE(check_json(event, 64));
  EXPECT_TRUE(check_json('[' + event + ']', 64));
  EXPECT_TRUE(check_json(R"({"publish":[)" + event + ',' + event + "]}", 64));
  for (const char* text :
       {R"({"data":{},"data":{}})", R"({"id":"1","data":[{}],"id":"2"})", R"({"data":1,"headers":{"a":"1","a":"2"}})",
        R"([{"data":1},{"a":1,"a":2}])", R"({"expect":{"data":{"0":1,"0":2}}})"}) {
    EXPECT_FALSE(check_json(text, 64)) << text;
  }
}

TEST(JsonCheck, OnlyADeclaredPayloadMayHaveALoneSurrogate) {
  for (const std::string payload :
       {R"("\ud83d")", R"("\udc00\ud800\ud83d\ude00\\ud800")", R"({"\ud83d":["a\udc00"]})"}) {
    EXPECT_TRUE(check_json(payload, 64, JsonRole::payload)) << payload;
    EXPECT_TRUE(check_json(R"({"publish":[{"data":)" + payload + R"(,"key":"k"}]})", 64)) << payload;
    EXPECT_FALSE(check_json(payload, 64, JsonRole::untyped)) << payload;
    EXPECT_FALSE(check_json(payload + R"(\ud83d)", 64, JsonRole::payload)) << payload;
  }
  for (const char* text : {R"({"id":"\ud83d"})", R"({"data":1,"\ud83d":1})", R"({"data":"\ud83d","key":"\udc00"})"}) {
    const auto checked = check_json(text, 64);
    ASSERT_FALSE(checked) << text;
    EXPECT_TRUE(checked.error().text.contains("surrogate")) << checked.error();
  }
}

TEST(JsonCheck, SaysWhere) {
  EXPECT_TRUE(check_json(R"({"a":tru})", 64).error().text.contains("byte")) << check_json(R"({"a":tru})", 64).error();
}

TEST(JsonText, Fault114StringsCannotLeaveTheirQuotes) {
  std::string out;
  append_json_string(out, "a\"b\\c\r\n\t\0\x1b\x7f\xc3\xa4"s);
  EXPECT_EQ(out, R"("a\"b\\c\r\n\t\u0000\u001b\u007fä")");
  out.clear();
  append_json_string(out, "a\xff\xc3");
  EXPECT_EQ(out, "\"a\xef\xbf\xbd\xef\xbf\xbd\"");
}

TEST(JsonText, ACharacterIsEscapedAlikeWhereverItStands) {
  const auto quoted = [](std::string_view text) {
    std::string out;
    append_json_string(out, text);
    return out;
  };
  for (int code = 0; code <= 0xff; ++code) {
    const std::string character(1, static_cast<char>(code));
    const std::string alone = quoted(character);
    // A text that is not UTF-8 loses its other characters beyond ASCII, too.
    const std::string umlaut = code < 0x80 ? "\xc3\xa4" : "";
    for (std::size_t before = 0; before < 20; ++before) {
      for (const std::string& after : {""s, "z"s, " and some more"s, umlaut + " and some more"s}) {
        const std::string front(before, 'a');
        ASSERT_EQ(quoted(front + character + after), '"' + front + alone.substr(1, alone.size() - 2) + after + '"');
      }
    }
  }
}

TEST(JsonText, MembersKeepTheirBytes) {
  const auto members = json_members(R"( { "a" : 1.0e5 ,"b\"\u00e4": "x\"}," ,"c":{"d":[1,{"e":"]"}]}, "f":[ ] } )");
  ASSERT_EQ(members.size(), 4U);
  EXPECT_EQ(members[0].name, "a");
  EXPECT_EQ(members[0].value, "1.0e5");
  EXPECT_EQ(members[1].name, "b\"ä");
  EXPECT_EQ(members[1].value, R"("x\"},")");
  EXPECT_EQ(members[2].value, R"({"d":[1,{"e":"]"}]})");
  EXPECT_EQ(members[3].value, "[ ]");
  EXPECT_TRUE(json_members("{ }").empty());
}

TEST(JsonText, ElementsKeepTheirBytes) {
  EXPECT_EQ(json_elements(R"([ 1, "a,]" ,[2,3], {} ])"),
            (std::vector<std::string_view>{"1", R"("a,]")", "[2,3]", "{}"}));
  EXPECT_TRUE(json_elements(" [ ] ").empty());
}

TEST(JsonText, StringsAreUnescaped) {
  EXPECT_EQ(json_unquoted(R"("a\n\"\\\/\u00e4\ud83d\ude00\b\f\r\t")"), "a\n\"\\/ä😀\b\f\r\t");
}

TEST(JsonText, LineBreaksBetweenTokensAreDropped) {
  std::string out;
  append_json_on_one_line(out, "{\r\n \"a\":\n1}\n");
  EXPECT_EQ(out, R"({ "a":1})");
}

TEST(JsonText, NumbersAreWholeAndBelowTwoToThe53) {
  EXPECT_EQ(json_unsigned("9007199254740991"), 9007199254740991U);
  for (const char* text : {"9007199254740992", "-1", "1.0", "1e3", "\"1\"", "null", ""}) {
    EXPECT_FALSE(json_unsigned(text)) << text;
  }
}

}  // namespace
}  // namespace weir::broker::http

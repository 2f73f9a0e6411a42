// The fast check of JSON against the parser, which defines what is accepted (FAULTS 95).
#include "broker/service/write/usual_json.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "broker/service/write/json_check.hpp"

namespace weir::broker {
namespace {

/// Random texts that are valid and usual, and small changes to them.
class JsonDice {
 public:
  explicit JsonDice(std::uint32_t seed) : dice_(seed) {}

  std::size_t below(std::size_t count) { return dice_() % count; }

  std::string value(std::size_t levels) {
    constexpr std::array kScalars = {"true", "false", "null", "0",       "-0",      "7",
                                     "-12",  "0.5",   "1e5",  "1E+9999", "-2.5e-3", "123456789012345678901234567890"};
    const std::size_t kind = below(levels == 0 ? 2 : 5);
    if (kind == 0) { return space() + pick(kScalars) + space(); }
    if (kind == 1) { return space() + '"' + characters() + escape() + characters() + '"' + space(); }
    const bool is_object = kind > 2;
    std::string text = space() + (is_object ? "{" : "[") + space();
    const std::string stem = characters();
    for (std::size_t left = below(5); left > 0; --left) {
      if (is_object) { text += space() + '"' + stem + std::to_string(left) + '"' + space() + ':'; }
      text += value(levels - 1) + (left > 1 ? "," : "");
    }
    return text + (is_object ? "}" : "]") + space();
  }

  /// Names differ in one digit, so a changed digit often makes a duplicate.
  std::string changed(std::string text) {
    constexpr std::array kPieces = {"\"", "\\",   ",",    ":",        "{",       "}",       "[",        "]",
                                    "0",  "1",    "2",    "-",        "+",       ".",       "e",        "99999999999",
                                    " ",  "\n",   "\x1f", "\x7f",     "\\u0031", "\\ud800", "\\udc00",  "\\u",
                                    "/",  "\x80", "\xc3", "\xc0\xaf", "\xff",    "\f",      "\xed\xa0", "\xf4\x90"};
    const std::size_t at = below(text.size() + 1);
    switch (below(6)) {
      case 0:
        return text.substr(0, at);
      case 1:
        return text.erase(at, 1 + below(3));
      case 2:
        return text.insert(at, pick(kPieces));
      case 3:
        return text.replace(at, 1, pick(kPieces));
      case 4:
        return text.replace(at, 1, 1, static_cast<char>(below(256)));
      default:
        return text.replace(std::min(text.find_first_of("234", at), text.size()), 1, below(2) == 0 ? "1" : "\\u0031");
    }
  }

 private:
  template <std::size_t kCount>
  std::string pick(const std::array<const char*, kCount>& texts) {
    return texts.at(below(kCount));
  }
  std::string space() { return pick(std::array{"", "", "", "", "", " ", "\n  ", "\t\r"}); }
  std::string escape() {
    return pick(std::array{"", "", "\\\"", "\\\\", "\\/\\b\\f\\n\\r\\t", "\\u0000", "\\uFFFF", "\\uD83d\\ude00"});
  }
  std::string characters() {
    std::string text;
    for (std::size_t left = below(5); left > 0; --left) {
      text += pick(std::array{"a", "bc", "order", "customer", " ", "!#[]", "\x7f", "ä", "€", "😀"});
    }
    return text;
  }

  std::mt19937 dice_;
};

/// The text is checked in a buffer of its own size, so that a sanitizer notices a read behind it.
testing::AssertionResult both_checks_agree(std::string_view text, std::size_t depth_max = 64) {
  const std::vector<char> exact(text.begin(), text.end());
  const auto fast = find_json_fault({exact.data(), exact.size()}, depth_max);
  const auto slow = parse_for_json_fault(text, depth_max);
  const auto members = is_usual_json(text, depth_max) ? values::json_members(text) : std::nullopt;
  if (usual_json_members({exact.data(), exact.size()}, depth_max) != members) {
    return testing::AssertionFailure() << testing::PrintToString(std::string(text)) << " is listed wrongly";
  }
  if (fast ? slow && fast->kind == slow->kind && fast->text == slow->text : !slow) {
    return testing::AssertionSuccess();
  }
  return testing::AssertionFailure() << testing::PrintToString(std::string(text)) << ", depth " << depth_max << ": "
                                     << (slow ? slow->text : "the parser accepts it");
}

TEST(UsualJson, AcceptsAndRefusesWhatTheParserDoes) {
  constexpr std::size_t kChanges = 12;
  constexpr std::uint32_t kSeeds = 4'000;
  std::size_t refused = 0;
  std::size_t duplicates = 0;
  for (std::uint32_t seed = 1; seed <= kSeeds; ++seed) {
    JsonDice dice(seed);
    const std::string valid = dice.value(3);
    ASSERT_TRUE(is_usual_json(valid, 3)) << "seed " << seed << ": " << valid;
    ASSERT_TRUE(both_checks_agree(valid, dice.below(4))) << "seed " << seed;
    for (std::size_t change = 0; change < kChanges; ++change) {
      const std::string text = dice.changed(change % 3 == 0 ? dice.changed(valid) : valid);
      ASSERT_TRUE(both_checks_agree(text)) << "seed " << seed;
      const auto fault = find_json_fault(text, 64);
      refused += fault ? 1 : 0;
      duplicates += fault && fault->text.contains("twice") ? 1 : 0;
    }
  }
  EXPECT_GT(refused, kSeeds * kChanges / 4);
  EXPECT_LT(refused, kSeeds * kChanges / 10 * 9);
  EXPECT_GT(duplicates, 100U);
}

TEST(UsualJson, AgreesOnEveryByteAtEveryPlace) {
  const std::string valid =
      R"( {"a name of 17 bytes":[-10.5e+3,true,"some text \n\ud83d\ude00 ä€😀"],"é":{},"b":null})";
  for (std::size_t at = 0; at < valid.size(); ++at) {
    ASSERT_TRUE(both_checks_agree(std::string_view(valid).substr(0, at)));
    for (int byte = 0; byte < 256; ++byte) {
      ASSERT_TRUE(both_checks_agree(std::string(valid).replace(at, 1, 1, static_cast<char>(byte))));
    }
  }
}

TEST(UsualJson, AgreesOnEveryPairOfSurrogatesAndTheirNeighbours) {
  constexpr std::array kUnits = {"0000", "d7ff", "d800", "DBFF", "dc00", "DFFF",
                                 "e000", "ffff", "+123", "-123", "0x12"};
  for (const std::string first : kUnits) {
    ASSERT_TRUE(both_checks_agree("\"\\u" + first + '"'));
    for (const char* second : kUnits) {
      ASSERT_TRUE(both_checks_agree(std::string("\"\\u").append(first).append("\\u").append(second).append("\"")));
    }
  }
}

TEST(UsualJson, FindsADuplicateNameOfAnyLengthWhateverFollowsIt) {
  for (std::size_t size = 0; size < 40; ++size) {
    for (const char* end : {"", "ä"}) {
      const std::string name = '"' + std::string(size, 'n') + end + '"';
      const std::string text = std::string("{").append(name).append(R"(:{"x":"long enough"},)").append(name) + ":1}";
      EXPECT_FALSE(is_usual_json(text, 64)) << text;
    }
  }
}

TEST(UsualJson, WhatIsUnusualIsLeftToTheParser) {
  std::string wide = "{";
  for (int number = 0; number < 600; ++number) { wide += '"' + std::to_string(number) + "\":0,"; }
  const std::string deep = std::string(200, '[') + std::string(200, ']');
  for (const std::string& text :
       {wide + R"("last":0})", deep, std::string(R"({"\u0061":1})"), std::string("1e10000")}) {
    EXPECT_FALSE(is_usual_json(text, 200)) << text;
    EXPECT_TRUE(check_json(text, 200)) << text;
  }
  EXPECT_FALSE(check_json(wide + R"("599":0})", 200));
  EXPECT_FALSE(check_json(deep, 199));
  EXPECT_TRUE(both_checks_agree("1e99999999999"));
}

}  // namespace
}  // namespace weir::broker

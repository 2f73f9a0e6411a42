// The rows of values/topic_settings.hpp against the schemas, whose verifiers guard the reads by id.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <fstream>
#include <string>

#include "wire/topic_entry.hpp"

namespace weir::wire::test {
namespace {

/// What stands before the id of a field: `compact: bool = null`.
std::string field_in_schema(const std::string& schema, const std::string& table, unsigned id) {
  std::ifstream file("../../wire/" + schema + ".fbs");
  std::string line;
  while (std::getline(file, line) && line != "table " + table + " {") {}
  while (std::getline(file, line) && line != "}") {
    if (const auto end = line.find(" (id: " + std::to_string(id) + ")"); end != std::string::npos) {
      return line.substr(2, end - 2);
    }
  }
  return "no such field";
}

TEST(SettingFields, EachRowNamesFieldsOfItsNameAndFormInTheSchemas) {
  using enum values::TopicSetting::Form;
  for (const auto& row : values::kSlottedSettings) {
    const std::string name(row.name.substr(row.name.find('.') + 1));
    const char* const nullable = row.form() == number ? "uint64 = null" : "bool = null";
    const auto is_its_own =
        testing::MatchesRegex("(keeps_)?" + name + "(_max|_ms)?: " + (row.form() == whole ? "Setting" : nullable));
    EXPECT_THAT(field_in_schema("entry", "TopicChange", row.fields.entry), is_its_own);
    EXPECT_THAT(field_in_schema("state", "Topic", row.fields.state), is_its_own);
    if (row.form() == whole) { continue; }
    EXPECT_THAT(field_in_schema("raft", "TopicChanged", row.fields.answer), is_its_own);
    EXPECT_EQ(field_in_schema("entry", "TopicChange", row.fields.entry + 1U), "unsets_" + name + ": bool");
  }
}

TEST(SettingFields, EveryMixOfKeptUnsetOffAndSetHasTheBytesOfAReleasedBroker) {
  // Of the entries that flatc's CreateTopicChange() makes, with which released brokers write them.
  constexpr std::uint64_t kReleasedHash = 0x61d7205f34842c80U;
  const std::array choices{kKept, Setting{}, Setting::of(0), Setting::of(1)};
  std::uint64_t hash = 0;
  for (std::size_t mix = 0; mix < std::size_t{1} << (2 * SettingSlots{}.size()); ++mix) {
    SettingSlots named;
    for (std::size_t slot = 0; slot < named.size(); ++slot) { named.at(slot) = choices.at((mix >> (2 * slot)) % 4); }
    TopicChange change{.topic = "t", .action = TopicAction::change, .settings = {}, .partitions = 3};
    change.name(named);
    const raft::Bytes entry = encode(TopicEntry{7, {change}});
    for (const char byte : entry.view()) { hash = (hash ^ static_cast<unsigned char>(byte)) * 1'000'003; }
    ASSERT_EQ(decode_topic(entry).value().changes.at(0).named(), named) << mix;
  }
  EXPECT_EQ(hash, kReleasedHash);
}

}  // namespace
}  // namespace weir::wire::test

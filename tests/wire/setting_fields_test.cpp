// The ids in the rows of values/topic_settings.hpp against the schemas, whose verifiers guard the reads by id.
#include "wire/setting_fields.hpp"

#include <gtest/gtest.h>

#include <array>

#include "wire/entry_generated.h"
#include "wire/flat.hpp"
#include "wire/raft_generated.h"
#include "wire/state_generated.h"
#include "wire/topic_entry.hpp"

namespace weir::wire::test {
namespace {

TEST(SettingFields, EachRowNamesTheFieldsThatTheSchemasHaveForItsForm) {
  using Entry = fbs::TopicChange;
  using Answer = fbs::TopicChanged;
  using State = fbs::state::Topic;
  struct InSchemas {
    SettingForm form;
    unsigned entry, state, answer = 0, unsets = 0;
  };
  const std::array<InSchemas, values::kSlottedSettings.size()> by_slot{{
      {SettingForm::whole, Entry::VT_AGE, State::VT_AGE},
      {SettingForm::whole, Entry::VT_BYTES, State::VT_BYTES_MAX},
      {SettingForm::whole, Entry::VT_COUNT, State::VT_COUNT_MAX},
      {SettingForm::whole, Entry::VT_DEDUP, State::VT_DEDUP},
      {SettingForm::on_off, Entry::VT_COMPACT, State::VT_COMPACT, Answer::VT_COMPACT, Entry::VT_UNSETS_COMPACT},
      {SettingForm::on_off, Entry::VT_KEEPS_COPIED_IDS, State::VT_KEEPS_COPIED_IDS, Answer::VT_KEEPS_COPIED_IDS,
       Entry::VT_UNSETS_COPIED_IDS},
      {SettingForm::number, Entry::VT_EXPIRE_MS, State::VT_EXPIRE_MS, Answer::VT_EXPIRE_MS, Entry::VT_UNSETS_EXPIRE},
  }};
  for (const auto& row : values::kSlottedSettings) {
    SCOPED_TRACE(row.name);
    const InSchemas& expected = by_slot.at(row.slot);
    EXPECT_EQ(row.form(), expected.form);
    EXPECT_EQ(field_with_id(row.fields.entry), expected.entry);
    EXPECT_EQ(field_with_id(row.fields.state), expected.state);
    if (row.form() == SettingForm::whole) { continue; }
    EXPECT_EQ(field_with_id(row.fields.answer), expected.answer);
    EXPECT_EQ(field_with_id(row.fields.entry + 1U), expected.unsets);
  }
}

/// As released brokers make it, with the function that flatc generates.
raft::Bytes released_entry(const TopicChange& change) {
  const auto whole = [](Setting setting) {
    return fbs::Setting(setting.value, static_cast<fbs::SettingKind>(setting.kind));
  };
  const TopicSettings& set = change.settings;
  const std::array four{whole(set.age_ms), whole(set.bytes), whole(set.count), whole(set.dedup_ms)};
  flatbuffers::FlatBufferBuilder builder;
  const auto table = fbs::CreateTopicChange(
      builder, builder.CreateString(change.topic), fbs::TopicAction::change, &four.at(0), &four.at(1), &four.at(2),
      &four.at(3), fbs::LineForm::unset, 0, 0, 0, 0, set.compact, change.unsets_compact, change.partitions, 0,
      set.keeps_copied_ids, change.unsets_copied_ids, set.expire_ms, change.unsets_expire);
  builder.Finish(fbs::CreateTopicEntry(builder, 7, builder.CreateVector(&table, 1)));
  return release(builder);
}

TEST(SettingFields, EveryMixOfKeptUnsetOffAndSetHasTheBytesOfAReleasedBroker) {
  const std::array choices{kKept, Setting{}, Setting::of(0), Setting::of(1)};
  for (std::size_t mix = 0; mix < std::size_t{1} << (2 * SettingSlots{}.size()); ++mix) {
    SettingSlots named;
    for (std::size_t slot = 0; slot < named.size(); ++slot) { named.at(slot) = choices.at((mix >> (2 * slot)) % 4); }
    TopicChange change{.topic = "t", .action = TopicAction::change, .settings = {}, .partitions = 3};
    change.name(named);
    const raft::Bytes released = released_entry(change);
    ASSERT_EQ(encode(TopicEntry{7, {change}}).view(), released.view()) << mix;
    ASSERT_EQ(decode_topic(released).value().changes.at(0).named(), named) << mix;
  }
}

}  // namespace
}  // namespace weir::wire::test

// Entries whose bodies are in frames, as the core applies and counts them (docs/design/publishing.md#frames).
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "broker/core/reading/read_page.hpp"
#include "broker/core/writing/commands.hpp"
#include "broker/core/writing/framing_switch.hpp"
#include "tests/support/core/node_fixture.hpp"
#include "wire/entry_checksum.hpp"
#include "wire/publish_columns.hpp"

namespace weir::broker::test {
namespace {

class FramedEntries : public testing::Test {
 protected:
  FramedEntries() { log_.apply(level_entry(wire::kLevelKnown)); }

  /// An entry whose frames hold nothing that zstd can read: whoever looked into them would stop the process.
  std::string publish_unreadable(Request request) {
    request.is_framed = true;
    const wire::PublishView framed = view_of(request);
    wire::PublishColumns columns = framed.columns();
    const std::string nonsense(columns.body.frames.blob.size(), '?');
    columns.body.frames.blob = nonsense;
    const wire::PublishColumns* const only = &columns;
    raft::Entry entry = publish_entry(1, {request});
    entry.data = wire::write_publish({&only, 1}, 1'000);
    entry.checksum = wire::entry_checksum(entry.command, entry.data.view());
    return outcome(log_.apply(entry));
  }

  Applying log_;
};

TEST_F(FramedEntries, AreAppliedAndRecognisedWithoutTheirBodies) {
  const Request with_ids{.events = {{.id = "a", .body = "1"}, {.id = "b", .body = "2"}, {.id = "a", .body = "1"}}};
  const Request with_key{.events = {{.body = "3"}, {.body = "4"}}, .key = "k"};
  EXPECT_EQ(publish_unreadable(with_ids), "0@1 1@2 0@1d");
  EXPECT_EQ(publish_unreadable(with_key), "2@3 3@4");
  EXPECT_EQ(publish_unreadable(with_ids), "0@1d 1@2d 0@1d");
  EXPECT_EQ(publish_unreadable(with_key), "2@3d 3@4d");
  EXPECT_EQ(outcome(log_.publish({with_ids})), "0@1d 1@2d 0@1d");
  EXPECT_EQ(outcome(log_.publish({with_key})), "2@3d 3@4d");
  EXPECT_EQ(outcome(log_.publish({{.events = {{.id = "b", .body = "other"}}}})), "id_reuse(0)");
}

TEST_F(FramedEntries, AreComparedWithPlainOnes) {
  EXPECT_EQ(outcome(log_.publish({{.events = {{.id = "a", .body = "1"}}}})), "0@1");
  EXPECT_EQ(publish_unreadable({.events = {{.id = "a", .body = "1"}}}), "0@1d");
  EXPECT_EQ(outcome(log_.publish({{.events = {{.id = "a", .body = "2"}}, .is_framed = true}})), "id_reuse(0)");
  EXPECT_EQ(outcome(log_.publish({{.events = {{.id = "a", .body = "1", .key = "k"}}, .is_framed = true}})),
            "id_reuse(0)");
}

TEST_F(FramedEntries, CountWithTheirPlainSize) {
  constexpr std::size_t kBodyBytes = 100'000;
  const Request request{.events = {{.body = std::string(kBodyBytes, 'x')}}, .is_framed = true};
  const DecodedEntryPtr entry = decoded(publish_entry(1, {request}));
  EXPECT_LT(entry->stored_bytes(), 1'000U);
  EXPECT_GT(cost_of(*entry), kBodyBytes);
  EXPECT_GT(size_of(view_of(request)), kBodyBytes);
  EXPECT_EQ(level_of(view_of(request)), wire::Level::framed_events);
  EntryCache cache(kBodyBytes);
  cache.put(entry);
  EXPECT_GT(cache.bytes(), kBodyBytes);

  const raft::Index before = log_.state.applied_index();
  for (int i = 0; i < 3; ++i) { log_.publish({request}); }
  EXPECT_EQ(log_.state.events().body_bytes_after(before), 3 * kBodyBytes);
  EXPECT_EQ(log_.state.events().body_bytes_after(before + 2), kBodyBytes);
  EXPECT_EQ(log_.state.events().body_bytes_after(before + 3), 0U);
}

TEST(FramedReads, APageEndsWhenItsFramesWouldTakeLongToDecompress) {
  NodeFixture alone({"n1"});
  alone.join();
  alone.lead();
  constexpr std::size_t kBodyBytes = ReadPage::kFramedBytesMax / 4;
  for (int i = 0; i < 6; ++i) {
    alone.write(view_of({.events = {{.body = std::string(kBodyBytes, 'x')}}, .is_framed = true}));
    alone.settle();
  }
  std::vector<ReadEvent> events;
  alone.node->read(selector_of({"t"}), {}, {.bytes_max = 10 * kBodyBytes},
                   [&events](std::expected<ReadBatch, ReadError> batch) { events = std::move(batch.value().events); });
  alone.settle();
  ASSERT_EQ(events.size(), 4U);
  EXPECT_FALSE(events[0].entry->is_decompressed(0)) << "not on the core";
  EXPECT_EQ(events[0].view().body, std::string(kBodyBytes, 'x'));
}

TEST(FramingSwitch, GoesOnWithABacklogAndOffWhenTheLoadFalls) {
  constexpr std::uint64_t kBusyBytes = FramingSwitch::kBusyBytesPerS * FramingSwitch::kWindowUs / 1'000'000;
  FramingSwitch framing;
  FramingSwitch::Load load;
  std::uint64_t now_us = 0;
  const auto is_on_after = [&](std::uint64_t bytes) {
    load.stored_bytes += bytes;
    now_us += FramingSwitch::kWindowUs;
    framing.observe(load, now_us);
    return framing.is_on();
  };
  EXPECT_FALSE(is_on_after(10 * kBusyBytes)) << "packing keeps up";
  load.is_behind = true;
  EXPECT_TRUE(is_on_after(0));
  load.is_behind = false;
  EXPECT_TRUE(is_on_after(kBusyBytes));
  EXPECT_FALSE(is_on_after(kBusyBytes / 2));
  EXPECT_FALSE(is_on_after(kBusyBytes));
}

}  // namespace
}  // namespace weir::broker::test

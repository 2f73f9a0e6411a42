// Files of evicted packs, snapshots that leave packs out, and the sealed objects of a bucket.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>

#include "storage/bucket/sealed_object.hpp"
#include "storage/lmdb_log_store.hpp"
#include "storage/packs/pack_check.hpp"
#include "tests/storage/sample_packs.hpp"

namespace weir::storage {
namespace {

std::string evicted_from(const std::string& whole) {
  const auto reader = packs::PackReader::open(packs::reading(whole), whole.size()).value();
  const std::uint64_t body_bytes = reader.trailer().section(packs::SectionKind::events).end;
  return packs::evicted_file(whole.substr(body_bytes), "c/packs/7", body_bytes);
}

TEST(EvictedPack, HasTheDirectoryAndTheDigestButNoEvents) {
  const std::string whole = pack_bytes(7, 600'000);
  const std::string file = evicted_from(whole);
  EXPECT_LT(file.size(), 1000U);
  const auto reader = packs::PackReader::open(packs::reading(file), file.size()).value();
  EXPECT_EQ(reader.trailer(), packs::PackReader::open(packs::reading(whole), whole.size())->trailer());
  EXPECT_EQ(reader.eviction()->key, "c/packs/7");
  EXPECT_EQ(reader.eviction()->body_bytes + reader.eviction()->rest_bytes, whole.size());
  const auto slices = reader.directory()->block(0).value();
  const packs::BlockHandle last = slices.rows.back().block;
  EXPECT_EQ(reader.event_block(slices.rows.back()).error().code, Errc::evicted);
  const auto fetched = packs::decompress_block(last, std::string_view(whole).substr(last.place, last.stored_size));
  EXPECT_EQ(packs::read_rows<packs::Event>(fetched->view())->back().offset, Offset{500'000});
}

TEST(EvictedPack, AnyFlippedBitOrLostEndIsNoticed) {
  std::string file = evicted_from(pack_bytes(7));
  ASSERT_TRUE(packs::check_pack(packs::reading(file), file.size(), 7));
  for (std::size_t bit = 0; bit < file.size() * 8; ++bit) {
    const auto flip = [&] { file[bit / 8] = static_cast<char>(file[bit / 8] ^ (1 << (bit % 8))); };
    flip();
    EXPECT_FALSE(packs::check_pack(packs::reading(file), file.size(), 7)) << bit;
    flip();
  }
  for (std::size_t size = 0; size < file.size(); ++size) {
    EXPECT_FALSE(packs::check_pack(packs::reading(file), size, 7)) << size;
  }
}

TEST(EvictedPack, TravelsInASnapshotThatLeavesOthersOut) {
  const TempFolder folder(Medium::memory);
  const auto open = [&folder](const std::string& name) {
    return LmdbLogStore::open({.folder = folder / name, .node_name = name, .segment_bytes = 1 << 20}).value();
  };
  const auto sender = open("n1");
  make_sendable(*sender);
  for (const std::uint64_t number : {2U, 3U, 4U}) { must_put(*sender->packs(), number); }
  const std::string evicted = evicted_from(pack_bytes(4));
  ASSERT_TRUE(sender->packs()->put(4, evicted));
  const raft::Snapshot snapshot = sender->begin_snapshot(std::array<std::uint64_t, 2>{2, 4}).value();
  EXPECT_NE(sender->read_snapshot(0, 0, 1)->snapshot.number, snapshot.number) << "followers get all packs";
  const SnapshotData data = sender->read_snapshot(snapshot.number, 0, snapshot.size).value();
  const auto receiver = open("n2");
  install_pieces(*receiver, {{.snapshot = data.snapshot, .offset = 0, .data = data.data}});
  EXPECT_EQ(contents_of(*receiver), (PackContents{{2, pack_bytes(2)}, {4, evicted}}));
}

TEST(EvictedPack, AnEndedSnapshotKeepsNoFile) {
  const TempFolder folder(Medium::memory);
  const auto store = LmdbLogStore::open({.folder = folder / "n1", .node_name = "n1", .segment_bytes = 1 << 20}).value();
  make_sendable(*store);
  const std::weak_ptr<const PackFile> file = must_put(*store->packs(), 2);
  const raft::Snapshot snapshot = store->begin_snapshot(std::array<std::uint64_t, 1>{2}).value();
  remove_pack(*store->packs(), 2);
  EXPECT_EQ(store->read_snapshot(snapshot.number, 0, 1)->snapshot, snapshot);
  store->end_snapshot();
  EXPECT_TRUE(file.expired());
  EXPECT_EQ(store->read_snapshot(snapshot.number, 1, 1)->snapshot, raft::Snapshot{});
}

/// Has one object, whatever its key is.
class OneObject final : public ObjectStore {
 public:
  std::expected<void, Error> put(const std::string& /*key*/, std::string_view given) override {
    bytes = of_rival.empty() ? given : of_rival;
    return {};
  }
  std::expected<std::string, Error> get(const std::string& /*key*/, std::uint64_t offset, std::uint64_t size) override {
    std::string read = bytes.substr(offset, size);
    if (wrong_reads > 0) {
      --wrong_reads;
      read.back() = static_cast<char>(~read.back());
    }
    return read;
  }
  std::expected<std::uint64_t, Error> size_of(const std::string& /*key*/) override { return bytes.size(); }
  std::expected<void, Error> remove(const std::string& /*key*/) override {
    bytes.clear();
    return {};
  }
  std::expected<void, Error> copy(const std::string& /*from*/, const std::string& /*to*/) override { return {}; }
  std::expected<ObjectPage, Error> list(const std::string& /*prefix*/, const std::string& /*after*/) override {
    return ObjectPage{};
  }

  std::string bytes;
  std::string of_rival;  ///< overwrites what is put
  int wrong_reads = 0;
};

TEST(SealedObject, IsOnlyReadUnchangedAndUnderItsOwnKey) {
  OneObject bucket;
  const std::string content(5000, 'c');
  const std::uint64_t size = put_sealed(bucket, "a", content).value();
  EXPECT_LT(size, 100U);
  EXPECT_EQ(get_sealed(bucket, {"a", size})->view(), content);
  EXPECT_THAT(get_sealed(bucket, {"b", size}).error().text, testing::HasSubstr("another object"));
  EXPECT_EQ(get_sealed(bucket, {"a", size - 1}).error().code, Errc::bad_object);
  for (char& byte : bucket.bytes) {
    ++byte;
    EXPECT_EQ(get_sealed(bucket, {"a", size}).error().code, Errc::bad_object);
    --byte;
  }
}

TEST(SealedObject, StaysIfAnotherLeaderHasOverwrittenIt) {
  OneObject bucket;
  const std::uint64_t size = put_sealed(bucket, "a", "entries, and their digest").value();
  bucket.of_rival = bucket.bytes;
  EXPECT_EQ(put_sealed(bucket, "a", "entries"), size);
  EXPECT_EQ(bucket.bytes, bucket.of_rival);
}

TEST(SealedObject, IsReadAgainAndRemovedIfItStaysWrong) {
  OneObject bucket;
  bucket.wrong_reads = kObjectReads - 1;
  const std::uint64_t size = put_sealed(bucket, "a", "content").value();
  bucket.wrong_reads = kObjectReads - 1;
  EXPECT_EQ(get_sealed(bucket, {"a", size})->view(), "content");
  bucket.wrong_reads = kObjectReads + 1;
  EXPECT_EQ(put_sealed(bucket, "a", "content").error().code, Errc::bad_object);
  EXPECT_EQ(bucket.bytes, "");
}

}  // namespace
}  // namespace weir::storage

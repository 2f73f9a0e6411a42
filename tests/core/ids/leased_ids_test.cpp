// Leases of ids drawn at random, against a model that keeps them in a plain list and recomputes everything. Members
// compare digests, and restored ones continue with what was saved, so both must be exactly those of the model.
#include "broker/core/state/tables/ids/leased_ids.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <vector>

#include "broker/core/state/tables/ids/known_ids.hpp"
#include "raft/random.hpp"
#include "tests/support/core/samples.hpp"
#include "values/checksum.hpp"
#include "values/little_endian.hpp"

namespace weir::broker::test {
namespace {

storage::IdHash hash_of_claim(const wire::IdClaim& claim) {
  return hash_of(claim.topic, {.source = claim.source, .id = claim.id});
}

class PlainLeases {
 public:
  explicit PlainLeases(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  [[nodiscard]] const IdLease* find(const wire::IdClaim& claim) const {
    const auto row = std::ranges::find_if(rows_, [&](const Row& one) { return is_same_id(one.claim, claim); });
    return row == rows_.end() ? nullptr : &row->lease;
  }
  bool make_room(const wire::IdClaim& claim, std::uint64_t now_ms) {
    const auto has_room = [&] { return bytes() + LeasedIds::bytes_of(claim) <= bytes_max_; };
    while (!has_room() && has_ended(now_ms)) { rows_.erase(rows_.begin()); }
    return has_room();
  }
  void put(const wire::IdClaim& claim, const IdLease& lease) {
    remove(claim);
    const auto end = [](const Row& row) { return row.lease.expires_ms; };
    rows_.insert(std::ranges::upper_bound(rows_, lease.expires_ms, {}, end), {claim, lease});
  }
  void remove(const wire::IdClaim& claim) {
    std::erase_if(rows_, [&](const Row& row) { return is_same_id(row.claim, claim); });
  }
  void forget(const std::string& topic) {
    std::erase_if(rows_, [&](const Row& row) { return row.claim.topic == topic; });
  }
  void drop_ended(std::uint64_t now_ms, std::size_t count_max) {
    for (; count_max > 0 && has_ended(now_ms); --count_max) { rows_.erase(rows_.begin()); }
  }

  [[nodiscard]] std::size_t size() const { return rows_.size(); }
  [[nodiscard]] std::size_t bytes() const {
    std::size_t bytes = 0;
    for (const Row& row : rows_) { bytes += LeasedIds::bytes_of(row.claim); }
    return bytes;
  }
  [[nodiscard]] std::uint64_t digest() const {
    std::uint64_t digest = 0;
    for (const auto& [claim, lease] : rows_) {
      std::string numbers;
      for (const std::uint64_t number : {lease.log_index.value, lease.claimed_ms, lease.expires_ms}) {
        little_endian::append(numbers, number);
      }
      for (const std::string* const text : {&claim.topic, &claim.source, &claim.id}) {
        little_endian::append(numbers, std::uint64_t{text->size()});
      }
      const std::array<std::string_view, 5> parts{numbers, claim.topic, claim.source, claim.id, lease.owner};
      digest ^= xxh3(parts);
    }
    return digest;
  }
  [[nodiscard]] std::string saved() const {
    std::string image;
    little_endian::append(image, static_cast<std::uint32_t>(rows_.size()));
    for (const auto& [claim, lease] : rows_) {
      for (const std::uint64_t number : {lease.log_index.value, lease.claimed_ms, lease.expires_ms}) {
        little_endian::append(image, number);
      }
      for (const std::string* const text : {&claim.topic, &claim.source, &claim.id, &lease.owner}) {
        little_endian::append(image, static_cast<std::uint16_t>(text->size()));
        image += *text;
      }
    }
    return image;
  }

 private:
  struct Row {
    wire::IdClaim claim;
    IdLease lease;
  };
  [[nodiscard]] static bool is_same_id(const wire::IdClaim& a, const wire::IdClaim& b) {
    return a.topic == b.topic && a.source == b.source && a.id == b.id;
  }
  [[nodiscard]] bool has_ended(std::uint64_t now_ms) const {
    return !rows_.empty() && rows_.front().lease.expires_ms < now_ms;
  }

  std::size_t bytes_max_;
  std::vector<Row> rows_;  ///< in the order in which they end, and then in that of put()
};

/// Does the same to both, and compares them.
class LeasesAndModel {
 public:
  explicit LeasesAndModel(std::uint64_t seed) : random_(seed) {}

  void step() {
    now_ms_ += random_.between(0, 5);
    const wire::IdClaim claim = any_claim();
    const std::uint32_t kind = random_.between(1, 100);
    if (kind <= 70) {
      claim_or_renew(claim);
    } else if (kind <= 80) {
      leases_.remove(hash_of_claim(claim), claim);
      model_.remove(claim);
    } else if (kind <= 85) {
      forgotten_ += leases_.size();
      leases_.forget(claim.topic);
      model_.forget(claim.topic);
      forgotten_ -= leases_.size();
    } else {
      const std::size_t count_max = random_.between(0, 4);
      leases_.drop_ended(now_ms_, count_max);
      model_.drop_ended(now_ms_, count_max);
      leases_.free_forgotten(random_.between(0, 4));
    }
    save_on();
    compare(claim);
  }

  [[nodiscard]] std::size_t forgotten() const { return forgotten_; }
  [[nodiscard]] std::size_t refused() const { return refused_; }
  [[nodiscard]] std::size_t savings() const { return savings_; }

 private:
  static constexpr std::size_t kBytesMax = 12'000;

  wire::IdClaim any_claim() {
    return {.topic = "t" + std::to_string(random_.between(0, 3)),
            .source = random_.between(0, 1) == 0 ? "" : "s",
            .id = std::to_string(random_.between(0, 15)),
            .owner = std::string(random_.between(0, 600), 'w')};
  }

  void claim_or_renew(wire::IdClaim claim) {
    IdLease lease{.owner = claim.owner, .log_index = raft::Index{++index_}, .claimed_ms = now_ms_, .expires_ms = 0};
    if (const IdLease* known = model_.find(claim)) {
      lease = *known;
      claim.owner = known->owner;
    } else {
      const bool has_room = model_.make_room(claim, now_ms_);
      ASSERT_EQ(leases_.make_room(claim, now_ms_), has_room);
      if (!has_room) {
        ++refused_;
        return;
      }
    }
    lease.expires_ms = now_ms_ + random_.between(0, 200);
    leases_.put(hash_of_claim(claim), claim, lease);
    model_.put(claim, lease);
  }

  /// Begins to save now and then, and goes on with a few rows a step.
  void save_on() {
    if (!image_ && random_.between(1, 20) == 1) {
      leases_.begin_saving();
      image_.emplace();
      expected_ = model_.saved();
    } else if (image_) {
      std::size_t looks = random_.between(1, 4);
      if (!leases_.go_on_saving(looks, *image_)) { return; }
      ASSERT_EQ(image_->content(), expected_);
      image_.reset();
      ++savings_;
    }
  }

  void compare(const wire::IdClaim& claim) const {
    ASSERT_EQ(leases_.size(), model_.size());
    ASSERT_EQ(leases_.empty(), model_.size() == 0);
    ASSERT_EQ(leases_.bytes(), model_.bytes());
    ASSERT_EQ(leases_.digest(), model_.digest());
    ASSERT_LE(leases_.bytes() + leases_.forgotten_bytes(), kBytesMax);
    const IdLease* found = leases_.find(hash_of_claim(claim), claim.topic, {.source = claim.source, .id = claim.id});
    const IdLease* expected = model_.find(claim);
    ASSERT_EQ(found == nullptr, expected == nullptr);
    if (found != nullptr) { ASSERT_EQ(*found, *expected); }
    ImageWriter image;
    leases_.save(image);
    ASSERT_EQ(image.content(), model_.saved());
  }

  raft::Random random_;
  LeasedIds leases_{kBytesMax};
  PlainLeases model_{kBytesMax};
  std::uint64_t now_ms_ = 1'000;
  std::uint64_t index_ = 0;
  std::optional<ImageWriter> image_;  ///< of a saving in steps
  std::string expected_;              ///< what it must write
  std::size_t forgotten_ = 0;
  std::size_t refused_ = 0;
  std::size_t savings_ = 0;
};

TEST(LeasedIds, AgreeWithAPlainList) {
  const std::uint64_t seed = seed_or(20);
  SCOPED_TRACE("WEIR_SEED=" + std::to_string(seed));
  LeasesAndModel both(seed);
  for (int step = 0; step < 20'000; ++step) {
    both.step();
    if (testing::Test::HasFatalFailure()) { FAIL() << "in step " << step; }
  }
  EXPECT_GT(both.forgotten(), 1'000U);
  EXPECT_GT(both.refused(), 100U);
  EXPECT_GT(both.savings(), 100U);
}

TEST(LeasedIds, AreForgottenAtOnceWithTheirTopicAndFreedInSlices) {
  LeasedIds leases;
  const auto put = [&leases](const std::string& topic, const std::string& id) {
    const wire::IdClaim claim{.topic = topic, .source = {}, .id = id};
    leases.put(hash_of_claim(claim), claim, {.owner = {}, .log_index = raft::Index{1}, .expires_ms = 100});
  };
  put("u", "a");
  const std::size_t bytes = leases.bytes();
  const std::uint64_t digest = leases.digest();
  for (char id = 'a'; id <= 'j'; ++id) { put("t", {id}); }
  leases.forget("t");
  EXPECT_EQ(leases.size(), 1U);
  EXPECT_EQ(leases.bytes(), bytes);
  EXPECT_EQ(leases.digest(), digest);
  EXPECT_EQ(leases.forgotten_bytes(), 10 * bytes) << "none is freed yet";
  put("t", "a");
  EXPECT_EQ(leases.size(), 2U) << "the topic is back";
  leases.free_forgotten(4);
  EXPECT_EQ(leases.forgotten_bytes(), 6 * bytes);
  leases.free_forgotten(100);
  EXPECT_EQ(leases.forgotten_bytes(), 0U);
  EXPECT_EQ(leases.size(), 2U);
}

}  // namespace
}  // namespace weir::broker::test

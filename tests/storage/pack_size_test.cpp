// How large packs are, compared with plain zstd of the same bodies. storage/README.md#size has the figures.
#include <gtest/gtest.h>
#include <zstd.h>

#include <deque>
#include <random>

#include "tests/storage/memory_pack.hpp"
#include "tests/storage/sample.hpp"

namespace weir::storage::packs {
namespace {

/// What storage/README.md promises for a remembered UUID, in the event and among the ids together.
constexpr std::size_t kBytesPerId = 70;

/// Generated JSON bodies of three usual kinds.
class Bodies {
 public:
  std::uint64_t below(std::uint64_t limit) { return random_() % limit; }
  std::string uuid() { return hex(8) + "-" + hex(4) + "-4" + hex(3) + "-a" + hex(3) + "-" + hex(12); }

  std::string log_line(std::uint64_t time_ms) {
    return R"({"ts":)" + std::to_string(time_ms) + R"(,"level":")" + (below(20) == 0 ? "warn" : "info") +
           R"(","host":"web-)" + number(8) + R"(","method":")" + one_of({"GET", "GET", "POST", "PUT"}) +
           R"(","path":"/api/)" + one_of({"users", "orders", "items", "search"}) + "/" + number(5'000) +
           R"(","status":)" + one_of({"200", "200", "200", "404"}) + R"(,"duration_ms":)" + number(300) + "}";
  }
  std::string database_change(std::uint64_t time_ms) {
    const std::string row = R"({"id":)" + number(1'000'000) + R"(,"customer_id":)" + number(50'000) +
                            R"(,"total_cents":)" + number(90'000) + R"(,"currency":"EUR","status":")";
    return R"({"op":"u","before":)" + row + R"(new"},"after":)" + row + one_of({"paid", "shipped", "cancelled"}) +
           R"("},"source":{"db":"shop","schema":"public","table":"orders","lsn":)" +
           std::to_string(lsn_ += below(900)) + R"(},"ts_ms":)" + std::to_string(time_ms) + "}";
  }
  std::string webhook(std::uint64_t time_ms) {
    const std::string customer = hex(14);
    return R"({"id":"evt_)" + hex(24) + R"(","type":"invoice.)" + one_of({"paid", "created", "failed"}) +
           R"(","created":)" + std::to_string(time_ms / 1'000) + R"(,"livemode":true,"data":{"object":{"id":"in_)" +
           hex(24) + R"(","customer":"cus_)" + customer + R"(","amount_due":)" + number(90'000) +
           R"(,"currency":"usd","email":"user)" + number(90'000) +
           R"(@example.com","url":"https://example.com/invoices/)" + customer + R"(","metadata":{}}}})";
  }

 private:
  std::string number(std::uint64_t limit) { return std::to_string(below(limit)); }
  std::string one_of(std::initializer_list<const char*> words) { return words.begin()[below(words.size())]; }
  std::string hex(std::size_t size) {
    std::string digits(size, '0');
    for (char& digit : digits) { digit = "0123456789abcdef"[below(16)]; }
    return digits;
  }

  std::mt19937_64 random_{1};
  std::uint64_t lsn_ = 1'000'000'000;
};

std::size_t size_with_zstd(std::string_view lines) {
  std::string out(ZSTD_compressBound(kEventBlockBytes), '\0');
  std::size_t size = 0;
  for (std::size_t at = 0; at < lines.size(); at += kEventBlockBytes) {
    const std::string_view block = lines.substr(at, kEventBlockBytes);
    size += ZSTD_compress(out.data(), out.size(), block.data(), block.size(), 3);
  }
  return size;
}

/// One topic of a busy log: its events come one at a time, with others between them.
void expect_small(std::string (Bodies::*make)(std::uint64_t)) {
  constexpr std::size_t kCount = 10'000;
  Bodies bodies;
  std::deque<std::string> texts;
  std::string lines;
  std::vector<Event> events;
  Event event{.topic = "shop/events", .time_ms = 1'700'000'000'000, .content_type = "application/json"};
  for (std::size_t number = 0; number < kCount; ++number) {
    event.offset = Offset{number};
    event.position = event.position + 1 + bodies.below(8);
    event.time_ms += bodies.below(20);
    event.body = texts.emplace_back((bodies.*make)(event.time_ms));
    lines.append(event.body).append("\n");
    events.push_back(event);
  }
  const std::size_t plain = size_with_zstd(lines);
  const std::size_t packed = pack_of(events, {}).size();
  EXPECT_LE(packed, plain * 12 / 10);
  EXPECT_LE(pack_of(events, {}, kLightZstdLevel).size(), packed * 5 / 4);

  std::vector<Id> ids;
  for (Event& each : events) {
    each.id = texts.emplace_back(bodies.uuid());
    ids.push_back({.topic = each.topic,
                   .id = each.id,
                   .log_index = raft::Index{each.position.value},
                   .offset = each.offset,
                   .position = each.position,
                   .time_ms = each.time_ms,
                   .request_number = each.position.value * 3,
                   .content_digest = texts.emplace_back(data_for(each.position.value, 1, 16))});
  }
  std::vector<EventSpan> spans;
  spans.reserve(kCount);
  for (std::size_t number = 0; number < kCount; ++number) { spans.push_back(span_of(events[number], &ids[number])); }
  const std::size_t for_ids_once = span_pack_of(spans, {}).size() - packed;
  EXPECT_LE(for_ids_once, kCount * kBytesPerId * 2 / 3);
  std::ranges::sort(ids, {}, &Id::id);
  const std::size_t for_ids = pack_of(events, ids).size() - packed;
  EXPECT_LE(for_ids, kCount * kBytesPerId);
  std::cout << lines.size() << " bytes, with zstd " << plain << ", as a pack " << packed << ", and " << for_ids / kCount
            << " for each id, or in version 2 " << for_ids_once / kCount << "\n";
}

TEST(PackSize, OfLogLinesIsCloseToThatOfZstd) {
  expect_small(&Bodies::log_line);
}

TEST(PackSize, OfDatabaseChangesIsCloseToThatOfZstd) {
  expect_small(&Bodies::database_change);
}

TEST(PackSize, OfWebhooksIsCloseToThatOfZstd) {
  expect_small(&Bodies::webhook);
}

}  // namespace
}  // namespace weir::storage::packs

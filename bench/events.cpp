#include "bench/events.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <functional>
#include <iterator>
#include <random>

#include "clients/cpp/text.hpp"
#include "wire/entry_limits.hpp"

namespace weir::bench {

namespace {

constexpr std::string_view kBeforeStamp = R"({"sent":")";
constexpr std::string_view kBeforeOrder = R"(","order":")";
constexpr std::size_t kOrderDigits = 8;
/// Formatting each payload would cost more than the broker spends on it, so they are prepared, up to this many or this
/// size. The stamp and the order's number still differ from event to event.
constexpr std::size_t kVariantsMax = 4093;
constexpr std::size_t kVariantBytesMax = std::size_t{8} << 20U;
/// Follows the stamp of a text, as far as it fits, so that it can be told from other events.
constexpr std::string_view kTextMark = "ozlsfwut";
/// Texts are cut from a log of this size: several blocks of a pack, so that none has a piece twice. It is a prime, so
/// each pass cuts at other places.
constexpr std::size_t kLogBytes = 1'048'573;

/// SplitMix64's finalizer: different numbers give different results.
std::uint64_t scrambled(std::uint64_t value) {
  value = (value ^ (value >> 30U)) * 0xbf58476d1ce4e5b9U;
  value = (value ^ (value >> 27U)) * 0x94d049bb133111ebU;
  return value ^ (value >> 31U);
}

void append_hex(std::string& out, std::uint64_t value, std::size_t digits) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  out.resize(out.size() + digits);
  for (auto digit = out.rbegin(); digits > 0; ++digit, --digits, value >>= 4U) { *digit = kDigits[value & 0xfU]; }
}

/// An access log of at least `size` bytes. It needs no escapes in JSON, and zstd packs it to about a fifth.
std::string access_log(std::size_t size, std::uint64_t seed) {
  constexpr std::array kCalls = {"GET /api/orders", "GET /api/products", "POST /api/carts", "PUT /api/customers"};
  constexpr std::array kResults = {"200 cache=hit", "200 cache=miss", "304 cache=hit", "404 cache=none"};
  std::mt19937 dice(seed);
  std::string log;
  while (log.size() < size) {
    fmt::format_to(std::back_inserter(log), "level=info {}/{} user={} status={} took={}ms; ",
                   kCalls.at(dice() % kCalls.size()), dice() % 100'000, dice() % 1'000'000,
                   kResults.at(dice() % kResults.size()), dice() % 300);
  }
  return log;
}

/// What follows the number of an order, with `size` bytes if that is enough.
std::string rest_of_order(std::size_t size, std::mt19937& dice) {
  constexpr std::array kStates = {"new", "paid", "packed", "shipped", "returned"};
  constexpr std::array kWords = {"please ", "leave ", "at ", "the ", "door ", "gift ", "call ", "before ", "noon "};
  constexpr std::size_t kItemAndNoteBytes = 40;
  std::string json =
      fmt::format(R"(","customer":{},"state":"{}","total":{}.{:02},"express":{},"items":[)", dice() % 1'000'000,
                  kStates.at(dice() % kStates.size()), dice() % 500, dice() % 100, dice() % 4 == 0);
  while (json.size() + kItemAndNoteBytes < size) {
    fmt::format_to(std::back_inserter(json), R"({}{{"sku":"{:05X}","n":{}}})", json.ends_with('[') ? "" : ",",
                   dice() % 0x10'0000, 1 + (dice() % 9));
  }
  json += R"(],"note":")";
  const std::size_t end = std::max(json.size(), size - 2);
  while (json.size() < end) { json += kWords.at(dice() % kWords.size()); }
  json.resize(end);
  return json + "\"}";
}

/// Their sizes are spread evenly over a fifth more or less than `payload_size`.
std::vector<std::string> order_variants(std::size_t payload_size, std::uint64_t seed) {
  constexpr std::size_t kHeadBytes = kBeforeStamp.size() + kStampSize + kBeforeOrder.size() + kOrderDigits;
  std::mt19937 dice(seed);
  const std::size_t spread = payload_size / 5;
  std::vector<std::string> variants(std::min(kVariantsMax, kVariantBytesMax / payload_size));
  for (std::string& variant : variants) {
    variant = rest_of_order(payload_size - spread + (dice() % ((2 * spread) + 1)) - kHeadBytes, dice);
  }
  return variants;
}

}  // namespace

std::optional<std::uint64_t> stamp_of(std::string_view payload) {
  if (payload.starts_with(kBeforeStamp)) { payload.remove_prefix(kBeforeStamp.size()); }
  if (payload.size() < kStampSize) { return std::nullopt; }
  std::uint64_t ns = 0;
  const char* const end = payload.data() + kStampSize;
  const auto parsed = std::from_chars(payload.data(), end, ns, 16);
  if (parsed.ec != std::errc{} || parsed.ptr != end) { return std::nullopt; }
  return ns;
}

bool is_bench_payload(std::string_view payload) {
  if (payload.size() >= 2 && payload.starts_with('"')) { payload = payload.substr(1, payload.size() - 2); }
  if (!stamp_of(payload)) { return false; }
  if (payload.starts_with(kBeforeStamp)) {
    return payload.substr(kBeforeStamp.size() + kStampSize).starts_with(kBeforeOrder);
  }
  return kTextMark.starts_with(payload.substr(kStampSize, kTextMark.size()));
}

void append_members(std::string& out, const BenchEvent& event) {
  if (!event.id.empty()) { out.append(R"("id":")").append(event.id).append(R"(",)"); }
  if (!event.key.empty()) { out.append(R"("key":")").append(event.key).append(R"(",)"); }
  if (event.headers != nullptr) { out += event.headers->json; }
  if (event.form == BodyForm::text) {
    out.append(R"("content_type":"text/plain","data":)").append(client::json_quoted(event.body));
    return;
  }
  const std::string_view quote = event.is_json() ? "" : "\"";
  // Without a type, a string is stored as JSON, with its quotes, for which the largest payloads leave no room.
  if (event.body.size() + (2 * quote.size()) > wire::kEventBytesMax) { out.append(R"("content_type":"text/plain",)"); }
  out.append(R"("data":)").append(quote).append(event.body).append(quote);
}

EventMaker::EventMaker(std::string run, std::size_t payload_size, Ids ids, double repeats, Data data, UserData user)
    : run_(std::move(run)),
      ids_(ids),
      repeats_(repeats),
      data_(data),
      seed_(std::hash<std::string>{}(run_)),
      payload_size_(payload_size),
      user_(std::move(user)),
      stamps_(kRemembered) {
  if (!user_.lines.empty()) { return; }
  if (data == Data::json) {
    orders_ = order_variants(payload_size, seed_);
  } else {
    log_ = access_log(kLogBytes + payload_size, seed_);
  }
}

std::string EventMaker::head_at(std::uint64_t ns) const {
  const bool is_json = data_ == Data::json;
  std::string head;
  head.reserve(kBeforeStamp.size() + kStampSize + kBeforeOrder.size());
  if (is_json) { head += kBeforeStamp; }
  append_hex(head, ns, kStampSize);
  head += is_json ? kBeforeOrder : kTextMark.substr(0, payload_size_ - kStampSize);
  return head;
}

void EventMaker::fill(BenchEvent& event, std::uint64_t number, std::string_view head) const {
  event.id.clear();
  if (user_.keys > 0) { event.key.assign("key-").append(std::to_string(number % user_.keys)); }
  event.headers = user_.headers.pairs.empty() ? nullptr : &user_.headers;
  if (!log_.empty()) {
    const std::size_t size = payload_size_ - head.size();
    event.body.assign(head).append(log_, number * size % kLogBytes, size);
    if (ids_ == Ids::every_event) { event.id.append(run_).append("-").append(std::to_string(number)); }
    return;
  }
  const std::uint64_t random = scrambled(seed_ + number);
  if (user_.lines.empty()) {
    event.body.assign(head);
    append_hex(event.body, random, kOrderDigits);
    event.body += orders_[number % orders_.size()];
    event.form = BodyForm::json;
  } else {
    const PayloadLine& line = user_.lines[number % user_.lines.size()];
    event.body = line.body;
    event.form = line.form;
  }
  if (ids_ == Ids::none) { return; }
  if (user_.stamps_ids) {
    event.id = head.substr(0, kStampSize);
  } else {
    append_hex(event.id, random, 2 * sizeof(random));
  }
  append_hex(event.id, scrambled(random ^ seed_), 2 * sizeof(random));
}

std::span<const BenchEvent> EventMaker::make(std::size_t count, std::uint64_t ns) {
  batch_.resize(count);
  const std::string head = head_at(ns);
  for (BenchEvent& event : batch_) {
    // Computed from the count, not step by step, so that rounding errors do not add up.
    const auto due = static_cast<std::uint64_t>((repeats_ * static_cast<double>(made_ + repeated_ + 1)) + 1e-9);
    if (due <= repeated_ || made_ == 0) {
      stamps_[made_ % kRemembered] = ns;
      fill(event, made_++, head);
      continue;
    }
    const std::uint64_t back = 1 + ((repeated_ * 997) % std::min<std::uint64_t>(made_, kRemembered));
    const std::uint64_t number = made_ - back;
    fill(event, number, head_at(stamps_[number % kRemembered]));
    ++repeated_;
  }
  return batch_;
}

}  // namespace weir::bench

#include "broker/kafka/records/copied_id.hpp"

#include <algorithm>
#include <ranges>
#include <string_view>

#include "broker/kafka/records/batch_format.hpp"

namespace weir::broker::kafka {

bool CopyMark::compute(const Record& record) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  const RecordHeader* const id = last_header(record.headers, kIdHeader);
  if (id == nullptr) { return false; }
  const RecordHeader* const source = last_header(record.headers, kSourceHeader);
  std::uint64_t hash = wire::id_hash({}, source == nullptr ? std::string_view() : *source->value, *id->value).low;
  for (char& digit : digits_ | std::views::reverse) {
    digit = kDigits[hash % kDigits.size()];
    hash /= kDigits.size();
  }
  return true;
}

RecordHeader CopyMark::header() const {
  return {.name = kCopyHeader, .value = std::string_view(digits_.data(), digits_.size())};
}

[[gnu::flatten]] void CopyMark::add_to(Record& record) {
  if (compute(record)) { record.headers.push_back(header()); }
}

bool CopyMark::is_on(const Record& record) {
  CopyMark mark;
  return std::ranges::find(record.headers, kCopyHeader, &RecordHeader::name) != record.headers.end() &&
         mark.compute(record) && std::ranges::find(record.headers, mark.header()) != record.headers.end();
}

}  // namespace weir::broker::kafka

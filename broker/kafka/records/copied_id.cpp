#include "broker/kafka/records/copied_id.hpp"

#include <algorithm>
#include <string_view>

#include "broker/kafka/records/batch_format.hpp"
#include "values/hex.hpp"

namespace weir::broker::kafka {

bool CopyMark::compute(const Record& record) {
  const RecordHeader* const id = last_header(record.headers, kIdHeader);
  if (id == nullptr) { return false; }
  const RecordHeader* const source = last_header(record.headers, kSourceHeader);
  values::write_hex(digits_,
                    wire::id_hash({}, source == nullptr ? std::string_view() : *source->value, *id->value).low);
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

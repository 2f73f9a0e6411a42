// Writes columns as one FlatBuffer. Each column is created once, at its final size, and filled part by part.
#include <algorithm>
#include <array>
#include <cstring>
#include <functional>

#include "wire/dictionary.hpp"
#include "wire/entry_generated.h"
#include "wire/flat.hpp"
#include "wire/publish_columns.hpp"

namespace weir::wire {
namespace {

using flatbuffers::uoffset_t;
using flatbuffers::Vector;
using Parts = std::span<const PublishColumns* const>;
using RowCount = std::uint32_t (PublishColumns::*)() const;

/// The vtable, the table, the root, and the length and padding of 46 vectors.
constexpr std::size_t kFixedBytesMax = 864;
/// Length, terminator and padding of a string, and the offset to it.
constexpr std::size_t kStringBytesMax = 4 + 4 + 4;
/// One u32 each for body, digest, topic, id, source, key and content type, if all columns are needed.
constexpr std::size_t kEventBytesMaxInColumns = 7 * sizeof(std::uint32_t);

std::size_t bytes_of(const std::vector<std::string_view>& names) {
  std::size_t bytes = 0;
  for (const auto name : names) { bytes += name.size() + kStringBytesMax; }
  return bytes;
}

std::size_t bytes_of(const BodyColumn& body) {
  return body.unframed.size() + body.frames.blob.size() + (body.frame_first_event.size() * 3 * sizeof(std::uint32_t));
}

std::size_t bytes_of(const PublishColumns& part) {
  return part.request_end.size() * (2 * sizeof(std::uint32_t) + sizeof(std::uint64_t)) + part.request_id.blob.size() +
         part.event_count() * kEventBytesMaxInColumns + bytes_of(part.body) + part.digest.blob.size() +
         part.id.blob.size() + part.source.blob.size() + part.key.blob.size() + bytes_of(part.topic.names) +
         bytes_of(part.content_type.names) + kStringBytesMax + part.header_event.size() * 3 * sizeof(std::uint32_t) +
         bytes_of(part.header_name.names) + part.header_value.blob.size() +
         part.expectation_next.size() * (sizeof(std::uint32_t) + sizeof(std::uint64_t)) +
         bytes_of(part.expectation_topics) +
         part.commit_lease.size() * (sizeof(std::uint32_t) + 2 * sizeof(std::uint64_t)) + bytes_of(part.commit_groups) +
         (part.take_event.size() + part.copy_request.size() + part.principal.size()) *
             (sizeof(std::uint32_t) + sizeof(std::uint64_t)) +
         (part.differing_event.size() + part.placed_event.size() + part.following_request.size()) *
             sizeof(std::uint32_t) +
         part.producer_id.size() * (sizeof(std::uint32_t) + 2 * sizeof(std::uint64_t));
}

struct BlobOffsets {
  flatbuffers::Offset<Vector<std::uint32_t>> ends;
  flatbuffers::Offset<Vector<std::uint8_t>> blob;
};

struct NameOffsets {
  flatbuffers::Offset<Strings> names;
  flatbuffers::Offset<Vector<std::uint32_t>> numbers;
};

/// Numbers the names of all parts together. Requires each part's names in order of first use; the result keeps it.
class MergedNames {
 public:
  MergedNames(Parts parts, NameColumn PublishColumns::* column, RowCount rows) : column_(column) {
    if (parts.size() == 1 && !(parts[0]->*column).names.empty()) {
      alone_ = &(parts[0]->*column).names;
      return;
    }
    for (const auto* part : parts) {
      first_.push_back(numbers_.size());
      const auto& names = (part->*column).names;
      if (names.empty() && (part->*rows)() > 0) { numbers_.push_back(dictionary_.add({})); }
      for (const auto name : names) { numbers_.push_back(dictionary_.add(name)); }
    }
  }

  [[nodiscard]] const std::vector<std::string_view>& names() const {
    return alone_ != nullptr ? *alone_ : dictionary_.names();
  }

  /// Writes the part's rows with the new numbers.
  std::uint32_t* fill(std::uint32_t* out, const PublishColumns& part, std::size_t part_number,
                      std::uint32_t rows) const {
    if (rows == 0) { return out; }
    const auto& column = part.*column_;
    if (alone_ != nullptr) {
      return column.numbers.empty() ? std::fill_n(out, rows, 0) : std::ranges::copy(column.numbers, out).out;
    }
    const std::span numbers = std::span(numbers_).subspan(first_[part_number]);
    if (column.numbers.empty()) { return std::fill_n(out, rows, numbers[0]); }
    return std::ranges::transform(column.numbers, out, [&](auto number) { return numbers[number]; }).out;
  }

 private:
  NameColumn PublishColumns::* column_;
  const std::vector<std::string_view>* alone_ = nullptr;  ///< the names of the only part: their numbers stay
  Dictionary dictionary_;
  std::vector<std::uint32_t> numbers_;  ///< the new number of each name, part by part
  std::vector<std::size_t> first_;      ///< where in numbers_ a part begins
};

class Writer {
 public:
  explicit Writer(Parts parts) : parts_(parts), builder_(written_bytes_max(parts)) {}

  /// Here and below, `column` is a member of a part, or a function of it.
  template <class Column>
  BlobOffsets blob(Column column, RowCount rows) {
    const auto is_present = [=](const PublishColumns* part) { return std::invoke(column, *part).present(); };
    if (std::ranges::none_of(parts_, is_present)) { return {}; }
    std::size_t size = 0;
    for (const auto* part : parts_) { size += std::invoke(column, *part).blob.size(); }
    std::uint8_t* bytes = nullptr;
    const auto blob = unfilled_vector(builder_, size, bytes);
    for (const auto* part : parts_) {
      const auto view = std::invoke(column, *part).blob;
      if (!view.empty()) { std::memcpy(bytes, view.data(), view.size()); }
      bytes += view.size();
    }
    return {ends(column, rows), blob};
  }

  NameOffsets names(NameColumn PublishColumns::* column, RowCount rows) {
    const MergedNames merged(parts_, column, rows);
    // With a single name every number is 0. If that name is "", the column is left out.
    if (merged.names().size() == 1 && merged.names()[0].empty()) { return {}; }
    NameOffsets offsets;
    if (merged.names().size() > 1) { offsets.numbers = name_numbers(merged, rows); }
    offsets.names = strings(merged.names());
    return offsets;
  }

  /// Header names always come with their numbers: the five fields of a header are all present, or none is.
  NameOffsets header_names() {
    const RowCount rows = &PublishColumns::header_count;
    if (count(rows) == 0) { return {}; }
    const MergedNames merged(parts_, &PublishColumns::header_name, rows);
    const auto numbers = name_numbers(merged, rows);
    return {strings(merged.names()), numbers};
  }

  /// A column of ordinals (of requests or events). From one part to the next, they rise by the part's `steps`.
  template <class Column>
  flatbuffers::Offset<Vector<std::uint32_t>> ordinals(Column column, RowCount steps) {
    std::size_t rows = 0;
    for (const auto* part : parts_) { rows += std::invoke(column, *part).size(); }
    if (rows == 0) { return {}; }
    std::uint32_t* out = nullptr;
    const auto vector = unfilled_vector(builder_, rows, out);
    std::uint32_t base = 0;
    for (const auto* part : parts_) {
      for (const auto ordinal : std::invoke(column, *part)) { *out++ = base + ordinal; }
      base += (part->*steps)();
    }
    return vector;
  }

  /// Strings of expectations and commits, one per row, without numbering.
  flatbuffers::Offset<Strings> texts(std::vector<std::string_view> PublishColumns::* column) {
    std::vector<std::string_view> all;
    for (const auto* part : parts_) { all.insert(all.end(), (part->*column).begin(), (part->*column).end()); }
    return all.empty() ? flatbuffers::Offset<Strings>{} : strings(all);
  }

  flatbuffers::Offset<Vector<std::uint64_t>> longs(std::span<const std::uint64_t> PublishColumns::* column) {
    std::size_t rows = 0;
    for (const auto* part : parts_) { rows += (part->*column).size(); }
    if (rows == 0) { return {}; }
    std::uint64_t* out = nullptr;
    const auto vector = unfilled_vector(builder_, rows, out);
    for (const auto* part : parts_) { out = std::ranges::copy(part->*column, out).out; }
    return vector;
  }

  flatbuffers::FlatBufferBuilder& builder() { return builder_; }

 private:
  [[nodiscard]] std::size_t count(RowCount rows) const {
    std::size_t sum = 0;
    for (const auto* part : parts_) { sum += (part->*rows)(); }
    return sum;
  }

  template <class Column>
  flatbuffers::Offset<Vector<std::uint32_t>> ends(Column column, RowCount rows) {
    std::uint32_t* out = nullptr;
    const auto vector = unfilled_vector(builder_, count(rows), out);
    std::uint32_t base = 0;
    for (const auto* part : parts_) {
      const BlobColumn values = std::invoke(column, *part);
      if (values.present()) {
        for (const auto end : values.ends) { *out++ = base + end; }
        base += values.ends.back();
      } else {
        out = std::fill_n(out, (part->*rows)(), base);
      }
    }
    return vector;
  }

  flatbuffers::Offset<Vector<std::uint32_t>> name_numbers(const MergedNames& merged, RowCount rows) {
    std::uint32_t* out = nullptr;
    const auto vector = unfilled_vector(builder_, count(rows), out);
    for (std::size_t n = 0; n < parts_.size(); ++n) { out = merged.fill(out, *parts_[n], n, (parts_[n]->*rows)()); }
    return vector;
  }

  flatbuffers::Offset<Strings> strings(const std::vector<std::string_view>& names) {
    std::vector<flatbuffers::Offset<flatbuffers::String>> offsets;
    offsets.reserve(names.size());
    for (const auto name : names) { offsets.push_back(builder_.CreateString(name.data(), name.size())); }
    return builder_.CreateVector(offsets);
  }

  Parts parts_;
  flatbuffers::FlatBufferBuilder builder_;
};

}  // namespace

std::size_t written_bytes_max(std::span<const PublishColumns* const> parts) {
  std::size_t bytes = kFixedBytesMax;
  for (const auto* part : parts) { bytes += bytes_of(*part); }
  return bytes;
}

raft::Bytes write_publish(std::span<const PublishColumns* const> parts, std::uint64_t time_ms,
                          std::span<const std::uint64_t> request_numbers) {
  using Columns = PublishColumns;
  Writer writer(parts);
  const auto unframed = [](const Columns& part) { return BlobColumn{part.body.ends, part.body.unframed}; };
  const auto body = writer.blob(unframed, &Columns::event_count);
  const auto frame = writer.blob([](const Columns& part) { return part.body.frames; }, &Columns::frame_count);
  const auto frame_first_event =
      writer.ordinals([](const Columns& part) { return part.body.frame_first_event; }, &Columns::event_count);
  const auto frame_end_event =
      writer.ordinals([](const Columns& part) { return part.body.frame_end_event; }, &Columns::event_count);
  const auto digest = writer.blob(&Columns::digest, &Columns::event_count);
  const auto id = writer.blob(&Columns::id, &Columns::event_count);
  const auto source = writer.blob(&Columns::source, &Columns::event_count);
  const auto key = writer.blob(&Columns::key, &Columns::event_count);
  const auto topic = writer.names(&Columns::topic, &Columns::event_count);
  const auto content_type = writer.names(&Columns::content_type, &Columns::event_count);
  const auto header_value = writer.blob(&Columns::header_value, &Columns::header_count);
  const auto header_name = writer.header_names();
  const auto header_event = writer.ordinals(&Columns::header_event, &Columns::event_count);
  const auto request_id = writer.blob(&Columns::request_id, &Columns::request_count);
  const auto request_end = writer.ordinals(&Columns::request_end, &Columns::event_count);
  const auto expectation_next = writer.longs(&Columns::expectation_next);
  const auto expectation_topics = writer.texts(&Columns::expectation_topics);
  const auto expectation_request = writer.ordinals(&Columns::expectation_request, &Columns::request_count);
  const auto commit_position = writer.longs(&Columns::commit_position);
  const auto commit_lease = writer.longs(&Columns::commit_lease);
  const auto commit_groups = writer.texts(&Columns::commit_groups);
  const auto commit_request = writer.ordinals(&Columns::commit_request, &Columns::request_count);
  const auto take_position = writer.longs(&Columns::take_position);
  const auto take_event = writer.ordinals(&Columns::take_event, &Columns::event_count);
  const auto differing_event = writer.ordinals(&Columns::differing_event, &Columns::event_count);
  const auto placed_event = writer.ordinals(&Columns::placed_event, &Columns::event_count);
  const auto producer_sequence = writer.longs(&Columns::producer_sequence);
  const auto producer_id = writer.longs(&Columns::producer_id);
  const auto producer_request = writer.ordinals(&Columns::producer_request, &Columns::request_count);
  const auto following_request = writer.ordinals(&Columns::following_request, &Columns::request_count);
  const auto copy_terms = writer.longs(&Columns::copy_terms);
  const auto copy_request = writer.ordinals(&Columns::copy_request, &Columns::request_count);
  const auto principal = writer.longs(&Columns::principal);
  const auto principal_request = writer.ordinals(&Columns::principal_request, &Columns::request_count);
  auto& builder = writer.builder();
  const auto request_number =
      request_numbers.empty() ? 0 : builder.CreateVector(request_numbers.data(), request_numbers.size());
  builder.Finish(fbs::CreatePublishEntry(
      builder, time_ms, request_end, body.ends, body.blob, topic.names, topic.numbers, id.ends, id.blob, source.ends,
      source.blob, key.ends, key.blob, content_type.names, content_type.numbers, header_event, header_name.names,
      header_name.numbers, header_value.ends, header_value.blob, request_id.ends, request_id.blob, expectation_request,
      expectation_topics, expectation_next, commit_request, commit_groups, commit_lease, commit_position,
      request_number, take_event, take_position, differing_event, producer_request, producer_id, producer_sequence,
      placed_event, following_request, copy_request, copy_terms, principal_request, principal, frame_first_event,
      frame_end_event, frame.ends, frame.blob, digest.ends, digest.blob));
  return release(builder);
}

raft::Bytes as_copy(const PublishView& request, CopyTerms terms) {
  const std::array<std::uint32_t, 1> of_request{};
  const std::array<std::uint64_t, 1> bits{(terms.stores_duplicates ? PublishColumns::kStoresDuplicates : 0) |
                                          (terms.passes_quotas ? PublishColumns::kPassesQuotas : 0)};
  PublishColumns columns = request.columns();
  columns.copy_request = of_request;
  columns.copy_terms = bits;
  const PublishColumns* const only = &columns;
  return write_publish({&only, 1}, 0);
}

raft::Bytes with_principal(const PublishView& request, std::uint64_t principal) {
  const std::array<std::uint32_t, 1> of_request{};
  PublishColumns columns = request.columns();
  columns.principal_request = of_request;
  columns.principal = {&principal, 1};
  const PublishColumns* const only = &columns;
  return write_publish({&only, 1}, 0);
}

}  // namespace weir::wire

#include <array>
#include <list>
#include <numeric>

#include "wire/dictionary.hpp"
#include "wire/entry_limits.hpp"
#include "wire/flat.hpp"
#include "wire/publish_columns.hpp"
#include "wire/rules.hpp"

namespace weir::wire {
namespace {

/// What a header takes in an entry beside its value: its event, its name's number, and where its value ends.
constexpr std::size_t kHeaderRowBytes = 3 * sizeof(std::uint32_t);

/// A column that is being filled. If all its values are empty, it is never begun and is left out of the entry.
struct Blob {
  std::vector<std::uint32_t> ends;
  std::string blob;

  /// Adds the value of the event that follows `rows` others.
  void add(std::size_t rows, std::string_view value) {
    if (value.empty() && blob.empty()) { return; }
    ends.resize(rows, 0);  // earlier values were empty, or are there already
    blob += value;
    ends.push_back(static_cast<std::uint32_t>(blob.size()));
  }
  /// The column with all `rows`, even if every value is empty.
  [[nodiscard]] BlobColumn whole(std::size_t rows) {
    ends.resize(rows, 0);
    return {ends, blob};
  }
  [[nodiscard]] BlobColumn column() const { return {ends, blob}; }
};

struct Names {
  std::list<std::string> owned;  ///< a list, so that names viewed by the dictionary never move
  Dictionary dictionary;
  std::vector<std::uint32_t> numbers;
  std::size_t bytes = 0;

  void add(std::string_view name) {
    // Consecutive events usually share their topic and content type.
    if (!numbers.empty() && dictionary.names()[numbers.back()] == name) {
      numbers.push_back(numbers.back());
      return;
    }
    auto number = dictionary.find(name);
    if (number == Dictionary::kAbsent) {
      number = dictionary.add(owned.emplace_back(name));
      bytes += name.size();
    }
    numbers.push_back(number);
  }
  [[nodiscard]] NameColumn column() const {
    NameColumn column{dictionary.names(), {}};
    if (column.names.size() > 1) { column.numbers = numbers; }
    return column;
  }
};

}  // namespace

struct PublishBuilder::Columns {
  Blob body;
  Blob id;
  Blob source;
  Blob key;
  Names topic;
  Names content_type;
  std::vector<std::uint32_t> header_event;
  Names header_name;
  Blob header_value;
  std::vector<std::string> expectation_topics;
  std::vector<std::uint64_t> expectation_next;
  std::vector<std::uint32_t> expectation_request;  ///< all 0: there is one request
  std::vector<std::string> commit_groups;
  std::vector<std::uint64_t> commit_lease;
  std::vector<std::uint64_t> commit_position;
  std::vector<std::uint32_t> commit_request;  ///< all 0
  std::vector<std::uint32_t> take_event;
  std::vector<std::uint64_t> take_position;
  std::vector<std::uint32_t> differing_event;
  std::vector<std::uint32_t> placed_event;
  struct Producer {
    std::array<std::uint32_t, 1> request{};
    std::array<std::uint64_t, 1> id{};
    std::array<std::uint64_t, 1> sequence{};
    bool follows = false;
  };
  std::optional<Producer> producer;
  std::string request_id;
  std::array<std::uint32_t, 1> request_id_end{};
  std::vector<std::uint32_t> request_end;
  bool separates_events = false;
  std::size_t event_count = 0;  ///< all events that were added, even beyond the limit
  std::size_t bytes = 0;        ///< size of values and header rows; names are counted separately

  [[nodiscard]] std::size_t events_max() const { return producer ? kRecordBatchEventsMax : kBatchEventsMax; }
  [[nodiscard]] bool too_many() const {
    return event_count > events_max() || expectation_next.size() > kBatchEventsMax ||
           commit_lease.size() > kBatchEventsMax;
  }
  [[nodiscard]] bool too_large() const {
    return bytes + topic.bytes + content_type.bytes + header_name.bytes > kEntryBytesMax;
  }
  [[nodiscard]] PublishColumns view();
};

PublishColumns PublishBuilder::Columns::view() {
  request_end.resize(separates_events ? event_count : 1);
  std::ranges::iota(request_end, static_cast<std::uint32_t>(event_count + 1 - request_end.size()));
  request_id_end = {static_cast<std::uint32_t>(request_id.size())};
  PublishColumns columns;
  columns.request_end = request_end;
  if (!request_id.empty()) { columns.request_id = {request_id_end, request_id}; }
  columns.body = body.whole(event_count);
  columns.topic = topic.column();
  columns.id = id.column();
  columns.source = source.column();
  columns.key = key.column();
  columns.content_type = content_type.column();
  columns.header_event = header_event;
  columns.header_name = {header_name.dictionary.names(), header_name.numbers};
  columns.header_value = header_value.whole(header_event.size());
  columns.expectation_request = expectation_request;
  columns.expectation_topics.assign(expectation_topics.begin(), expectation_topics.end());
  columns.expectation_next = expectation_next;
  columns.commit_request = commit_request;
  columns.commit_groups.assign(commit_groups.begin(), commit_groups.end());
  columns.commit_lease = commit_lease;
  columns.commit_position = commit_position;
  columns.take_event = take_event;
  columns.take_position = take_position;
  columns.differing_event = differing_event;
  columns.placed_event = placed_event;
  if (producer) {
    columns.producer_request = producer->request;
    columns.producer_id = producer->id;
    columns.producer_sequence = producer->sequence;
    if (producer->follows) { columns.following_request = producer->request; }
  }
  return columns;
}

PublishBuilder::PublishBuilder() : columns_(std::make_unique<Columns>()) {}
PublishBuilder::~PublishBuilder() = default;
PublishBuilder::PublishBuilder(PublishBuilder&&) noexcept = default;
PublishBuilder& PublishBuilder::operator=(PublishBuilder&&) noexcept = default;

void PublishBuilder::add(const EventView& event) {
  auto& columns = *columns_;
  ++columns.event_count;
  columns.bytes += event.id.size() + event.source.size() + event.key.size() + event.body.size();
  for (const auto& header : event.headers) { columns.bytes += header.value.size() + kHeaderRowBytes; }
  if (!fits()) { return; }
  const std::size_t ordinal = columns.event_count - 1;
  columns.body.add(ordinal, event.body);
  columns.id.add(ordinal, event.id);
  columns.source.add(ordinal, event.source);
  columns.key.add(ordinal, event.key);
  columns.topic.add(event.topic);
  columns.content_type.add(event.content_type);
  if (event.may_differ) { columns.differing_event.push_back(static_cast<std::uint32_t>(ordinal)); }
  for (const auto& header : event.headers) {
    columns.header_value.add(columns.header_event.size(), header.value);
    columns.header_event.push_back(static_cast<std::uint32_t>(ordinal));
    columns.header_name.add(header.name);
  }
}

void PublishBuilder::take(Position position) {
  if (!fits()) { return; }
  columns_->take_event.push_back(static_cast<std::uint32_t>(columns_->event_count - 1));
  columns_->take_position.push_back(position.value);
}

void PublishBuilder::place() {
  if (fits()) { columns_->placed_event.push_back(static_cast<std::uint32_t>(columns_->event_count - 1)); }
}

void PublishBuilder::expect(std::string_view topic, Offset next) {
  auto& columns = *columns_;
  columns.bytes += topic.size();
  if (!fits()) { return; }
  columns.expectation_topics.emplace_back(topic);
  columns.expectation_next.push_back(next.value);
  columns.expectation_request.push_back(0);
}

void PublishBuilder::commit(const GroupPosition& commit) {
  auto& columns = *columns_;
  columns.bytes += commit.group.size();
  if (!fits()) { return; }
  columns.commit_groups.emplace_back(commit.group);
  columns.commit_lease.push_back(commit.lease);
  columns.commit_position.push_back(commit.position.value);
  columns.commit_request.push_back(0);
}

void PublishBuilder::set_request_id(std::string_view request_id) {
  columns_->request_id = request_id;
}

void PublishBuilder::set_producer(const ProducerBatch& batch) {
  columns_->producer = Columns::Producer{
      .id = {batch.id}, .sequence = {(batch.epoch * kSequenceLimit) + batch.sequence}, .follows = batch.follows};
}

void PublishBuilder::separate_events() {
  columns_->separates_events = true;
}

std::size_t PublishBuilder::event_count() const {
  return columns_->event_count;
}

bool PublishBuilder::fits() const {
  return !columns_->too_many() && !columns_->too_large();
}

std::expected<raft::Bytes, Error> PublishBuilder::finish() {
  const auto too_large = [](std::size_t max, std::string_view of_what) {
    return std::unexpected(
        Error{Errc::too_large, "a request has at most " + std::to_string(max) + " " + std::string(of_what)});
  };
  if (columns_->too_many()) { return too_large(columns_->events_max(), "events, expectations and commits"); }
  if (columns_->too_large()) { return too_large(kEntryBytesMax, "bytes, encoded"); }
  const PublishColumns columns = columns_->view();
  if (const char* rule = broken_rule(columns).text) { return malformed(std::string("request: ") + rule); }
  const PublishColumns* part = &columns;
  auto data = write_publish({&part, 1}, 0);
  if (data.size() > kEntryBytesMax) { return too_large(kEntryBytesMax, "bytes, encoded"); }
  return data;
}

std::expected<PublishView, Error> PublishBuilder::finish_view() {
  auto data = finish();
  if (!data) { return std::unexpected(std::move(data.error())); }
  return PublishView(aligned(*std::move(data)));
}

}  // namespace weir::wire

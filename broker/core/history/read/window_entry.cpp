#include "broker/core/history/read/window_entry.hpp"

#include <array>
#include <utility>

namespace weir::broker {

[[gnu::always_inline]] inline void WindowEntry::Texts::add(std::string_view text) {
  if (blob_.empty()) {
    blob_ = text;
  } else if (copy_.empty() && text.data() == blob_.data() + blob_.size()) {
    blob_ = {blob_.data(), blob_.size() + text.size()};
  } else if (!text.empty()) {
    if (copy_.empty()) { copy_ = blob_; }
    blob_ = copy_.append(text);
  }
  const auto end = static_cast<std::uint32_t>(blob_.size());
  ends_.push_back(end);
}

void WindowEntry::Texts::clear() {
  ends_.clear();
  blob_ = {};
  copy_.clear();
}

/// A block stores a text that repeats only once, so the address nearly always tells.
[[gnu::always_inline]] inline void WindowEntry::Names::add(std::string_view name) {
  const bool is_same =
      !numbers_.empty() && name.size() == last_.size() && (name.data() == last_.data() || name == last_);
  const std::uint32_t number = is_same ? numbers_.back() : dictionary_.add(name);
  numbers_.push_back(number);
  last_ = name;
}

void WindowEntry::Names::clear() {
  dictionary_ = {};
  numbers_.clear();
}

[[gnu::flatten]] void WindowEntry::add(const storage::packs::Event& event) {
  body_.add(event.body);
  id_.add(event.id);
  source_.add(event.source);
  key_.add(event.key);
  topic_.add(event.topic);
  content_type_.add(event.content_type);
  for (std::string_view rest = event.headers; !rest.empty();) {
    const auto header = storage::packs::take_header(rest);
    if (!header) {
      has_cut_header_ = true;
      break;
    }
    header_event_.push_back(count_);
    header_name_.add(header->first);
    header_value_.add(header->second);
  }
  ++count_;
}

std::expected<wire::PublishView, storage::Error> WindowEntry::finish() {
  const std::array request_end{std::exchange(count_, 0)};
  wire::PublishColumns columns;
  columns.request_end = request_end;
  columns.body = body_.column();
  columns.id = id_.column_if_used();
  columns.source = source_.column_if_used();
  columns.key = key_.column_if_used();
  columns.topic = topic_.column();
  columns.content_type = content_type_.column();
  columns.header_event = header_event_;
  columns.header_name = header_name_.column();
  columns.header_value = header_value_.column();
  const wire::PublishColumns* const only = &columns;
  auto entry = wire::PublishView::verify(wire::write_publish({&only, 1}, 0));
  for (Texts* const texts : {&body_, &id_, &source_, &key_, &header_value_}) { texts->clear(); }
  for (Names* const names : {&topic_, &content_type_, &header_name_}) { names->clear(); }
  header_event_.clear();
  const auto damaged = [](const std::string& why) {
    return std::unexpected(storage::Error{storage::Errc::damaged, "a packed event: " + why});
  };
  if (std::exchange(has_cut_header_, false)) { return damaged("its headers are cut off"); }
  if (!entry) { return damaged(entry.error().text); }
  return *std::move(entry);
}

}  // namespace weir::broker

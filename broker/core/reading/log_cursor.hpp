// The cursor of the log: the events after the last pack. It finds their entries in the index, and takes them from the
// cache.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "broker/core/reading/entry_loader.hpp"
#include "broker/core/reading/event_cursor.hpp"
#include "broker/core/reading/read_page.hpp"
#include "broker/core/state/query/topic_search.hpp"
#include "wire/publish_columns.hpp"

namespace weir::broker {

class LogCursor final : public EventCursor {
 public:
  LogCursor(const LocalState& state, EntryLoader& entries, ReadPage& page)
      : state_(state),
        entries_(entries),
        page_(page),
        later_(state, page.selector()),
        earlier_(state, page.selector()) {}

  [[nodiscard]] Stop fill(std::size_t& looks) override;
  void fetch(std::size_t looks, Fetched done) override;

 private:
  /// One topic of the entry that is being taken.
  struct Part {
    bool is_wanted = false;
    std::size_t count = 0;  ///< of its events, if it is wanted
    Offset nearest;         ///< of its first event in the page's direction
    Offset floor;           ///< the events below it are gone
  };

  [[nodiscard]] RowSearch::Found find_row(std::size_t& looks);
  [[nodiscard]] const EntryRow& row() const { return page_.is_forward() ? later_.row() : earlier_.row(); }
  /// Adds what matches in the entry of row(), as far as the page and `looks` allow. Requires room in the page.
  void take(const DecodedEntryPtr& entry, std::size_t& looks);
  template <Direction kDirection>
  void take_events(const EntryRow& stored, const std::shared_ptr<const wire::PublishView>& events, std::size_t& looks);
  /// Instead of take(), if the selector names one partition. It goes on with the next entries of that, while they are
  /// cached: the index lists them, and knows where its last event lies in each.
  template <Direction kDirection>
  void follow_topic(TopicId topic, DecodedEntryPtr entry, std::size_t& looks);
  template <Direction kDirection>
  void take_part(const EntryRow& stored, const DecodedEntryPtr& entry, const TopicPart& in_row, std::size_t& looks);
  /// Adds the event, unless it is gone. `counted` is the frame of the one that was added before.
  void add(const Part& part, ReadEvent event, wire::BodyFrame& counted);
  [[nodiscard]] Part wanted(const TopicPart& stored) const;
  [[nodiscard]] Part look_up(std::string_view topic) const;

  const LocalState& state_;
  EntryLoader& entries_;
  ReadPage& page_;
  RowSearch later_;
  ReverseRowSearch earlier_;
};

}  // namespace weir::broker

// Turns packed events into a PUBLISH entry, which is what readers take events from. It keeps its buffers from one entry
// to the next. One thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "storage/packs/rows.hpp"
#include "wire/dictionary.hpp"
#include "wire/publish_columns.hpp"

namespace weir::broker {

class WindowEntry {
 public:
  /// Its texts must stay in place until finish().
  void add(const storage::packs::Event& event);
  /// Returns the entry, and begins an empty one. Requires an event. Error: damaged.
  [[nodiscard]] std::expected<wire::PublishView, storage::Error> finish();

 private:
  /// The texts of one slice follow each other in their block. They are copied only once one does not.
  class Texts {
   public:
    void add(std::string_view text);
    [[nodiscard]] wire::BlobColumn column() const { return {.ends = ends_, .blob = blob_}; }
    /// No column, if all texts are empty.
    [[nodiscard]] wire::BlobColumn column_if_used() const { return blob_.empty() ? wire::BlobColumn{} : column(); }
    void clear();

   private:
    std::vector<std::uint32_t> ends_;
    std::string_view blob_;  ///< in a block, or all of copy_
    std::string copy_;
  };
  class Names {
   public:
    void add(std::string_view name);
    [[nodiscard]] wire::NameColumn column() const { return {.names = dictionary_.names(), .numbers = numbers_}; }
    void clear();

   private:
    wire::Dictionary dictionary_;
    std::vector<std::uint32_t> numbers_;
    std::string_view last_;
  };

  std::uint32_t count_ = 0;
  bool has_cut_header_ = false;
  Texts body_;
  Texts id_;
  Texts source_;
  Texts key_;
  Names topic_;
  Names content_type_;
  std::vector<std::uint32_t> header_event_;
  Names header_name_;
  Texts header_value_;
};

}  // namespace weir::broker

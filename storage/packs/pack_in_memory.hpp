// A pack that is read like a file, but is on no disk. Any thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "storage/packs/pack_store.hpp"

namespace weir::storage {

[[nodiscard]] inline PackFilePtr pack_in_memory(std::uint64_t number, std::string bytes) {
  class File final : public PackFile {
   public:
    File(std::uint64_t number, std::string bytes) : number_(number), bytes_(std::move(bytes)) {}

    [[nodiscard]] std::uint64_t number() const override { return number_; }
    [[nodiscard]] std::uint64_t size() const override { return bytes_.size(); }
    [[nodiscard]] std::expected<void, Error> read_at(std::uint64_t offset, std::span<char> out) const override {
      return packs::reading(bytes_)(offset, out);
    }

   private:
    std::uint64_t number_;
    std::string bytes_;
  };
  return std::make_shared<const File>(number, std::move(bytes));
}

}  // namespace weir::storage

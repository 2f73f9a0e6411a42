#include "broker/core/state/tables/topics/forgotten_parents.hpp"

#include <algorithm>

#include "broker/core/state/saving/schema_row.hpp"
#include "values/checksum.hpp"

namespace weir::broker {
namespace {

/// The key of the row for all parents that have none.
constexpr std::uint64_t kUnknownParents = 0;

[[nodiscard]] std::uint64_t hash_of_parent(std::string_view parent) {
  return std::max(xxh3(parent), kUnknownParents + 1);
}

}  // namespace

void ForgottenLoss::compared(ImageWriter& image, std::uint64_t hash) const {
  for (const std::uint64_t each : {hash, to.value, at.value}) { image.number(each); }
}

void ForgottenLoss::save(ImageWriter& image, std::uint64_t hash) const {
  RowWriter writer;
  writer.finish(schema::CreateForgottenParent(writer.builder(), hash, to.value, at.value), image);
}

std::uint64_t ForgottenLoss::restore(ImageReader& image) {
  RowReader reader;
  const auto* const row = reader.read<schema::ForgottenParent>(image);
  if (row == nullptr) { return 0; }
  *this = {.to = Position{row->to()}, .at = raft::Index{row->at()}};
  return row->hash();
}

void ParentsByPosition::add(std::uint64_t hash, const ForgottenLoss& loss) {
  if (hash != kUnknownParents) { hashes.emplace(loss.to, hash); }
}

ForgottenLoss ForgottenParents::loss_of(const Pattern& pattern) const {
  const std::size_t slash = pattern.prefix().rfind('/');
  if (slash == std::string_view::npos) { return {.to = Position{kNumberLimit}, .at = raft::Index{kNumberLimit}}; }
  return loss_of(hash_of_parent(pattern.prefix().substr(0, slash + 1)));
}

ForgottenLoss ForgottenParents::loss_of(std::uint64_t hash) const {
  const ForgottenLoss* const own = find(hash);
  const ForgottenLoss* const row = own != nullptr ? own : find(kUnknownParents);
  return row != nullptr ? *row : ForgottenLoss{};
}

void ForgottenParents::add(std::string_view topic, ForgottenLoss loss) {
  if (loss.to == Position{}) { return; }
  for (std::size_t slash = topic.find('/'); slash != std::string_view::npos; slash = topic.find('/', slash + 1)) {
    raise(hash_of_parent(topic.substr(0, slash + 1)), loss);
  }
  while (index().hashes.size() > kForgottenParentsMax) {
    const std::uint64_t oldest = index().hashes.begin()->second;
    add_unknown(loss_of(oldest));
    erase(oldest);
  }
}

void ForgottenParents::add_unknown(ForgottenLoss loss) {
  if (loss.to != Position{}) { raise(kUnknownParents, loss); }
}

/// A new row begins at the bounds of the unknown parents, as its parent may be one of them.
void ForgottenParents::raise(std::uint64_t hash, ForgottenLoss loss) {
  const ForgottenLoss before = loss_of(hash);
  put(hash, {.to = std::max(before.to, loss.to), .at = std::max(before.at, loss.at)});
}

}  // namespace weir::broker

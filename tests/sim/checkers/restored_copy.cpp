#include "tests/sim/checkers/restored_copy.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/history/objects/pack_objects.hpp"
#include "storage/bucket/sealed_object.hpp"
#include "tests/sim/pack_events.hpp"

namespace weir::sim {

RestoredCopy::RestoredCopy(std::shared_ptr<Objects> objects, broker::ObjectKeys keys)
    : bucket_(std::move(objects)), keys_(std::move(keys)), store_(SimLogStore::open(image_, "restored").value()) {}

RestoredCopy::Done RestoredCopy::restore(const broker::ListedState& state, raft::Index until) {
  auto manifest = broker::read_manifest(bucket_, state.manifest);
  if (!manifest) { return std::unexpected(manifest.error().text); }
  manifest_ = *std::move(manifest);
  Done done = read_parts(state.key.state);
  if (done) { done = add_evicted_packs(); }
  return done ? append_tails(until) : done;
}

RestoredCopy::Done RestoredCopy::read_parts(const broker::StateKey& key) {
  wire::BackupReader reader;
  for (std::size_t number = 0; number < manifest_.part_bytes.size(); ++number) {
    const auto bytes =
        storage::get_sealed(bucket_, {.key = keys_.of(key, number), .bytes = manifest_.part_bytes[number]});
    if (!bytes) { return std::unexpected(bytes.error().text); }
    reader.feed(bytes->view());
    while (!reader.ended()) {
      const auto part = reader.next();
      if (!part) { return std::unexpected(part.error().text); }
      if (!*part) { break; }
      if (Done done = put(**part); !done) { return done; }
    }
  }
  if (const auto whole = reader.finish(); !whole) { return std::unexpected(whole.error().text); }
  digest_ = reader.head()->digest;
  return {};
}

RestoredCopy::Done RestoredCopy::put(const wire::BackupPart& part) {
  if (const auto* const snapshot = std::get_if<raft::Snapshot>(&part)) { snapshot_ = *snapshot; }
  if (const auto* const entries = std::get_if<wire::BackupEntries>(&part)) {
    return write({.hard_state = {}, .truncate_from = {}, .entries = *entries}, entries->back().term);
  }
  const auto* const piece = std::get_if<wire::BackupPiece>(&part);
  if (piece == nullptr) { return {}; }
  const auto answer =
      store_->receive({.snapshot = snapshot_, .offset = snapshot_bytes_, .data = raft::Bytes::copy_of(piece->bytes)});
  snapshot_bytes_ += piece->bytes.size();
  if (answer == storage::PieceAnswer::more) { return {}; }
  if (answer != storage::PieceAnswer::whole) { return std::unexpected("its snapshot is refused"); }
  return write({.hard_state = {}, .truncate_from = {}, .entries = {}, .install = snapshot_}, snapshot_.term);
}

RestoredCopy::Done RestoredCopy::write(storage::LogWrite write, raft::Term term) {
  write.hard_state = raft::HardState{.current_term = term, .voted_for = raft::kNobody};
  const auto written = store_->append({&write, 1});
  return written ? Done{} : std::unexpected(written.error().text);
}

RestoredCopy::Done RestoredCopy::add_evicted_packs() {
  for (const broker::StateManifest::Pack& pack : manifest_.packs) {
    if (!pack.is_left_out) { continue; }
    const auto file = broker::fetch_evicted_file(bucket_, pack.stored->copy);
    const auto put = file ? store_->packs()->put(pack.row.number, *file) : std::unexpected(file.error());
    if (!put) { return std::unexpected(put.error().text); }
  }
  return {};
}

RestoredCopy::Done RestoredCopy::append_tails(raft::Index until) {
  const broker::TailChain chain = broker::list_tails(bucket_, keys_, image_.last_index()).value();
  for (const storage::ObjectInfo& object : chain.objects) {
    auto tail = broker::read_tail(bucket_, object);
    if (!tail) { return std::unexpected(tail.error().text); }
    const bool is_cut = tail->entries.back().index > until;
    std::erase_if(tail->entries, [this, until](const raft::Entry& entry) {
      return entry.index <= image_.last_index() || entry.index > until;
    });
    if (tail->entries.empty()) { break; }
    digest_ = is_cut ? std::nullopt : tail->digest;
    Done done = write({.hard_state = {}, .truncate_from = {}, .entries = tail->entries}, tail->entries.back().term);
    if (!done) { return done; }
  }
  return {};
}

std::expected<broker::LogContents, std::string> RestoredCopy::replay() {
  auto contents = broker::contents_of_log(*store_, image_.last_index());
  if (!contents) { return std::unexpected(contents.error().text); }
  return *std::move(contents);
}

/// The object of a pack that a merge has replaced may be gone. A node then takes the copy of the merged pack.
std::vector<std::string> RestoredCopy::readable_packs(const Model& model) {
  std::vector<std::string> packs;
  const auto add_object = [&](const std::string& key) {
    if (bucket_.objects().contains(key)) { packs.push_back(bucket_.objects().at(key)); }
  };
  for (const auto& [number, file] : image_.packs().files) {
    const auto evicted = broker::eviction_of(file).value();
    evicted ? add_object(evicted->key) : packs.push_back(file->bytes());
  }
  const raft::Index last = image_.last_index();
  for (const Model::Copy& copy : model.copies()) {
    const bool is_in_table = copy.stored_at <= last && copy.left_table_at.value_or(last.next()) > last;
    if (is_in_table && !image_.packs().files.contains(copy.copy.pack)) { add_object(copy.copy.key); }
  }
  return packs;
}

RestoredCopy::Done RestoredCopy::check_events(const Model& model) {
  std::vector<bool> is_packed(model.events().size() + 1);
  for (const std::string& pack : readable_packs(model)) {
    const auto reader = storage::packs::PackReader::open(storage::packs::reading(pack), pack.size()).value();
    for_each_event(reader, [&](const storage::packs::Event& event) {
      const ModelEvent& stored = model.events().at(event.position.value - 1);
      is_packed[stored.position] = event.topic == stored.topic && event.id == stored.id && event.body == stored.body;
    });
  }
  for (const ModelEvent& event : model.events()) {
    if (event.is_retained(image_.last_index()) && event.log_index < image_.first_index() &&
        !is_packed[event.position]) {
      return std::unexpected("it lacks position " + std::to_string(event.position));
    }
  }
  return {};
}

}  // namespace weir::sim

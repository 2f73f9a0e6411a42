#include "clients/cli/mirror/mirror_checkpoint.hpp"

#include <boost/json/serialize.hpp>
#include <utility>

#include "clients/cpp/event.hpp"
#include "clients/cpp/json_fields.hpp"

namespace weir::cli {
namespace {

boost::json::array array_of_texts(const std::vector<std::string>& texts) {
  boost::json::array array;
  for (const std::string& text : texts) { array.emplace_back(text); }
  return array;
}

boost::json::object encode_copy_notes(const CopyNotes& notes) {
  boost::json::array epochs;
  for (const CopyNotes::Epoch& epoch : notes.epochs) {
    epochs.emplace_back(boost::json::object{{"name", epoch.name}, {"first", epoch.first}});
  }
  boost::json::array deferred;
  for (const CopyNotes::Deferred& each : notes.deferred) {
    deferred.emplace_back(boost::json::object{{"topic", each.topic}, {"origins", array_of_texts(each.origins)}});
  }
  boost::json::object object;
  object["unmarked_to"] = notes.unmarked_to;
  object["epochs"] = std::move(epochs);
  if (!deferred.empty()) { object["deferred"] = std::move(deferred); }
  if (!notes.with_ttl.empty()) { object["with_ttl"] = array_of_texts(notes.with_ttl); }
  return object;
}

/// Without notes, none of the copies up to `cursor` has an origin.
CopyNotes decode_copy_notes(const boost::json::object& notes, std::string_view cursor) {
  const auto epoch = [](const boost::json::object& each) {
    return CopyNotes::Epoch{.name = client::text_or(each, "name"),
                            .first = client::json_u64(each, "first").value_or(0)};
  };
  const auto deferred = [](const boost::json::object& each) {
    return CopyNotes::Deferred{.topic = client::text_or(each, "topic"), .origins = client::texts_from(each, "origins")};
  };
  return {.unmarked_to = client::json_u64(notes, "unmarked_to").value_or(client::cursor_position(cursor).value_or(0)),
          .epochs = client::list_from(notes, "epochs", epoch),
          .deferred = client::list_from(notes, "deferred", deferred),
          .with_ttl = client::texts_from(notes, "with_ttl")};
}

}  // namespace

std::string encode_checkpoint(const MirrorCheckpoint& checkpoint) {
  boost::json::object object{{"pattern", checkpoint.pattern},
                             {"cursor", checkpoint.cursor},
                             {"copied", checkpoint.copied},
                             {"writer", checkpoint.writer}};
  if (checkpoint.role != MirrorRole::plain) {
    object["role"] = checkpoint.role == MirrorRole::standby ? "standby" : "promoted";
    object["copies"] = encode_copy_notes(checkpoint.copies);
  }
  if (checkpoint.overlap_to != 0) { object["overlap_to"] = checkpoint.overlap_to; }
  if (checkpoint.began_at != 0) { object["began_at"] = checkpoint.began_at; }
  if (checkpoint.duplicates != 0) { object["duplicates"] = checkpoint.duplicates; }
  return boost::json::serialize(object);
}

std::optional<MirrorCheckpoint> decode_checkpoint(std::string_view json) {
  const boost::json::object object = client::json_object(json).value_or(boost::json::object());
  const auto pattern = client::json_text(object, "pattern");
  const auto cursor = client::json_text(object, "cursor");
  const auto copied = client::json_u64(object, "copied");
  const auto writer = client::json_text(object, "writer");
  if (!pattern || !cursor || !copied || !writer) { return std::nullopt; }
  MirrorCheckpoint checkpoint{.pattern = *pattern, .cursor = *cursor, .copied = *copied, .writer = *writer};
  checkpoint.overlap_to = client::json_u64(object, "overlap_to").value_or(0);
  checkpoint.began_at = client::json_u64(object, "began_at").value_or(0);
  checkpoint.duplicates = client::json_u64(object, "duplicates").value_or(0);
  checkpoint.copies = decode_copy_notes(client::object_from(object, "copies"), *cursor);
  if (const auto role = client::json_text(object, "role")) {
    checkpoint.role = *role == "standby" ? MirrorRole::standby : MirrorRole::promoted;
  }
  return checkpoint;
}

}  // namespace weir::cli

// A topic's settings as fields of FlatBuffers tables, at the ids and in the forms that their rows give
// (values/topic_settings.hpp). Only sources include this. Values only: no thread rule.
#pragma once

#include <flatbuffers/flatbuffers.h>

#include "wire/topic.hpp"

namespace weir::wire {

using SettingForm = values::TopicSetting::Form;

/// Where a table's vtable has the field with this id.
[[nodiscard]] inline flatbuffers::voffset_t field_with_id(unsigned id) {
  return flatbuffers::FieldIndexToOffset(static_cast<flatbuffers::voffset_t>(id));
}

/// For reading by ids, which the classes that flatc generates do not offer.
template <class Generated>
[[nodiscard]] const flatbuffers::Table& fields_of(const Generated& table) {
  return reinterpret_cast<const flatbuffers::Table&>(table);
}

/// Adds a field to the table that is being built. A number or a switch gets none unless it is set.
void add_setting(flatbuffers::FlatBufferBuilder& builder, unsigned id, SettingForm form, Setting setting);
/// Of a verified table. A field that is absent is a setting that is not set.
[[nodiscard]] Setting setting_at(const flatbuffers::Table& table, unsigned id, SettingForm form);

}  // namespace weir::wire

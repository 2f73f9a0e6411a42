#include "wire/setting_fields.hpp"

#include <cstdint>
#include <utility>

#include "wire/state_generated.h"

namespace weir::wire {
namespace {

/// The struct Setting of entry.fbs has the same layout.
using WholeSetting = fbs::state::Setting;

}  // namespace

void add_setting(flatbuffers::FlatBufferBuilder& builder, unsigned id, SettingForm form, Setting setting) {
  const bool is_set = setting.kind >= Setting::Kind::off;
  if (form == SettingForm::whole) {
    const WholeSetting whole(setting.value, std::to_underlying(setting.kind));
    builder.AddStruct(field_with_id(id), &whole);
  } else if (is_set && form == SettingForm::number) {
    builder.AddElement(field_with_id(id), setting.value);
  } else if (is_set) {
    builder.AddElement(field_with_id(id), static_cast<std::uint8_t>(setting.value != 0));
  }
}

Setting setting_at(const flatbuffers::Table& table, unsigned id, SettingForm form) {
  const flatbuffers::voffset_t field = field_with_id(id);
  if (!table.CheckField(field)) { return {}; }
  if (form == SettingForm::number) { return Setting::of(table.GetField<std::uint64_t>(field, 0)); }
  if (form == SettingForm::on_off) { return Setting::of(table.GetField<std::uint8_t>(field, 0) != 0 ? 1 : 0); }
  const auto* const whole = table.GetStruct<const WholeSetting*>(field);
  return {.kind = Setting::Kind{whole->kind()}, .value = whole->value()};
}

}  // namespace weir::wire

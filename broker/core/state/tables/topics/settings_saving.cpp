#include "broker/core/state/tables/topics/settings_saving.hpp"

#include <span>
#include <string>
#include <utility>

namespace weir::broker {
namespace {

/// The flags of senders share a byte with the form of their lines.
constexpr unsigned kSenderFlagsShift = 4;
/// The fifth flag has a bit below them. It is never set below its level.
constexpr unsigned kEscapedIdsBit = 8;
constexpr unsigned kEscapedIds = std::to_underlying(wire::SenderFlag::escaped_ids);
static_assert(wire::kSenderFlags < 2 * kEscapedIds, "the byte has no room for a sixth flag");

using Form = values::TopicSetting::Form;

/// Whole settings are followed by one byte, in which a switch has two bits and a number has one: whether it follows.
/// This is where the bits of a slot begin.
constexpr unsigned first_bit_of(std::size_t slot) {
  unsigned bit = 0;
  for (const auto& row : std::span(values::kSlottedSettings).first(slot)) {
    bit += (row.form() == Form::on_off ? 2U : 0U) + (row.form() == Form::number ? 1U : 0U);
  }
  return bit;
}
static_assert(first_bit_of(values::kSlottedSettings.size()) <= 8, "the settings need a second byte");

}  // namespace

std::uint8_t compact_number(std::optional<bool> compact) {
  return compact ? 1 + static_cast<std::uint8_t>(*compact) : 0;
}

std::optional<bool> compact_of(unsigned number) {
  return number == 0 ? std::nullopt : std::optional(number == 2);
}

unsigned switch_bits(const wire::TopicSettings& settings) {
  const wire::SettingSlots all = settings.all();
  unsigned bits = 0;
  for (const auto& row : values::kSlottedSettings) {
    if (row.form() == Form::on_off) { bits |= (std::to_underlying(all[row.slot].kind) - 1U) << first_bit_of(row.slot); }
  }
  return bits;
}

void save_settings(ImageWriter& image, const wire::TopicSettings& settings) {
  const wire::SettingSlots all = settings.all();
  unsigned bits = switch_bits(settings);
  for (const auto& row : values::kSlottedSettings) {
    if (row.form() == Form::whole) {
      image.number(std::to_underlying(all[row.slot].kind));
      image.number(all[row.slot].value);
    } else if (row.form() == Form::number && all[row.slot] != wire::Setting{}) {
      bits |= 1U << first_bit_of(row.slot);
    }
  }
  image.number(static_cast<std::uint8_t>(bits));
  for (const auto& row : values::kSlottedSettings) {
    if (row.form() == Form::number && all[row.slot] != wire::Setting{}) { image.number(all[row.slot].value); }
  }
}

void save_settings(ImageWriter& image, const wire::SenderSettings& settings) {
  const unsigned flags = ((settings.flags & ~kEscapedIds) << kSenderFlagsShift) |
                         (settings.has(wire::SenderFlag::escaped_ids) ? kEscapedIdsBit : 0);
  image.number(static_cast<std::uint8_t>(std::to_underlying(settings.lines) | flags));
  for (const auto* texts : {&settings.id_from, &settings.keep}) {
    image.number(static_cast<std::uint16_t>(texts->size()));
    for (const std::string& text : *texts) { image.sized_text(text); }
  }
}

std::optional<wire::TopicSettings> restore_topic_settings(ImageReader& image) {
  wire::SettingSlots all;
  for (const auto& row : values::kSlottedSettings) {
    if (row.form() != Form::whole) { continue; }
    const wire::Setting::Kind kind{image.u8()};
    if (kind < wire::Setting::Kind::unset || kind > wire::Setting::Kind::retained) { return std::nullopt; }
    all[row.slot] = {.kind = kind, .value = image.u64()};
  }
  const unsigned bits = image.u8();
  for (const auto& row : values::kSlottedSettings) {
    const unsigned own = bits >> first_bit_of(row.slot);
    if (row.form() == Form::number && own % 2 != 0) {
      all[row.slot] = wire::Setting::of(image.u64());
    } else if (const auto is_on = compact_of(own % 4); row.form() == Form::on_off && is_on) {
      all[row.slot] = wire::Setting::of(*is_on ? 1 : 0);
    }
  }
  return wire::TopicSettings::of(all);
}

std::optional<wire::SenderSettings> restore_sender_settings(ImageReader& image) {
  const unsigned first = image.u8();
  const unsigned flags = (first >> kSenderFlagsShift) | ((first & kEscapedIdsBit) != 0 ? kEscapedIds : 0);
  wire::SenderSettings settings{.lines = static_cast<wire::LineForm>(first % kEscapedIdsBit),
                                .flags = static_cast<std::uint8_t>(flags)};
  for (auto* texts : {&settings.id_from, &settings.keep}) {
    for (unsigned left = image.u16(); left > 0 && !image.at_end(); --left) {
      texts->emplace_back(image.text(image.u16()));
    }
  }
  const bool makes_sense = (settings.lines == wire::LineForm::events || settings.lines == wire::LineForm::data) &&
                           settings.id_from.size() <= wire::kIdPlacesMax && settings.keep.size() <= wire::kKeptNamesMax;
  return makes_sense ? std::optional(std::move(settings)) : std::nullopt;
}

}  // namespace weir::broker

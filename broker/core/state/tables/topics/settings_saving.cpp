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
/// Shares a byte with switch_bits(): `expire_ms` follows.
constexpr unsigned kExpireFollows = 16;
/// The slots before this one are saved whole, and the next two as switches.
constexpr std::size_t kFirstSwitch = 4;
static_assert(wire::SettingSlots{}.size() == 7, "a new setting needs a place in the saved defaults, and in the digest");

}  // namespace

std::uint8_t compact_number(std::optional<bool> compact) {
  return compact ? 1 + static_cast<std::uint8_t>(*compact) : 0;
}

std::optional<bool> compact_of(unsigned number) {
  return number == 0 ? std::nullopt : std::optional(number == 2);
}

unsigned switch_bits(const wire::TopicSettings& settings) {
  const auto number = [](wire::Setting slot) { return std::to_underlying(slot.kind) - 1U; };
  const wire::SettingSlots all = settings.all();
  return number(all[kFirstSwitch]) | (number(all[kFirstSwitch + 1]) << 2U);
}

void save_settings(ImageWriter& image, const wire::TopicSettings& settings) {
  for (const wire::Setting& setting : settings.in_order()) {
    image.number(std::to_underlying(setting.kind));
    image.number(setting.value);
  }
  image.number(static_cast<std::uint8_t>(switch_bits(settings) | (settings.expire_ms ? kExpireFollows : 0)));
  if (settings.expire_ms) { image.number(*settings.expire_ms); }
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
  for (wire::Setting& setting : std::span(all).first<kFirstSwitch>()) {
    setting = {.kind = wire::Setting::Kind{image.u8()}, .value = image.u64()};
    if (setting.kind < wire::Setting::Kind::unset || setting.kind > wire::Setting::Kind::retained) {
      return std::nullopt;
    }
  }
  const unsigned bits = image.u8();
  for (unsigned i = 0; i < 2; ++i) {
    if (const auto is_on = compact_of((bits >> (2 * i)) % 4)) {
      all[kFirstSwitch + i] = wire::Setting::of(*is_on ? 1 : 0);
    }
  }
  if ((bits & kExpireFollows) != 0) { all.back() = wire::Setting::of(image.u64()); }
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

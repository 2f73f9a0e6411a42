#include "broker/core/state/tables/topics/settings_saving.hpp"

#include <array>
#include <string>
#include <utility>

namespace weir::broker {
namespace {

/// The flags of senders share a byte with the form of their lines.
constexpr unsigned kSenderFlagsShift = 4;
/// The fifth flag has a bit below them. It is never set below its level.
constexpr unsigned kEscapedIdsBit = 8;
constexpr unsigned kEscapedIds = std::to_underlying(wire::SenderFlag::escaped_ids);
/// `keeps_copied_ids` shares one with `compact`. It is never set below its level, so older versions are unchanged.
constexpr unsigned kCopiedIdsShift = 2;
/// So does this bit: `expire_ms` follows.
constexpr unsigned kExpireFollows = 16;

}  // namespace

std::uint8_t compact_number(std::optional<bool> compact) {
  return compact ? 1 + static_cast<std::uint8_t>(*compact) : 0;
}

std::optional<bool> compact_of(unsigned number) {
  return number == 0 ? std::nullopt : std::optional(number == 2);
}

void save_settings(ImageWriter& image, const wire::TopicSettings& settings) {
  for (const wire::Setting& setting : settings.in_order()) {
    image.number(std::to_underlying(setting.kind));
    image.number(setting.value);
  }
  image.number(static_cast<std::uint8_t>(compact_number(settings.compact) |
                                         (unsigned{compact_number(settings.keeps_copied_ids)} << kCopiedIdsShift) |
                                         (settings.expire_ms ? kExpireFollows : 0)));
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
  std::array<wire::Setting, 4> all;
  for (wire::Setting& setting : all) {
    setting = {.kind = wire::Setting::Kind{image.u8()}, .value = image.u64()};
    if (setting.kind < wire::Setting::Kind::unset || setting.kind > wire::Setting::Kind::retained) {
      return std::nullopt;
    }
  }
  wire::TopicSettings settings = wire::TopicSettings::from(all);
  const unsigned switches = image.u8();
  settings.compact = compact_of(switches % (1U << kCopiedIdsShift));
  settings.keeps_copied_ids = compact_of((switches & ~kExpireFollows) >> kCopiedIdsShift);
  if ((switches & kExpireFollows) != 0) { settings.expire_ms = image.u64(); }
  return settings;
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

#include "broker/core/state/tables/topics/senders.hpp"

#include <utility>

#include "broker/core/state/tables/topics/settings_saving.hpp"

namespace weir::broker {
namespace {

/// The least that the settings of a topic take in the saved state, without any text.
constexpr std::size_t kSavedSendersBytesMin = 2 + 1 + 2 + 2;

/// Members compare digests of this (RowTotals).
void save_senders(ImageWriter& image, const std::string& topic, const wire::SenderSettings& settings) {
  image.sized_text(topic);
  save_settings(image, settings);
}

[[nodiscard]] ImageWriter saved_senders(const std::string& topic, const wire::SenderSettings& settings) {
  ImageWriter image;
  save_senders(image, topic, settings);
  return image;
}

}  // namespace

wire::SenderSettings SenderTable::own(std::string_view topic) const {
  const auto known = topics.find(topic);
  return known == topics.end() ? wire::SenderSettings{} : known->second;
}

const std::shared_ptr<const SenderTable>& Senders::table() const {
  if (!table_) { table_ = std::make_shared<const SenderTable>(own_); }
  return table_;
}

void Senders::take(const Defaults& defaults) {
  if (own_.defaults.digest() == defaults.digest()) { return; }
  own_.defaults = defaults;
  table_.reset();
}

wire::SenderSettings Senders::after(const wire::TopicChange& asked) const {
  return asked.senders.applied_to(asked.action == wire::TopicAction::change ? of(asked.topic) : wire::SenderSettings{});
}

bool Senders::has_room(const wire::TopicChange& asked) const {
  return own_.topics.size() < kSenderTopicsMax || own_.topics.contains(asked.topic) ||
         after(asked) == wire::SenderSettings{};
}

void Senders::set(const std::string& topic, const wire::SenderSettings& settings) {
  const auto known = own_.topics.find(topic);
  if (known != own_.topics.end()) {
    totals_.take_out(saved_senders(topic, known->second).content());
    saving_.before_change(topic, [&](ImageWriter& image) { save_senders(image, topic, known->second); });
    saving_.removed(topic);
    own_.topics.erase(topic);
    table_.reset();
  }
  if (settings == wire::SenderSettings{}) { return; }
  totals_.add(saved_senders(topic, settings).content());
  saving_.before_adding(topic);
  own_.topics.put(topic, settings);
  table_.reset();
}

// --- checkpoints

void Senders::save(ImageWriter& image) const {
  image.number(static_cast<std::uint32_t>(own_.topics.size()));
  for (const auto& [topic, settings] : own_.topics) { save_senders(image, topic, settings); }
}

bool Senders::go_on_saving(std::size_t& looks, ImageWriter& image) {
  return saving_.go_on(own_.topics, looks, image, [](ImageWriter& to, const SenderTable::Own::value_type& row) {
    save_senders(to, row.first, row.second);
    return 1 + row.second.id_from.size() + row.second.keep.size();
  });
}

bool Senders::restore(ImageReader& image) {
  for (std::uint32_t left = image.count(kSavedSendersBytesMin); left > 0; --left) {
    if (image.at_end()) { return false; }
    const std::string topic(image.text(image.u16()));
    const auto settings = restore_sender_settings(image);
    if (own_.topics.contains(topic) || !settings || *settings == wire::SenderSettings{}) { return false; }
    set(topic, *settings);
  }
  return own_.topics.size() <= kSenderTopicsMax;
}

}  // namespace weir::broker

#include "broker/http/websocket/ws_holds.hpp"

#include <utility>
#include <variant>

#include "broker/core/features/held_keys/held_keys.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/service/access/authorize.hpp"
#include "broker/service/access/self_publish.hpp"
#include "values/base64.hpp"
#include "values/utf8.hpp"

namespace weir::broker::http {
namespace {

/// Null unless the publish has stored its event now. A duplicate or a delayed event leaves the key as it is.
const wire::EventResult* stored_event(const Written& written) {
  const auto* const published = written ? std::get_if<wire::Published>(&*written) : nullptr;
  if (published == nullptr || published->results.size() != 1) { return nullptr; }
  return published->results.front().storing == wire::Storing::stored ? &published->results.front() : nullptr;
}

bool may_hold(const Caller& caller, std::string_view topic, std::string_view key) {
  if (!publishes_as_self(caller, topic)) { return authorize_publisher(caller, topic).has_value(); }
  const wire::EventView event{.topic = topic, .source = caller->own_source, .key = key};
  return authorize_as_self(*caller, event).has_value();
}

std::string hold_lost_frame(std::string_view topic, std::string_view key, HoldLoss loss) {
  std::string frame;
  JsonObject object(frame);
  object.text("op", "hold-lost").text("topic", topic);
  if (values::is_utf8(key)) {
    object.text("key", key);
  } else {
    std::string base64;
    values::append_base64(base64, key);
    object.text("key_base64", base64);
  }
  object.raw("taken", loss == HoldLoss::taken ? "true" : "false").end();
  return frame;
}

}  // namespace

WsHolds::WsHolds(std::shared_ptr<ClientSession> session, Send send)
    : session_(std::move(session)), send_(std::move(send)) {}

Decision WsHolds::admit(const WsPublish& publish) const {
  if (keys_.size() < kCountMax || keys_.contains({publish.event.topic, publish.event.key})) { return {}; }
  return std::unexpected(Failure{.kind = FailureKind::quota,
                                 .detail = "one connection holds at most " + std::to_string(kCountMax) +
                                           " keys; nothing was stored: delete one, or use another connection",
                                 .limit = Limit::holds});
}

ClientSession::Done WsHolds::follow(const WsPublish& publish, ClientSession::Done done) {
  Name name{publish.event.topic, publish.event.key};
  if (!publish.hold_ttl_ms && !keys_.contains(name)) { return done; }
  ++keys_[name].in_flight;
  return [self = shared_from_this(), name = std::move(name), ttl_ms = publish.hold_ttl_ms,
          done = std::move(done)](const Written& written) mutable {
    done(written);
    self->published(name, ttl_ms, stored_event(written));
  };
}

void WsHolds::published(const Name& name, std::optional<std::uint64_t> hold_ttl_ms, const wire::EventResult* stored) {
  const auto row = keys_.find(name);
  if (row == keys_.end()) { return; }  // after end_all()
  Key& key = row->second;
  --key.in_flight;
  if (stored != nullptr && key.latest < stored->position) {
    release(key);
    key.latest = stored->position;
    key.loss.reset();
    if (hold_ttl_ms) { hold(name, key, stored->time_ms + *hold_ttl_ms); }
  }
  settle(row);
}

void WsHolds::hold(const Name& name, Key& key, std::uint64_t due_ms) {
  // An `auth` may have come while the publish was in flight.
  if (!may_hold(session_->caller(), name.topic, name.key)) {
    key.loss = HoldLoss::ended;
    return;
  }
  key.is_held = true;
  NetThread& thread = *session_->thread();
  HeldKey held{.topic = name.topic, .key = name.key, .position = key.latest, .due_ms = due_ms};
  auto on_loss = [weak = weak_from_this(), name = name, position = key.latest](HoldLoss loss) {
    if (const auto self = weak.lock()) { self->lost(name, position, loss); }
  };
  thread.gateway().post(&HeldKeys::hold, std::move(held), reply_on(thread.executor(), std::move(on_loss)));
}

void WsHolds::release(Key& key) {
  if (std::exchange(key.is_held, false)) { session_->thread()->gateway().post(&HeldKeys::release, key.latest); }
}

void WsHolds::lost(const Name& name, Position position, HoldLoss loss) {
  const auto row = keys_.find(name);
  if (row == keys_.end() || !row->second.is_held || row->second.latest != position) { return; }
  row->second.is_held = false;
  row->second.loss = loss;
  settle(row);
}

void WsHolds::settle(Keys::iterator row) {
  if (row->second.in_flight > 0 || row->second.is_held) { return; }
  const auto ended = keys_.extract(row);
  if (const auto loss = ended.mapped().loss) { send_(hold_lost_frame(ended.key().topic, ended.key().key, *loss)); }
}

void WsHolds::check_rights() {
  const Keys all = keys_;  // a copy, as some may be removed
  for (const auto& [name, key] : all) {
    if (!key.is_held || may_hold(session_->caller(), name.topic, name.key)) { continue; }
    session_->thread()->gateway().post(&HeldKeys::release, key.latest);
    lost(name, key.latest, HoldLoss::ended);
  }
}

void WsHolds::end_all() {
  for (auto& [name, key] : keys_) { release(key); }
  keys_.clear();
}

bool WsHolds::must_move(SteadyClock::time_point now) const {
  return !empty() && session_->thread()->departures().is_due(created_at_, now);
}

}  // namespace weir::broker::http

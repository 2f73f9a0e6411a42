#include "broker/core/consensus/life.hpp"

namespace weir::broker {

void Life::enter(Phase phase, std::string why) {
  phase_ = phase;
  why_ = std::move(why);
  if (events_.phase) { events_.phase(phase_, why_); }
}

void Life::fail(const storage::Error& error) {
  if (error.code == storage::Errc::damaged && !has_failed() && events_.damaged) { events_.damaged(error); }
  fail(error.text);
}

void Life::fail(const std::string& why) {
  if (!has_failed()) {
    enter(Phase::failed, why);
    stopped_(why);
  }
}

void Life::resync(const std::string& why) {
  if (!has_failed()) { events_.resync(why); }
  fail(why);
}

void Life::rejoin(const std::string& why) {
  if (!has_failed()) { events_.rejoin(why); }
  fail(why);
}

void Life::notice(const std::string& text) const {
  if (events_.notice) { events_.notice(text); }
}

void Life::progress(const std::string& text) const {
  if (events_.progress) { events_.progress(text); }
}

void Life::happened(const raft::Event& event) const {
  if (events_.raft) { events_.raft(event); }
}

void Life::tokens_are(const Tokens& tokens) const {
  if (events_.tokens) { events_.tokens(tokens.table()); }
}

void Life::revoked_are(const RevokedSubjects& revoked) const {
  if (events_.revoked) { events_.revoked(revoked); }
}

void Life::cluster_time_is(std::optional<std::uint64_t> ms) const {
  if (events_.cluster_time) { events_.cluster_time(ms); }
}

void Life::senders_are(const Senders& senders) {
  if (!events_.senders || senders_ == senders.table() || (!senders_ && senders.empty())) { return; }
  senders_ = senders.table();
  events_.senders(senders_);
}

void Life::kafka_configs_are(const std::shared_ptr<const KafkaConfigTable>& configs) {
  if (!events_.kafka_configs || kafka_configs_ == configs) { return; }
  kafka_configs_ = configs;
  events_.kafka_configs(configs);
}

}  // namespace weir::broker

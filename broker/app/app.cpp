#include "broker/app/app.hpp"

#include <algorithm>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <csignal>
#include <memory>
#include <optional>
#include <stdexcept>
#include <system_error>
#include <thread>
#include <utility>

#include "broker/app/arrival.hpp"
#include "broker/app/client_ports.hpp"
#include "broker/app/data_loss.hpp"
#include "broker/app/disk_thread.hpp"
#include "broker/app/node_log.hpp"
#include "broker/app/node_peers.hpp"
#include "broker/app/node_scrub.hpp"
#include "broker/app/own_durability.hpp"
#include "broker/app/restored_packs.hpp"
#include "broker/app/strands.hpp"
#include "broker/app/ticker.hpp"
#include "broker/config/encryption_files.hpp"
#include "broker/process/crash_report.hpp"
#include "broker/process/exit_deadline.hpp"
#include "broker/process/notify.hpp"
#include "broker/process/process.hpp"
#include "broker/process/process_memory.hpp"
#include "broker/process/process_signals.hpp"
#include "broker/runtime/clock.hpp"
#include "broker/runtime/wall_clock.hpp"
#include "broker/runtime/web_address.hpp"
#include "broker/s3/s3_client.hpp"
#include "broker/service/gateway.hpp"
#include "storage/lmdb_log_store.hpp"
#include "storage/random_id.hpp"
#include "storage/thread_start.hpp"
#include "values/version.hpp"

namespace weir::broker {
namespace {

namespace asio = boost::asio;

/// FAULTS 78: stopping takes at most 10 s, whatever hangs. After this time, the process exits.
constexpr std::chrono::milliseconds kStopTimeout{9'000};
/// How long sessions have to say goodbye. Together with drain_timeout_ms, this stays below kStopTimeout.
constexpr std::uint32_t kHttpStopTimeoutMs = 3'000;
/// How often memory use is checked. Much less can be allocated in between than is kept free.
constexpr std::chrono::milliseconds kMemoryPause{100};

[[noreturn]] void fail_start(const storage::Error& error) {
  if (is_usage(error)) { throw std::runtime_error(error.text); }
  throw TransientFailure(error.text);
}

class App {
 public:
  App(RunningSettings& settings, TokenSettings& tokens, Hangup hangup);
  ~App();
  App(const App&) = delete;
  App& operator=(const App&) = delete;

  int run();
  /// Empty unless the node must not use its data again.
  [[nodiscard]] const std::optional<DataLoss>& loss() const { return loss_; }
  [[nodiscard]] bool was_told_to_stop() const { return signals_.told_to_stop(); }

 private:
  enum class Stage : std::uint8_t { serving = 1, draining = 2, closing_clients = 3 };

  void open_peer_port();
  void open_store(std::shared_ptr<storage::ObjectStore> bucket);
  void build_node();
  void open_client_ports(std::shared_ptr<Certificates> certificates, const std::weak_ptr<storage::ObjectStore>& bucket);
  void start();

  void tick();
  void watch_memory();
  void watch_backlog();
  void watch_staleness();
  void on_phase(Phase phase, const std::string& why);
  void on_stop_signal(int signal);
  void on_other_signal(int signal);
  void read_settings_again();
  void take_settings(const RunningSettings::Read& read);
  void stop(int exit_code);
  void stop_service();
  void stop_peers();
  void stop_disk();

  // All parts in the order of construction: each uses only parts above it, and is destroyed before them.
  std::optional<ExitDeadline> exit_deadline_;
  RunningSettings& settings_;
  TokenSettings& tokens_;  ///< with the keys as last read; a node that starts again must not return to older ones
  Config config_;          ///< the settings as this node uses them: ports that were chosen are filled in
  Notify notify_{values::process_environment};
  Log log_;
  NodeLog node_log_;
  SystemClock clock_;
  /// Above the core: pending client requests are in the core's queue, with their timers and coroutine frames.
  std::vector<std::unique_ptr<NetStrand>> nets_;
  CoreStrand core_;
  std::unique_ptr<storage::LmdbLogStore> store_;
  std::unique_ptr<DiskThread> disk_;
  std::shared_ptr<MemberCredential> member_credential_;
  std::unique_ptr<PeerLinks> links_;
  std::unique_ptr<Node> node_;
  std::unique_ptr<NodePeers> node_peers_;
  std::unique_ptr<Arrival> arrival_;
  std::unique_ptr<storage::Scrub> scrub_;
  std::unique_ptr<ClientPorts> ports_;
  Ticker ticker_;
  ProcessSignals signals_;

  std::optional<DataLoss> loss_;
  std::uint32_t ticks_to_weigh_ = 0;
  Stage stage_ = Stage::serving;
  int exit_code_ = 0;
};

App::App(RunningSettings& settings, TokenSettings& tokens, Hangup hangup)
    : settings_(settings),
      tokens_(tokens),
      config_(settings.config()),
      log_(config_.log_level, config_.log_format, config_.node.name),
      node_log_(log_, config_.node.members),
      ticker_(core_.context.get_executor(), std::chrono::milliseconds(config_.node.tick_ms), [this] { tick(); }),
      signals_(core_.context, hangup,
               {.stop = [this](int signal) { on_stop_signal(signal); },
                .other = [this](int signal) { on_other_signal(signal); }}) {}

App::~App() {
  // Also needed if run() ended with an exception.
  for (const auto& net : nets_) { net->context.stop(); }
  for (const auto& net : nets_) { net->thread = {}; }
}

/// Start order: the ports come before the data, so that a second broker started by mistake changes nothing. HTTP comes
/// last, so that clients find everything else running. Files that cannot be used stop the start before anything else.
int App::run() {
  auto certificates = open_certificates(config_, log_);
  member_credential_ = open_member_credential(config_, log_);
  auto bucket = config_.bucket.url.empty()
                    ? nullptr
                    : open_bucket(config_.bucket, values::process_environment, log_renewals(log_));
  if (!bucket) { fail_on_input(bucket.error()); }
  open_peer_port();
  open_store(*bucket);
  build_node();
  open_client_ports(std::move(certificates), *bucket);
  start();
  core_.run();
  if (loss_) { loss_->has_failed_write = !store_->tidy_up(); }
  log_.info("stopped", {{"exit_code", exit_code_}});
  return exit_code_;
}

void App::open_peer_port() {
  PeerLinksConfig config;
  config.name = config_.node.name;
  if (member_credential_) {
    config.proof = member_credential_->proof();
    member_credential_->on_replaced([this](const tls::SharedProof& proof) {
      asio::post(core_.context, [this, proof] { links_->set_proof(proof); });
    });
  }
  config.proof_rule = config_.proof_rule;
  config.limit_log = node_log_.limits();
  config.listen = config_.raft;
  config.seed = storage::random_id();
  // Raft messages in flight to a follower, and forwarded requests that wait for its answer.
  config.queue_bytes_max = std::min(config.queue_bytes_max, kPeerQueueBytesMax / 4 + config_.node.pending.bytes_max);
  for (const Peer& peer : config_.peers) {
    if (peer.name != config_.node.name) { config.peers.push_back(peer); }
  }
  links_ = std::make_unique<PeerLinks>(std::move(config), core_.context.get_executor(), core_.context.get_executor(),
                                       log_, core_.turn_end.for_messages());
  if (auto listening = links_->listen(); !listening) { throw TransientFailure(listening.error()); }
  if (config_.raft.port == 0) {
    config_.raft.port = links_->port();
    const auto advertised = values::parse_address(config_.node.raft_address);
    if (advertised && advertised->port == 0) { config_.node.raft_address = config_.raft.text(); }
  }
}

void App::open_store(std::shared_ptr<storage::ObjectStore> bucket) {
  // Each log file needs a descriptor.
  static_cast<void>(raise_descriptor_limit());
  fit_to_disk(config_, storage::LmdbLogStore::segment_bytes_for(config_.data));
  auto store = storage::LmdbLogStore::open({.folder = config_.data,
                                            .node_name = config_.node.name,
                                            .segment_bytes = config_.segment_bytes,
                                            .durability = config_.durability,
                                            .rejoin = may_rejoin(config_)});
  if (!store) { fail_start(store.error()); }
  store_ = std::move(*store);
  if (bucket != nullptr && !may_rejoin(config_)) {
    const auto fetched = fetch_missing_packs(*bucket, ObjectKeys(store_->identity().cluster_id), *store_);
    if (!fetched) { throw TransientFailure("the file of a pack is missing: " + fetched.error().text); }
    for (const auto pack : *fetched) { log_.warn("a missing pack was fetched from the bucket", {{"pack", pack}}); }
  }
  disk_ = std::make_unique<DiskThread>(*store_, core_.context.get_executor(), std::move(bucket),
                                       config_.node.packs.threads);
}

void App::build_node() {
  NodeConfig config = config_.node;
  if (config_.http.port == 0) {
    config_.http.port = free_port(config_.http.host);
    const auto advertised = parse_web_address(config.http_address);
    if (advertised && advertised->endpoint.port == 0) {
      config.http_address = WebAddress{.endpoint = config_.http, .scheme = advertised->scheme}.text();
    }
  }
  const Scheme scheme = config_.certificate.certificate.empty() ? Scheme::http : Scheme::https;
  config.clients.http_listen = WebAddress{.endpoint = config_.http, .scheme = scheme}.text();
  config.random.boot_nonce = storage::random_id();
  config.random.seed = storage::random_id();
  // With small log files, frequent checkpoints leave little to apply again, and snapshots can be made sooner.
  config.checkpoints.applied_bytes = config_.segment_bytes / 4;
  config.checkpoints.delta_bytes = config_.segment_bytes / 16;
  state_durability(config_, config.cluster.shared);
  config_.node = config;
  NodeEvents events;
  events.raft = [this](const raft::Event& event) { node_log_.raft(event); };
  events.phase = [this](Phase phase, const std::string& why) { on_phase(phase, why); };
  events.damaged = [this](const storage::Error& error) { loss_ = {.cause = error}; };
  if (may_rejoin(config_)) {
    events.resync = [this](const std::string& why) {
      loss_ = {.cause = {storage::Errc::damaged, why}, .old = storage::OldData::deleted};
    };
  }
  if (config_.if_damaged == IfDamaged::rejoin) {
    events.rejoin = [this](const std::string& why) {
      loss_ = {
          .cause = {storage::Errc::damaged, why}, .old = storage::OldData::deleted, .of = DataLoss::Of::own_cluster};
    };
  }
  events.notice = [this](const std::string& text) { node_log_.notice(text); };
  events.progress = [this](const std::string& text) { node_log_.progress(text); };
  events.tokens = [this](const std::shared_ptr<const TokenTable>& table) { ports_->service().set_tokens(table); };
  events.revoked = [this](const RevokedSubjects& revoked) { ports_->service().set_revoked(revoked); };
  events.senders = [this](const std::shared_ptr<const SenderTable>& table) { ports_->service().set_senders(table); };
  events.kafka_configs = [this](const auto& table) { ports_->service().set_kafka_configs(table); };
  events.cluster_time = set_cluster_time;
  events.unsettled = [this] { asio::post(core_.context, [this] { node_->settle(); }); };
  events.settle_after = [this](std::uint64_t us) {
    ticker_.once_after(std::chrono::microseconds(us), [this] { node_->settle(); });
  };
  auto founding = [this](std::string cluster_id, raft::Entry entry, Disk::WriteDone done) {
    log_.info("beginning the log of the cluster", {{"cluster", cluster_id}});
    disk_->create_cluster(std::move(cluster_id), std::move(entry), std::move(done));
  };
  node_ = std::make_unique<Node>(std::move(config), store_->identity(), store_->recovered(), *disk_, *links_, clock_,
                                 std::move(founding), std::move(events));
  node_peers_ = std::make_unique<NodePeers>(*node_);
  arrival_ = std::make_unique<Arrival>(*node_, *store_, *disk_, log_, web_url(config_.node.http_address), [this] {
    ports_->service().knows_all_tokens();
    notify_.ready();
    // The allocator would keep the buffers in which the checkpoint was read for as long as their threads are idle.
    asio::post(nets_.front()->context, give_back_unused_memory);
  });
  scrub_ = start_scrub(*store_, config_, *node_, core_.context.get_executor(), log_);
  disk_->on_idle_failure([this](const std::string& why) { on_phase(Phase::failed, why); });
  disk_->count_scrubbed([&scrub = *scrub_] { return Scrubbed{.bytes = scrub.bytes(), .passes = scrub.passes()}; });
}

/// `certificates`: null if clients' connections are not encrypted.
void App::open_client_ports(std::shared_ptr<Certificates> certificates,
                            const std::weak_ptr<storage::ObjectStore>& bucket) {
  config_.tokens = tokens_;
  ServiceConfig config{.limits = config_.limits,
                       .admin = config_.admin,
                       .jwt = config_.tokens.jwt,
                       .log = &log_,
                       .limit_log = node_log_.limits(),
                       .certificates = std::move(certificates),
                       .member_credential = member_credential_,
                       .data = config_.data,
                       .flush_times = &disk_->flush_times(),
                       .core_times = &core_.times};
  config.bucket_warning = [bucket] {
    const auto open = bucket.lock();
    return open ? open->warning() : std::string();
  };
  std::vector<asio::io_context*> contexts;
  contexts.reserve(config_.net_threads);
  for (std::uint32_t i = 0; i < config_.net_threads; ++i) {
    contexts.push_back(&nets_.emplace_back(std::make_unique<NetStrand>())->context);
  }
  auto gateway =
      std::make_unique<Gateway>(core_.context.get_executor(), *node_, &core_.times, core_.turn_end.for_answers());
  ports_ = std::make_unique<ClientPorts>(config_, std::move(config), std::move(gateway), contexts);
  if (auto listening = ports_->open(); !listening) { throw TransientFailure(listening.error()); }
}

void App::start() {
  say("weir " + std::string(values::version()) + " node " + config_.node.name + " http " + config_.http.text() +
      " raft " + config_.raft.text() + (config_.kafka ? " kafka " + config_.kafka->text() : ""));
  log_.info("started", {{"data", config_.data},
                        {"durability", std::string(storage::to_string(config_.durability))},
                        {"incarnation", store_->identity().incarnation},
                        {"last_index", store_->recovered().last_index.value},
                        {"segment_bytes", config_.segment_bytes},
                        {"net_threads", config_.net_threads}});
  if (const auto& damage = store_->loss()) {
    arrival_->watch(std::make_unique<QuarantineWatch>(*damage, config_, *node_, clock_, log_, [this](DataLoss loss) {
      if (loss_ || stage_ != Stage::serving) { return; }
      loss_ = std::move(loss);
      asio::post(core_.context, [this] { stop(1); });
    }));
  }
  log_durability(config_, log_);
  for (const std::string& remark : config_.remarks) { log_.warn(remark); }
  signals_.start();
  asio::post(core_.context, [this] {
    node_->start();
    links_->start(*node_peers_);
    ticker_.start();
  });
  for (const auto& net : nets_) {
    net->thread = std::jthread([&context = net->context] {
      storage::begin_thread("weir-net");
      context.run();
    });
  }
}

/// Clients can only have the memory that the rest of the process does not use. Before any request is refused, the
/// allocator returns its unused memory.
void App::watch_memory() {
  ticks_to_weigh_ = static_cast<std::uint32_t>(kMemoryPause.count()) / config_.node.tick_ms;
  const std::uint64_t in_use = memory_in_use();
  // Not on this thread, as the kernel may need a few milliseconds.
  asio::post(nets_.front()->context,
             in_use > config_.memory_max / 8 * 7 ? give_back_unused_memory : give_back_idle_memory);
  const std::uint64_t left = ports_->service().fit_memory(in_use, config_.memory_max);
  node_->set_memory(left > config_.memory_max / 32 ? MemoryLeft::enough : MemoryLeft::none);
}

void App::watch_backlog() {
  const Backpressure backpressure = node_->backpressure();
  ports_->service().set_backpressure(backpressure);
  const FreedMemory wanted = backpressure.wants_frames ? FreedMemory::kept : FreedMemory::returned;
  asio::post(nets_.front()->context, [wanted] { treat_freed_memory(wanted); });
}

void App::watch_staleness() {
  Service& service = ports_->service();
  if (service.staleness() == Staleness::none && node_->staleness() == Staleness::none) { return; }
  service.set_staleness(node_->staleness(), ready_members(node_->status()));
}

void App::tick() {
  notify_.tick();
  node_->tick(ticker_.is_making_up() ? TickKind::made_up : TickKind::timely);
  if (ticks_to_weigh_-- == 0) {
    watch_memory();
    watch_backlog();
    watch_staleness();
  }
  arrival_->tick();
}

/// The node calls this function, which must not call the node.
void App::on_phase(Phase phase, const std::string& why) {
  node_log_.phase(phase, why);
  notify_.status(why.empty() ? to_string(phase) : std::string_view(why));
  if (phase == Phase::draining) {
    // A node that is stopping does this once its pending writes are answered.
    asio::post(core_.context, [this] {
      if (stage_ == Stage::serving) { ports_->service().send_away(members_for_drain(node_->status())); }
    });
  }
  if (phase != Phase::failed) { return; }
  // fsyncgate: after a failed write or flush, nothing in memory can be trusted. Only a restart reads the real state.
  asio::post(core_.context, [this] { stop(1); });
}

void App::on_stop_signal(int signal) {
  notify_.stopping();
  log_.info("told to stop; a second signal stops at once", {{"signal", signal}});
  stop(0);
}

void App::on_other_signal(int signal) {
  log_.info(signal == SIGHUP ? "reading the settings again" : "ignoring this signal", {{"signal", signal}});
  if (signal == SIGHUP) { read_settings_again(); }
}

/// The core waits for no disk, so a net thread reads the files.
void App::read_settings_again() {
  asio::post(nets_.front()->context,
             [this] { asio::post(core_.context, [this, read = settings_.read()] { take_settings(read); }); });
}

/// Then certificates and secrets, whose files can have changed although their names have not.
void App::take_settings(const RunningSettings::Read& read) {
  if (!settings_.take(read, log_)) { return; }
  const Config& now = settings_.config();
  config_.drain_timeout_ms = now.drain_timeout_ms;
  log_.set_level(now.log_level);
  take_key_files(tokens_, read->config.tokens);
  ports_->take_settings(now, tokens_);
}

/// Stop order, the reverse of the start: leadership and pending writes, clients, members, the disk. Each step is
/// complete or has timed out before the next begins.
void App::stop(int exit_code) {
  exit_code_ = std::max(exit_code_, exit_code);
  if (stage_ != Stage::serving) {
    // A node that fails while it drains has nothing left to drain.
    if (exit_code != 0) { stop_service(); }
    return;
  }
  stage_ = Stage::draining;
  exit_deadline_.emplace(kStopTimeout);
  if (exit_code != 0) {
    stop_service();
    return;
  }
  log_.info("stopping: handing over leadership, answering what is pending");
  node_->drain(config_.drain_timeout_ms, [this] { asio::post(core_.context, [this] { stop_service(); }); });
}

void App::stop_service() {
  if (std::exchange(stage_, Stage::closing_clients) == Stage::closing_clients) { return; }
  log_.info("stopping: closing clients");
  ports_->service().stop(members_for_drain(node_->status()), kHttpStopTimeoutMs,
                         [this] { asio::post(core_.context, [this] { stop_peers(); }); });
}

void App::stop_peers() {
  log_.info("stopping: closing the peer port");
  ticker_.stop();
  links_->stop([this] { stop_disk(); });
}

void App::stop_disk() {
  log_.info("stopping: finishing writes");
  disk_->stop([this] { core_.context.stop(); });
}

int live(RunningSettings& settings) {
  const Config& config = settings.config();
  TokenSettings tokens = config.tokens;
  DataLosses losses;
  for (Hangup hangup = take_signals();;) {
    std::optional<DataLoss> loss;
    int exit_code = 0;
    bool is_to_stop = false;
    {
      App app(settings, tokens, hangup);
      exit_code = app.run();
      loss = app.loss();
      is_to_stop = app.was_told_to_stop();
    }
    if (!loss) { return exit_code; }
    hangup = take_signals();
    const auto then = losses.handle(config, *loss);
    if (!then) { fail_start(then.error()); }
    if (is_to_stop || *then == DataLosses::Then::exit) { return exit_code; }
  }
}

int fail_for_now(const std::exception& failure) {
  write_briefly(STDERR_FILENO, "weir: " + std::string(failure.what()) + "\n");
  return 1;
}

}  // namespace

int run_broker(RunningSettings settings) {
  fill_standard_descriptors();
  report_crashes();
  std::signal(SIGPIPE, SIG_IGN);
  try {
    return live(settings);
  } catch (const TransientFailure& failure) {
    return fail_for_now(failure);
  } catch (const std::system_error& failure) {  // of the disk, or no thread can be started: no setting is wrong
    return fail_for_now(failure);
  }
}

}  // namespace weir::broker

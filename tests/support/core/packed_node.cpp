#include "tests/support/core/packed_node.hpp"

#include <array>
#include <optional>
#include <utility>

#include "broker/core/features/groups/consumer_groups.hpp"
#include "tests/support/core/node_fixture.hpp"
#include "wire/entry_checksum.hpp"

namespace weir::broker::test {

class PackedNode::QueuedDisk final : public Disk {
 public:
  explicit QueuedDisk(PackedNode& owner) : owner_(owner), store_(*owner.store_) {}

  void write(DiskWrite write, WriteDone done) override {
    later(std::move(done), [this, write = std::move(write)] {
      const std::array writes{storage::LogWrite{
          .hard_state = write.hard_state, .truncate_from = write.truncate_from, .entries = write.entries}};
      return store_.append(writes);
    });
  }
  void read(raft::Index first, raft::Index last, std::size_t bytes_max, ReadDone done) override {
    later(std::move(done), [this, first, last, bytes_max] { return store_.read(first, last, bytes_max); });
  }
  void save(storage::Checkpoint checkpoint, WriteDone done) override {
    later(std::move(done), [this, checkpoint = std::move(checkpoint)] { return store_.save(checkpoint); });
  }
  void checkpoint(raft::Index index, CheckpointDone done) override {
    later(std::move(done), [this, index] { return store_.checkpoint(index); });
  }
  void move_ids(raft::Index up_to, storage::IdsOf ids_of, IdRunsDone done) override {
    later(std::move(done), [this, up_to, ids_of = std::move(ids_of)] { return store_.move_ids(up_to, ids_of); });
  }
  void find_ids(storage::IdRuns runs, std::vector<storage::IdKey> keys, PlacesDone done) override {
    later(std::move(done), [runs = std::move(runs), keys = std::move(keys)] { return storage::find_ids(runs, keys); });
  }
  void drop_before(raft::Index index, WriteDone done) override {
    later(std::move(done), [this, index] { return store_.drop_before(index); });
  }
  void roll(WriteDone done) override {
    later(std::move(done), [this] {
      rolled_to_ = owner_.image.last_index().next();
      return store_.roll();
    });
  }
  void work(Lane lane, Step step, std::move_only_function<void()> done) override {
    queue_of(lane).emplace_back([this, lane, step = std::move(step), done = std::move(done)]() mutable {
      owner_.pack_reads += lane == Lane::reads ? 1 : 0;
      step(store_) ? done() : work(lane, std::move(step), std::move(done));
    });
  }
  void begin_snapshot(std::vector<std::uint64_t> packs, Done<raft::Snapshot> done) override {
    later(std::move(done), [this, packs = std::move(packs)] { return store_.begin_snapshot(packs); });
  }
  void read_snapshot(std::uint64_t number, std::uint64_t offset, std::size_t bytes_max, SnapshotDone done) override {
    later(std::move(done),
          [this, number, offset, bytes_max] { return store_.read_snapshot(number, offset, bytes_max); });
  }
  void receive(raft::SnapshotPiece /*piece*/, PieceDone /*done*/) override { FAIL() << "it has no peers"; }

  [[nodiscard]] std::vector<raft::Index> checkpoints() const override { return store_.checkpoints(); }
  [[nodiscard]] storage::IdRuns id_runs() const override { return store_.id_runs(); }
  [[nodiscard]] raft::Index snapshot_index() const override { return store_.snapshot_index(); }
  [[nodiscard]] raft::Index first_index() const override { return store_.first_index(); }
  [[nodiscard]] std::shared_ptr<storage::PackStore> packs() const override { return store_.packs(); }
  [[nodiscard]] std::shared_ptr<storage::ObjectStore> bucket() const override { return owner_.bucket; }
  /// Those of the store, and one more that the last roll() has ended.
  [[nodiscard]] std::vector<storage::LogFile> log_files() const override {
    std::vector<storage::LogFile> files = store_.log_files();
    const raft::Index first = files.empty() ? store_.first_index() : files.back().end;
    if (rolled_to_ > first) { files.push_back({.first = first, .end = rolled_to_, .bytes = 0}); }
    return files;
  }
  [[nodiscard]] std::uint64_t log_bytes() const override { return owner_.log_bytes; }
  [[nodiscard]] storage::DiskSpace space(std::uint64_t bytes) const override { return store_.space(bytes); }

 private:
  [[nodiscard]] std::deque<std::move_only_function<void()>>& queue_of(Lane lane) {
    if (lane == Lane::fetches) { return owner_.fetching_; }
    if (lane == Lane::drafting && owner_.holds_drafts) { return owner_.held_drafts; }
    return lane == Lane::building || lane == Lane::drafting ? owner_.building_ : owner_.tasks_;
  }
  template <class Answer, class Work>
  void later(Answer done, Work work) {
    owner_.tasks_.emplace_back([done = std::move(done), work = std::move(work)]() mutable { done(work()); });
  }

  PackedNode& owner_;
  sim::SimLogStore& store_;
  raft::Index rolled_to_;
};

PackedNode::PackedNode(std::function<void(NodeConfig&)> adapt, std::shared_ptr<sim::MemoryBucket> own_bucket)
    : bucket(std::move(own_bucket)), adapt_(std::move(adapt)) {
  create_cluster();
  restart();
}

void PackedNode::create_cluster() {
  raft::Entry config{.index = raft::Index{1},
                     .term = raft::Term{1},
                     .command = raft::Command::config,
                     .checksum = 0,
                     .data = wire::encode(config_of({"n1"}))};
  config.checksum = wire::entry_checksum(config.command, config.data.view());
  EXPECT_TRUE(sim::SimLogStore::open(image, "n1").value()->create_cluster("c", config).has_value());
}

void PackedNode::restart_on_old_log(std::vector<raft::Entry> entries) {
  node.reset();
  store_.reset();
  image = sim::SimDisk("n1", 1);
  create_cluster();
  entries.insert(entries.begin(), level_entry(wire::Level::guarded_rows));
  for (raft::Index index{1}; raft::Entry & entry : entries) { entry.index = index = index.next(); }
  const storage::LogWrite write{.hard_state = {}, .truncate_from = {}, .entries = entries};
  EXPECT_TRUE(sim::SimLogStore::open(image, "n1").value()->append({&write, 1}).has_value());
  restart();
}

PackedNode::~PackedNode() {
  node.reset();
}

void PackedNode::restart() {
  node.reset();
  tasks_.clear();
  building_.clear();
  held_drafts.clear();
  fetching_.clear();
  store_.reset();
  store_ = sim::SimLogStore::open(image, "n1").value();
  disk_ = std::make_unique<QueuedDisk>(*this);
  NodeConfig config;
  config.name = "n1";
  config.members = {"n1"};
  config.random = {.boot_nonce = 42, .seed = 7};
  config.packs.after_ms = 1'000;
  if (adapt_) { adapt_(config); }
  NodeEvents events;
  events.notice = [this](const std::string& text) { notices.push_back(text); };
  // Tables are handed out only if somebody takes them.
  events.tokens = [](const auto& /*table*/) {};
  events.revoked = [](const auto& /*table*/) {};
  events.senders = [](const auto& /*table*/) {};
  events.unsettled = [this] { wants_turn_ = true; };
  node = std::make_unique<Node>(std::move(config), store_->identity(), store_->recovered(), *disk_, network_, clock,
                                nullptr, std::move(events));
  const bool built = std::exchange(builds, true);  // a start may have to index the packs
  node->start();
  settle();
  builds = built;
  pass_ms(1'000);
}

Disk& PackedNode::disk() {
  return *disk_;
}

void PackedNode::settle() {
  while (wants_turn_ || !tasks_.empty() || (builds && !building_.empty()) || (fetches && !fetching_.empty())) {
    if (std::exchange(wants_turn_, false)) {
      node->settle();
      continue;
    }
    auto& slower = fetches && !fetching_.empty() ? fetching_ : building_;
    auto& queue = tasks_.empty() ? slower : tasks_;
    auto task = std::move(queue.front());
    queue.pop_front();
    task();
  }
}

void PackedNode::pass_ms(std::uint64_t ms) {
  for (; ms >= 10; ms -= 10) {
    clock.pass_ms(10);
    node->tick();
    settle();
  }
}

void PackedNode::pack_all() {
  const auto is_done = [this] {
    return std::max(shelf().last_position, state().removed_to()) == state().last_position() &&
           !state().ids().first_claims() && state().local_packs().jobs().empty();
  };
  for (int round = 0; round < 1'000 && !is_done(); ++round) { pass_ms(100); }
  ASSERT_TRUE(is_done()) << node->status().why;
}

wire::Outcome PackedNode::write(WriteRequest request) {
  std::optional<wire::Outcome> outcome;
  node->write(std::move(request), 1'000, [&outcome](wire::Outcome answer) { outcome = std::move(answer); });
  settle();
  return outcome.value();
}

std::vector<std::string> PackedNode::read(const std::vector<std::string>& patterns, const From& from,
                                          ReadLimits limits) {
  const Selector selector = test::selector_of(patterns);
  std::optional<ReadState> next;
  node->start_read(selector, from, [&next](const auto& start) { next = start.value().state; });
  settle();
  std::vector<std::string> lines;
  for (bool is_at_end = false; !is_at_end;) {
    std::optional<ReadBatch> batch;
    node->read(selector, next.value(), limits, [&batch](auto read) { batch = std::move(read).value(); });
    settle();
    if (batch.value().removed) { lines.push_back("gap to " + std::to_string(batch->removed->to.value)); }
    EXPECT_LE(batch->events.size(), limits.events_max);
    for (const ReadEvent& event : batch->events) {
      const wire::EventView view = event.view();
      std::string& line = lines.emplace_back(view.topic);
      for (const std::uint64_t number : {event.offset.value, event.position.value, event.time_ms}) {
        line.append(" ").append(std::to_string(number));
      }
      for (const std::string_view text : {view.source, view.id, view.key, view.content_type, view.body}) {
        line.append("|").append(text);
      }
      for (const wire::Header& header : view.headers) {
        line.append("|").append(header.name).append("=").append(header.value);
      }
    }
    next = batch->next;
    is_at_end = batch->up_to_date;
  }
  return lines;
}

std::vector<GroupInfo> PackedNode::groups() {
  std::vector<GroupInfo> all;
  node->feature<ConsumerGroups>().groups({}, [&all](std::vector<GroupInfo> found) { all = std::move(found); });
  settle();
  return all;
}

std::string PackedNode::find_id(const wire::IdClaim& id) {
  std::string text;
  node->find_id(id, [&text](const auto& found) { text = found.value() ? text_of(**found) : "unknown"; });
  settle();
  return text;
}

}  // namespace weir::broker::test

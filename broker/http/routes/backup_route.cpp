// GET /v1/backup: streams everything that this node had applied when the request was answered (wire/README.md).
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <chrono>
#include <map>
#include <utility>

#include "broker/core/features/backups/backups.hpp"
#include "broker/http/api/answers.hpp"
#include "broker/http/api/publish_request.hpp"
#include "broker/http/connection/body_writer.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/http/routes/consistency.hpp"
#include "broker/http/routes/operations.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "values/typed.hpp"

namespace weir::broker::http {

namespace asio = boost::asio;

namespace {

/// How many backups may run at once. Each reads the disk as fast as its client reads, beside readers and followers.
constexpr std::uint64_t kBackupsMax = 2;
/// The size of one read of the disk and one write to the client. A backup holds it twice: as read and as sent.
constexpr std::size_t kPartBytes = std::size_t{1} << 20U;
/// An erasure takes a step this often.
constexpr std::chrono::milliseconds kHoldRetryPause{200};

constexpr auto kRefer =
    in::flag("refer", "Leave out the events that are only in the bucket.").like("false").otherwise(false);

/// Holds one of the kBackupsMax places for as long as it lives.
class BackupPlace {
 public:
  explicit BackupPlace(HttpMetrics::Count& open) : open_(open), taken_(open.fetch_add(1) < kBackupsMax) {}
  ~BackupPlace() { open_.fetch_sub(1); }
  BackupPlace(const BackupPlace&) = delete;
  BackupPlace& operator=(const BackupPlace&) = delete;
  [[nodiscard]] bool taken() const { return taken_; }

 private:
  HttpMetrics::Count& open_;
  const bool taken_;
};

/// By number.
using EvictedPacks = std::map<std::uint64_t, EvictedPack>;

/// What the parts of a backup share.
struct Backup {
  std::shared_ptr<Connection> connection;
  BodyWriter writer;
  wire::BackupWriter text;
  wire::BackupHead head;
  EvictedPacks evicted;  ///< to be downloaded
  std::shared_ptr<const raft::Index> hold;

  /// A stopping broker does not wait for backups: the client can take another one.
  [[nodiscard]] bool abandoned() const {
    return connection->gone() || connection->draining() || !connection->visitor().is_admitted();
  }
  [[nodiscard]] asio::awaitable<bool> write(std::string bytes) { return writer.write(writer.piece(std::move(bytes))); }
};

Response backup_head(const wire::BackupHead& head) {
  Response response{.content_type = "application/octet-stream"};
  response.add_header("Content-Disposition", "attachment; filename=\"weir-" + head.cluster_id + "-" +
                                                 std::to_string(head.index.value) + ".backup\"");
  response.add_header("Weir-Epoch", head.epoch);
  response.add_header("Weir-Applied", std::to_string(head.position.value));
  return response;
}

/// Returns false if the client left or the snapshot can no longer be read.
asio::awaitable<bool> write_snapshot(std::shared_ptr<Backup> backup, storage::SnapshotData data) {
  std::string begin = backup->text.snapshot(data.snapshot);
  bool written = co_await backup->write(std::move(begin));
  std::uint64_t offset = 0;
  while (written) {
    offset += data.data.size();
    std::string piece = backup->text.piece(data.data.view());
    written = co_await backup->write(std::move(piece));
    if (!written || offset == data.snapshot.size) { break; }
    auto next = co_await backup->connection->thread().gateway().call(&Backups::read_snapshot, data.snapshot.number,
                                                                     offset, kPartBytes);
    if (!next || backup->abandoned()) { co_return false; }
    data = *std::move(next);
  }
  co_return written;
}

asio::awaitable<bool> write_entries(std::shared_ptr<Backup> backup, raft::Index first) {
  const raft::Index last = backup->head.index;
  while (first <= last) {
    auto entries =
        co_await backup->connection->thread().gateway().call(&Backups::read_entries, first, last, kPartBytes);
    if (!entries || backup->abandoned()) { co_return false; }
    first = entries->back().index.next();
    std::string bytes = backup->text.entries(*entries);
    entries->clear();
    const bool written = co_await backup->write(std::move(bytes));
    if (!written) { co_return false; }
  }
  co_return true;
}

asio::awaitable<bool> write_packs(std::shared_ptr<Backup> backup) {
  for (const auto& each : backup->evicted) {
    const auto pack = co_await backup->connection->thread().gateway().call(&Backups::download_pack, each.second);
    if (!pack) { co_return false; }
    for (std::size_t sent = 0; sent < pack->size(); sent += kPartBytes) {
      std::string bytes = backup->text.pack(each.first, pack->size(), pack->view().substr(sent, kPartBytes));
      const bool written = co_await backup->write(std::move(bytes));
      if (!written || backup->abandoned()) { co_return false; }
    }
  }
  co_return true;
}

/// Adds the packs that are evicted now.
asio::awaitable<std::expected<EvictedPacks, Failure>> with_evicted(std::shared_ptr<NetThread> thread,
                                                                   EvictedPacks known) {
  const auto packs = co_await thread->gateway().call(&Backups::list_evicted);
  if (!packs) { co_return std::unexpected(unfit(packs.error().text)); }
  for (const EvictedPack& pack : *packs) { known.insert_or_assign(pack.number, pack); }
  const NodeStatus status = co_await thread->gateway().call(&Node::status);
  if (!known.empty() && (!status.bucket.is_configured || status.bucket.is_down)) {
    co_return std::unexpected(bucket_unavailable(
        "a whole backup needs the events that are only in the bucket; try again later, or let it refer to the bucket"));
  }
  co_return known;
}

/// The last steps of an erasure take a moment, which a backup can wait for. Null: it has not ended in time.
asio::awaitable<std::shared_ptr<const raft::Index>> wait_for_hold(std::shared_ptr<NetThread> thread,
                                                                  std::uint32_t timeout_ms) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds(timeout_ms);
  const auto executor = co_await asio::this_coro::executor;
  asio::steady_timer pause(executor);
  auto hold = co_await thread->gateway().call(&Backups::hold_log);
  while (hold == nullptr && std::chrono::steady_clock::now() < deadline) {
    pause.expires_after(kHoldRetryPause);
    co_await pause.async_wait(asio::use_awaitable);
    hold = co_await thread->gateway().call(&Backups::hold_log);
  }
  co_return hold;
}

/// False: it was cut off.
asio::awaitable<bool> write_backup(std::shared_ptr<Backup> backup, storage::SnapshotData snapshot) {
  std::string begin =
      backup->writer.head(backup_head(backup->head)) + backup->writer.piece(backup->text.head(backup->head));
  bool whole = co_await backup->writer.write(std::move(begin));
  const raft::Index first = snapshot.snapshot.index.next();
  if (whole && snapshot.snapshot.index != raft::Index{}) {
    whole = co_await write_snapshot(backup, std::move(snapshot));
  }
  if (whole) { whole = co_await write_entries(backup, first); }
  backup->hold.reset();
  if (whole) { whole = co_await write_packs(backup); }
  if (!whole) {
    co_return false;  // without the end mark, nobody accepts it as a backup
  }
  std::string end = backup->writer.piece(backup->text.end()) + backup->writer.end();
  co_return co_await backup->writer.write(std::move(end));
}

Answer backup_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  const bool refers = request->inputs[kRefer];
  const BackupPlace place(connection->http().metrics().backups_open);
  if (!place.taken()) {
    co_return to_response(overloaded("this node is writing " + std::to_string(kBackupsMax) +
                                     " backups already; ask another node, or try again later")
                              .because_of(Limit::backups));
  }
  const auto confirmed = co_await confirm_read(connection, request);
  if (!confirmed) { co_return to_response(confirmed.error()); }
  Gateway& gateway = connection->thread().gateway();
  // Otherwise the entries behind the snapshot would be packed and removed while it is sent.
  auto hold = co_await wait_for_hold(connection->thread_ptr(), timeout_ms_of(*request, connection->thread()));
  if (hold == nullptr) {
    co_return to_response(overloaded("this node is erasing deleted events; ask another node, or try again later"));
  }
  std::expected<EvictedPacks, Failure> evicted;
  if (!refers) { evicted = co_await with_evicted(connection->thread_ptr(), *evicted); }
  // Read the snapshot first: the state applied when the head is taken then includes it.
  auto snapshot = co_await gateway.call(&Backups::read_snapshot, 0U, 0U, kPartBytes);
  if (!snapshot) { co_return to_response(unfit("the newest snapshot cannot be read: " + snapshot.error().text)); }
  if (!refers && evicted) { evicted = co_await with_evicted(connection->thread_ptr(), *evicted); }
  if (!evicted) { co_return to_response(evicted.error()); }
  auto head = co_await gateway.call(&Backups::head);
  if (!head) { co_return to_response(unfit(std::move(head.error()))); }
  auto backup = std::make_shared<Backup>(Backup{.connection = connection,
                                                .writer = BodyWriter(connection, request),
                                                .text = {},
                                                .head = *head,
                                                .evicted = *std::move(evicted),
                                                .hold = std::move(hold)});
  connection->watch();
  const bool is_whole = co_await write_backup(backup, *std::move(snapshot));
  connection->end_watch();
  Response sent = already_sent();
  sent.outcome = is_whole ? "whole" : "cut off";
  co_return sent;
}

}  // namespace

constexpr Operation kBackupOperation{
    .handle = backup_route,
    .inputs = {in::kTimeout, kRefer, in::kConsistency},
    .description = R"json({
  "summary": "Download a consistent copy of everything",
  "headers": ["Weir-Epoch", "Weir-Applied"],
  "responses": {"200": {"description": "A stream for `weir restore`.", "content": {"application/octet-stream": {"schema": {"type": "string"}}}}}
})json",
};

}  // namespace weir::broker::http

#include "broker/app/copy_commands.hpp"

#include <unistd.h>

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "broker/app/backup_input.hpp"
#include "broker/app/bucket_restore.hpp"
#include "broker/app/given_up_packs.hpp"
#include "broker/app/restore.hpp"
#include "broker/config/config.hpp"
#include "broker/process/process.hpp"
#include "broker/runtime/time_text.hpp"
#include "broker/s3/s3_client.hpp"
#include "values/time.hpp"

namespace weir::broker {
namespace {

/// Exit code 1 (clients/cli/README.md).
constexpr int kRefused = 1;
constexpr std::chrono::seconds kProgressEvery{1};

/// A closed pipe must not end a command that changes a folder. The error is reported when the command has returned.
void say(std::FILE* stream, const std::string& line) {
  std::signal(SIGPIPE, SIG_IGN);
  static_cast<void>(std::fputs((line + "\n").c_str(), stream));
  static_cast<void>(std::fflush(stream));
}

/// Damaged data is a refusal (exit code 1); a wrong call is a usage error (exit code 2).
void fail(const storage::Error& error, const std::function<void(int exit_code)>& report) {
  if (is_usage(error)) { throw std::runtime_error(error.text); }
  say(stderr, "weir: " + error.text);
  report(kRefused);
}

std::string place_text(const LogContents& contents) {
  return "entry " + std::to_string(contents.index.value) + " of term " + std::to_string(contents.term.value) + ", " +
         to_text(contents);
}

void warn_of_fencing(const RestoredProducers& fenced) {
  if (fenced.ids.empty()) { return; }
  say(stderr,
      "warning: this fences Kafka's transactional producers (" + std::to_string(fenced.ids.size()) +
          ") and aborts their open transactions (" + std::to_string(fenced.open) +
          "), which may lack later records; if this log has all that they sent, --keep-transactions keeps them");
}

void add_keep_transactions(CLI::App& verb, Transactors& transactors) {
  verb.add_flag_callback(
      "--keep-transactions", [&transactors] { transactors = Transactors::keep; },
      "Do not fence Kafka's transactional producers; safe only if the log has all that they sent");
}

void print_new_life(const NewCluster& life) {
  warn_of_fencing(life.fenced);
  say(stdout, "before: cluster " + life.before.config.cluster_id + " epoch " + life.before.config.epoch + ", " +
                  place_text(life.before));
  say(stdout, "after:  cluster " + life.after.config.cluster_id + " epoch " + life.after.config.epoch + ", " +
                  place_text(life.after));
}

/// Shows on a terminal how much of a backup has been read.
class RestoreProgress {
 public:
  void add(std::size_t bytes) {
    bytes_ += bytes;
    const auto now = std::chrono::steady_clock::now();
    if (now < next_ || ::isatty(STDERR_FILENO) != 1) { return; }
    next_ = now + kProgressEvery;
    static_cast<void>(std::fprintf(stderr, "\r%llu MiB restored\r", static_cast<unsigned long long>(bytes_ >> 20U)));
  }

 private:
  std::uint64_t bytes_ = 0;
  std::chrono::steady_clock::time_point next_ = std::chrono::steady_clock::now() + kProgressEvery;
};

/// The arguments of `weir restore`.
struct RestoreCall {
  std::string file;
  std::string from_bucket;
  std::string cluster;
  std::string until;
  bool refers = false;
  bool verifies = false;
  bool gives_up_packs = false;
  Transactors transactors = Transactors::fence;
  std::vector<const CLI::Option*> settings;
};

using GivenFlags = std::map<std::string, std::string, std::less<>>;

GivenFlags given_among(std::span<const CLI::Option* const> flags) {
  GivenFlags given;
  for (const CLI::Option* flag : flags) {
    if (flag->count() > 0) { given.emplace(flag->get_lnames().front(), flag->results().back()); }
  }
  return given;
}

RestoreOptions restore_options(const RestoreCall& call) {
  GivenFlags given = given_among(call.settings);
  if (!call.from_bucket.empty()) { given.emplace("bucket-url", call.from_bucket); }
  const auto config = load_settings(
      sources_of(std::move(given)),
      {"data", "node", "disk.segment_bytes", "bucket.url", "bucket.region", "bucket.ca", "bucket.credentials_file",
       "bucket.allow_http", "bucket.addressing", "bucket.proxy", "bucket.encryption", "bucket.kms_key"});
  if (!config) { throw std::runtime_error(config.error().text); }
  RestoreOptions options{.folder = config->data, .node = config->node.name, .segment_bytes = config->segment_bytes};
  options.warn = [](const std::string& text) { say(stderr, "warning: " + text); };
  options.copies_objects = !call.refers;
  options.gives_up_packs = call.gives_up_packs;
  options.transactors = call.transactors;
  if (config->bucket.url.empty()) { return options; }
  auto bucket = open_bucket(config->bucket);
  if (!bucket) { throw std::runtime_error(bucket.error().text); }
  options.bucket = *std::move(bucket);
  return options;
}

std::expected<NewCluster, storage::Error> restore_file(const std::string& file, RestoreOptions options) {
  BackupInput input(file);
  RestoreProgress progress;
  const BackupSource source = [&input, &progress](std::size_t bytes_max) {
    auto bytes = input.read(bytes_max);
    if (bytes) { progress.add(bytes->size()); }
    return bytes;
  };
  options.begun = [](const wire::BackupHead& head) {
    say(stderr, "a backup of cluster " + head.cluster_id + ", written by " + head.node + " at position " +
                    std::to_string(head.position.value) + ", its newest event of " + format_time(head.time_ms));
  };
  return restore_backup(source, options);
}

std::expected<NewCluster, storage::Error> restore_bucket(const RestoreCall& call, RestoreOptions options) {
  const auto until_ms = values::parse_time(call.until);
  if (!call.until.empty() && !until_ms) {
    throw std::runtime_error("--until must be a time such as 2026-11-20T22:50:00Z, not " +
                             values::quoted_time(call.until));
  }
  options.begun = [](const wire::BackupHead& head) {
    say(stderr, "a state of cluster " + head.cluster_id + " at position " + std::to_string(head.position.value) +
                    ", of " + format_time(head.time_ms) + ", and the log behind it");
  };
  const Verify verify = call.verifies ? Verify::all : Verify::directory_and_ids;
  return restore_from_bucket({.cluster_id = call.cluster, .until_ms = until_ms, .verify = verify}, options);
}

void restore(const RestoreCall& call, const std::function<void(int exit_code)>& report) {
  if (call.file.empty() == call.from_bucket.empty()) {
    throw std::runtime_error("FILE is required, or --from-bucket URL in its place");
  }
  const RestoreOptions options = restore_options(call);
  const auto life = call.file.empty() ? restore_bucket(call, options) : restore_file(call.file, options);
  if (!life) { return fail(life.error(), report); }
  say(stderr, "the restored log ends at " + format_time(life->before.time_ms) + ", at position " +
                  std::to_string(life->before.position.value));
  print_new_life(*life);
  say(stderr, "restored; start it with: weir serve --data " + options.folder + " --node " + options.node +
                  (options.bucket == nullptr ? "" : " and the same settings for the bucket") +
                  (call.refers ? ", and --bucket-read-only" : "") + "; cursors of the old cluster behind position " +
                  std::to_string(life->before.position.value) + " are refused (410 epoch-changed)");
  say(stderr,
      "soon after this start, events that are older than their retention are deleted, and idle topics and keys with "
      "a ttl expire; to keep them all, start with --retention-paused");
}

void add_restore(CLI::App& root, const std::function<void(int exit_code)>& report) {
  auto call = std::make_shared<RestoreCall>();
  CLI::App* verb =
      root.add_subcommand("restore", "Create a new cluster of one node from a backup or a bucket, offline");
  verb->add_option("FILE", call->file,
                   "The backup file, plain or compressed with gzip or zstd; '-' reads standard input");
  CLI::Option* from =
      verb->add_option("--from-bucket", call->from_bucket, "Restore from the bucket at this URL, in place of FILE");
  verb->add_option("--cluster", call->cluster, "The cluster's id, if the bucket has several")->needs(from);
  verb->add_option("--until", call->until, "Leave out what was written after this time")->needs(from);
  verb->add_flag("--verify", call->verifies, "Also download and verify the events of every pack")->needs(from);
  verb->add_flag("--give-up-packs", call->gives_up_packs, "Do without lost packs; a run without it says what would go")
      ->needs(from);
  verb->add_flag("--refer", call->refers, "For a drill: use the old cluster's objects in place of copying them");
  add_keep_transactions(*verb, call->transactors);
  call->settings = {
      verb->add_option("--data", "Folder for the node's log: empty, or new; default: as for 'weir serve'"),
      verb->add_option("--node", "The node's name; default: as for 'weir serve'"),
      verb->add_option("--bucket-url", "For a backup that refers to the bucket; default: as for 'weir serve'")
          ->excludes(from),
      verb->add_option("--bucket-region", "As for 'weir serve'"),
      verb->add_option("--bucket-ca", "As for 'weir serve'"),
      verb->add_option("--bucket-credentials-file", "As for 'weir serve'"),
      verb->add_option("--bucket-addressing", "As for 'weir serve'"),
      verb->add_option("--bucket-proxy", "As for 'weir serve'"),
      verb->add_option("--bucket-encryption", "As for 'weir serve'"),
      verb->add_option("--bucket-kms-key", "As for 'weir serve'"),
      verb->add_flag("--bucket-allow-http")->description("As for 'weir serve'")};
  verb->callback([call, report] { restore(*call, report); });
}

void recover(const std::string& folder, Recover how, Transactors transactors,
             const std::function<void(int exit_code)>& report) {
  const auto life = recover_folder(folder, how, transactors, [](const std::string& line) { say(stdout, line); });
  if (!life) { return fail(life.error(), report); }
  if (how == Recover::go) {
    print_new_life(*life);
    say(stderr,
        "recovered: a cluster of one. Start it without the old --peers, then add members with empty data folders. "
        "Never start the other nodes of the old cluster again with their old data");
    return;
  }
  say(stdout, "found: cluster " + life->before.config.cluster_id + " epoch " + life->before.config.epoch + ", " +
                  place_text(life->before));
  warn_of_fencing(life->fenced);
  say(stderr,
      "This would make the folder a new cluster of one. Events that this node did not have are lost, even if they were "
      "acknowledged. Events that it had are kept, even if they were never committed. Recent cursors become invalid. If "
      "several nodes are left, choose the one with the highest term, and among these the one with the highest entry. "
      "Any other loses the events between its position and that one's. "
      "Never do this while a majority can come back. To do it, add --yes");
  report(kRefused);
}

}  // namespace

Config offline_config(std::initializer_list<const CLI::Option*> flags) {
  auto config = load_settings(sources_of(given_among(flags)), {"data", "node", "disk.segment_bytes"});
  if (!config) { throw std::runtime_error(config.error().text); }
  return std::move(*config);
}

int give_up_offline(const std::string& folder, std::uint64_t pack, Recover how) {
  const auto loss = give_up_pack_file(folder, pack, how);
  if (!loss) {
    fail(loss.error(), [](int /*exit_code*/) {});
    return kRefused;
  }
  std::string packs = loss->packs.size() == 1 ? "pack" : "packs";
  for (const std::uint64_t number : loss->packs) { packs += " " + std::to_string(number); }
  const std::string lost = loss_text(loss->floors);
  say(stdout, how == Recover::go ? "gave up " + packs + " and " + lost : "giving up " + packs + " loses " + lost);
  if (loss->exact_to) {
    say(stderr,
        "warning: behind position " + std::to_string(loss->exact_to->value) +
            ", the log may repeat an id of a lost pack. That event then counts as new, so later events get other "
            "offsets than were acknowledged, and later conditional writes and commits may end otherwise. Cursors "
            "behind that position are refused (410 epoch-changed)");
  }
  if (how == Recover::go) {
    print_new_life(loss->life);
    return 0;
  }
  say(stderr, "weir: nothing was changed; --yes does it, which cannot be undone, and gives the cluster a new id");
  return kRefused;
}

void add_copy_commands(CLI::App& root, const std::function<void(int exit_code)>& report) {
  add_restore(root, report);

  CLI::App* recovering =
      root.add_subcommand("recover", "If a majority is lost for good: make this stopped node a new cluster of one");
  const CLI::Option* left = recovering->add_option("--data", "Folder of the node's log; default: as for 'weir serve'");
  auto yes = std::make_shared<bool>(false);
  recovering->add_flag("--yes", *yes, "Do it; without this flag, only show what was found");
  auto transactors = std::make_shared<Transactors>(Transactors::fence);
  add_keep_transactions(*recovering, *transactors);
  recovering->callback([left, yes, transactors, report] {
    recover(offline_config({left}).data, *yes ? Recover::go : Recover::look, *transactors, report);
  });
}

}  // namespace weir::broker

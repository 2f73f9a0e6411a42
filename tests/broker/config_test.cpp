#include "broker/config/config.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sched.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <string>
#include <thread>

#include "broker/process/process_memory.hpp"
#include "broker/process/processors.hpp"
#include "values/secret.hpp"

namespace weir::broker {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using Texts = std::map<std::string, std::string, std::less<>>;

std::expected<LoadedConfig, values::InputError> load(Texts flags, const Texts& environment = {}) {
  return load_config({.flags = std::move(flags), .environment = [environment](const std::string& name) {
                        const auto found = environment.find(name);
                        return found == environment.end() ? std::nullopt : std::optional(found->second);
                      }});
}

std::string error_of(Texts flags, Texts environment = {}) {
  const auto loaded = load(std::move(flags), std::move(environment));
  return loaded ? "(no error)" : loaded.error().text;
}

EffectiveSetting effective(const LoadedConfig& loaded, const std::string& key) {
  const auto found = std::ranges::find(loaded.settings, key, &EffectiveSetting::key);
  return found == loaded.settings.end() ? EffectiveSetting{} : *found;
}

/// A TOML file that goes with the test.
class TomlFile {
 public:
  explicit TomlFile(const std::string& text) {
    const auto* test = ::testing::UnitTest::GetInstance()->current_test_info();
    path_ = ::testing::TempDir() + "weir_" + test->name() + ".toml";
    std::ofstream(path_) << text;
  }
  ~TomlFile() { std::filesystem::remove(path_); }
  TomlFile(const TomlFile&) = delete;
  TomlFile& operator=(const TomlFile&) = delete;
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  std::string path_;
};

TEST(Config, DefaultsAreASingleNodeOnLoopback) {
  const auto loaded = load({});
  ASSERT_TRUE(loaded) << loaded.error();
  const Config& config = loaded->config;
  EXPECT_EQ(config.node.name, "n1");
  EXPECT_EQ(config.http.text(), "127.0.0.1:7400");
  EXPECT_EQ(config.raft.text(), "127.0.0.1:7401");
  EXPECT_EQ(config.node.members, std::vector<std::string>{"n1"});
  EXPECT_EQ(config.node.http_address, "127.0.0.1:7400");
  EXPECT_EQ(config.node.raft_address, "127.0.0.1:7401");
  EXPECT_EQ(config.data, "./weir-data");
  EXPECT_GE(config.net_threads, 1U);
  EXPECT_EQ(config.node.heartbeat_ms, 50U);
  EXPECT_EQ(config.limits.header_bytes_max, 16U << 10U);
  for (const EffectiveSetting& setting : loaded->settings) { EXPECT_THAT(setting.origin, HasSubstr("default")); }
}

TEST(Config, FlagBeatsEnvironmentBeatsFileBeatsDefault) {
  const TomlFile file("data = '/file'\n[raft]\nheartbeat_ms = 60\nelection_timeout_min_ms = 200\ntick_ms = 20\n");
  const auto loaded = load({{"config", file.path()}, {"heartbeat-ms", "80"}},
                           {{"WEIR_HEARTBEAT_MS", "70"}, {"WEIR_ELECTION_TIMEOUT_MIN_MS", "220"}});
  ASSERT_TRUE(loaded) << loaded.error();
  EXPECT_EQ(loaded->config.node.heartbeat_ms, 80U);
  EXPECT_EQ(loaded->config.node.election_timeout_min_ms, 220U);
  EXPECT_EQ(loaded->config.node.tick_ms, 20U);
  EXPECT_EQ(loaded->config.node.election_timeout_max_ms, 300U);
  EXPECT_EQ(effective(*loaded, "raft.heartbeat_ms").origin, "flag --heartbeat-ms");
  EXPECT_EQ(effective(*loaded, "raft.election_timeout_min_ms").origin, "environment WEIR_ELECTION_TIMEOUT_MIN_MS");
  EXPECT_EQ(effective(*loaded, "raft.tick_ms").origin, "file " + file.path() + " line 5");
  EXPECT_EQ(effective(*loaded, "raft.election_timeout_max_ms").origin, "default");
  EXPECT_EQ(effective(*loaded, "data").value, "/file");
}

TEST(Config, TheFileCanBeNamedByTheEnvironment) {
  const TomlFile file("node = 'n7'\n");
  const auto loaded = load({}, {{"WEIR_CONFIG", file.path()}});
  ASSERT_TRUE(loaded) << loaded.error();
  EXPECT_EQ(loaded->config.node.name, "n7");
}

TEST(Config, EverySettingIsShownAndHasItsOwnNames) {
  const auto loaded = load({});
  ASSERT_TRUE(loaded) << loaded.error();
  std::map<std::string, int, std::less<>> seen;
  for (const Setting& setting : settings()) {
    EXPECT_EQ(++seen[std::string(setting.key)], 1) << setting.key;
    for (const std::string& name : environment_names(setting)) { EXPECT_EQ(++seen[name], 1) << name; }
    EXPECT_FALSE(setting.text.help.empty()) << setting.key;
  }
  EXPECT_EQ(loaded->settings.size(), settings().size());
}

/// What stands in backquotes.
std::vector<std::string> literals(const std::string& text) {
  std::vector<std::string> found;
  for (std::size_t at = text.find('`'); at != std::string::npos; at = text.find('`', at + 1)) {
    const std::size_t end = text.find('`', at + 1);
    found.push_back(text.substr(at + 1, end - at - 1));
    at = end;
  }
  return found;
}

TEST(ConfigReference, NamesValuesThatCanBeSet) {
  for (const Setting& setting : settings()) {
    for (const std::string& value : literals(values_text(setting))) {
      Config config;
      const auto set = setting.set(config, value);
      EXPECT_TRUE(set) << setting.key << " = " << value << ": " << set.error();
    }
  }
}

TEST(ConfigReference, NamesTheDefaultsOfEveryNode) {
  const auto loaded = load({});
  ASSERT_TRUE(loaded) << loaded.error();
  for (const Setting& setting : settings()) {
    const std::string key(setting.key);
    const EffectiveSetting in_force = effective(*loaded, key);
    if (setting.text.preset.empty()) {
      EXPECT_EQ(in_force.origin, "default") << key << " follows from something: say from what";
      EXPECT_EQ(setting.show(Config{}), in_force.value) << key;
    }
  }
}

TEST(Config, WhatIsShownCanBeSetAgain) {
  const auto loaded = load({{"peers", "n1=127.0.0.1:7401,n2=127.0.0.1:7501"}, {"node", "n1"}});
  ASSERT_TRUE(loaded) << loaded.error();
  for (const Setting& setting : settings()) {
    Config copy;
    const std::string shown = effective(*loaded, std::string(setting.key)).value;
    if (shown.empty()) { continue; }
    const auto set = setting.set(copy, shown);
    ASSERT_TRUE(set) << setting.key << ": " << set.error();
    EXPECT_EQ(setting.show(copy), shown) << setting.key;
  }
}

TEST(Config, LimitsFollowFromTheMemoryUnlessTheyAreSet) {
  constexpr std::size_t kMiB = std::size_t{1} << 20U;
  const auto loaded = load({{"limit-memory", "200MiB"}, {"limit-entry-cache-bytes", "20MiB"}});
  ASSERT_TRUE(loaded) << loaded.error();
  const Config& config = loaded->config;
  EXPECT_EQ(config.memory_max, 200 * kMiB);
  EXPECT_EQ(config.limits.bodies_bytes_max, 50 * kMiB);
  EXPECT_EQ(config.node.checkpoints.ids_bytes, 25 * kMiB);
  EXPECT_EQ(config.node.entry_cache_bytes, 20 * kMiB);
  EXPECT_GE(config.node.pending.bytes_max, wire::kBatchBytesMax);
  EXPECT_LT(config.limits.connections_max, 10'000U);
  EXPECT_EQ(effective(*loaded, "limits.bodies_bytes").origin, "default (limits.memory)");
  EXPECT_EQ(effective(*loaded, "limits.entry_cache_bytes").origin, "flag --limit-entry-cache-bytes");
  EXPECT_THAT(error_of({{"limit-memory", "64MiB"}}), AllOf(HasSubstr("limits.memory"), HasSubstr("at least 128MiB")));
}

TEST(Config, MemoryIsWhatTheMachineOrItsContainerAllows) {
  const std::filesystem::path root = ::testing::TempDir() + "weir_memory_allowed";
  const auto write = [&root](const std::string& file, const std::string& text) {
    std::filesystem::create_directories((root / file).parent_path());
    std::ofstream(root / file) << text;
  };
  constexpr std::uint64_t kMiB = std::uint64_t{1} << 20U;
  write("proc/meminfo", "MemTotal:        8388608 kB\nMemFree: 1 kB\n");
  EXPECT_EQ(memory_allowed(root), 8192 * kMiB);
  write("proc/self/cgroup", "0::/pods/one\n");
  write("sys/fs/cgroup/pods/one/memory.max", "max\n");
  EXPECT_EQ(memory_allowed(root), 8192 * kMiB);
  write("sys/fs/cgroup/pods/memory.max", std::to_string(512 * kMiB));
  EXPECT_EQ(memory_allowed(root), 512 * kMiB) << "a group's parent limits it too";
  write("sys/fs/cgroup/pods/one/memory.high", std::to_string(384 * kMiB));
  EXPECT_EQ(memory_allowed(root), 384 * kMiB) << "the kernel throttles a group above this";
  write("proc/self/cgroup", "5:cpu,cpuacct:/x\n4:memory:/elsewhere/on/the/host\n");
  write("sys/fs/cgroup/memory/memory.limit_in_bytes", std::to_string(256 * kMiB));
  EXPECT_EQ(memory_allowed(root), 256 * kMiB) << "version 1, in a container";
  std::filesystem::remove_all(root);
}

TEST(Config, ProcessorsAreWhatAffinityAndQuotasAllow) {
  const std::filesystem::path root = ::testing::TempDir() + "weir_processors_allowed";
  const auto write = [&root](const std::string& file, const std::string& text) {
    std::filesystem::create_directories((root / file).parent_path());
    std::ofstream(root / file) << text;
  };
  const std::uint32_t all = processors_allowed(root);
  std::jthread([&root] {
    cpu_set_t one{};
    CPU_SET(static_cast<std::size_t>(::sched_getcpu()), &one);
    ASSERT_EQ(::sched_setaffinity(0, sizeof one, &one), 0);
    EXPECT_EQ(processors_allowed(root), 1U);
    EXPECT_EQ(load({}).value().config.node.packs.old_reads_bytes_per_s, std::size_t{16} << 20U)
        << "whatever the machine has";
  }).join();
  write("proc/self/cgroup", "0::/pods/one\n");
  write("sys/fs/cgroup/pods/one/cpu.max", "max 100000\n");
  EXPECT_EQ(processors_allowed(root), all);
  write("sys/fs/cgroup/pods/cpu.max", "150000 100000\n");
  EXPECT_EQ(processors_allowed(root), std::min(all, 2U)) << "a fraction is rounded up";
  write("sys/fs/cgroup/pods/cpu.max", "100000 100000\n");
  EXPECT_EQ(processors_allowed(root), 1U) << "a group's parent limits it too";
  write("proc/self/cgroup", "6:cpuset:/\n5:cpu,cpuacct:/elsewhere/on/the/host\n");
  write("sys/fs/cgroup/cpu/cpu.cfs_period_us", "100000\n");
  write("sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1\n");
  EXPECT_EQ(processors_allowed(root), all);
  write("sys/fs/cgroup/cpu/cpu.cfs_quota_us", "20000\n");
  EXPECT_EQ(processors_allowed(root), 1U) << "version 1, in a container";
  EXPECT_EQ(threads_beside_core(1), 1U);
  EXPECT_EQ(threads_beside_core(8), 7U);
  std::filesystem::remove_all(root);
}

TEST(Config, TheEnvironmentKnowsBothNamesAndSkipsEmptyOnes) {
  const auto loaded =
      load({}, {{"WEIR_DISK_DURABILITY", "os"}, {"WEIR_HTTP", ""}, {"WEIR_HTTP_LISTEN", "127.0.0.1:7499"}});
  ASSERT_TRUE(loaded) << loaded.error();
  EXPECT_EQ(effective(*loaded, "disk.durability").origin, "environment WEIR_DISK_DURABILITY");
  EXPECT_EQ(effective(*loaded, "http.listen").value, "127.0.0.1:7499");
  const auto both = load({}, {{"WEIR_NODE", "n2"}, {"WEIR_HTTP", "127.0.0.1:1"}, {"WEIR_HTTP_LISTEN", "127.0.0.1:2"}});
  ASSERT_TRUE(both) << both.error();
  EXPECT_EQ(effective(*both, "http.listen").value, "127.0.0.1:1") << "the flag's name counts";
  EXPECT_THAT(both->config.remarks, ElementsAre(HasSubstr("WEIR_HTTP wins")));
}

TEST(Config, VariablesThatAreNoSettingsAreNamedAndNeverRefused) {
  const auto loaded = load_config({.flags = {},
                                   .environment = {},
                                   .variables = {"WEIR_CONFIG", "WEIR_DISK_DURABILITY", "WEIR_DURABILTY", "WEIR_HTTP",
                                                 "WEIR_SERVER", "WEIR_SERVICE_HOST"}});
  ASSERT_TRUE(loaded) << loaded.error();
  EXPECT_THAT(loaded->config.remarks, ElementsAre(HasSubstr(": WEIR_DURABILTY, WEIR_SERVICE_HOST;")));
}

TEST(Config, AFolderInPlaceOfTheFileIsRefused) {
  EXPECT_THAT(error_of({{"config", ::testing::TempDir()}}), HasSubstr("it is a folder"));
  EXPECT_THAT(error_of({}, {{"WEIR_CONFIG", ::testing::TempDir()}}), HasSubstr("it is a folder"));
}

TEST(Config, AFileMayComeFromWindows) {
  const TomlFile marked("\xef\xbb\xbf[retention]\r\nage = \"7 days\"\r\n");
  const auto loaded = load({{"config", marked.path()}});
  ASSERT_TRUE(loaded) << loaded.error();
  EXPECT_EQ(effective(*loaded, "retention.age").value, "7d");
  const TomlFile utf16(std::string("\xff\xfe[\0r\0]\0", 8));
  EXPECT_THAT(error_of({{"config", utf16.path()}}), HasSubstr("iconv -f UTF-16"));
}

TEST(Config, AFolderForDataThatLostItsWayThroughAShellIsRefused) {
  EXPECT_THAT(error_of({}, {{"WEIR_DATA", "\"/no/such/folder\""}}), HasSubstr("it has quotes around it"));
  EXPECT_THAT(error_of({{"data", "/no/such/folder\r"}}), HasSubstr("blanks around it"));
  EXPECT_EQ(error_of({{"data", "/no/such folder"}}), "(no error)");
  for (const char* folder : {"~/no-such-folder", "$HOME/no-such-folder", "file:///no/such/folder", "C:\\no\\such"}) {
    EXPECT_THAT(error_of({}, {{"WEIR_DATA", folder}}), HasSubstr("write the whole path")) << folder;
  }
}

TEST(Config, ANameOfTheFlagInAFileIsPutRight) {
  const TomlFile file("retention-age = '7d'\n");
  EXPECT_THAT(error_of({{"config", file.path()}}), HasSubstr("in a file it is retention.age"));
}

TEST(Config, AnUnknownKeyOfTheFileIsNamed) {
  const TomlFile file("node = 'n1'\n[raft]\nheart_beat_ms = 60\n");
  EXPECT_THAT(error_of({{"config", file.path()}}),
              AllOf(HasSubstr("raft.heart_beat_ms"), HasSubstr(file.path()), HasSubstr("line 3")));
}

TEST(Config, AFileThatIsNoTomlIsNamedWithItsLine) {
  const TomlFile file("node = 'n1'\nhttp = = 1\n");
  EXPECT_THAT(error_of({{"config", file.path()}}), AllOf(HasSubstr(file.path()), HasSubstr("line 2")));
  EXPECT_THAT(error_of({{"config", "/no/such/weir.toml"}}), HasSubstr("/no/such/weir.toml"));
}

TEST(Config, AKeyThatNestsTooDeepIsRefusedBeforeItIsParsed) {
  std::string key = "a";
  for (int level = 0; level < 100'000; ++level) { key += ".a"; }
  const TomlFile file("node = 'n1'\n" + key + " = 1\n");
  EXPECT_THAT(error_of({{"config", file.path()}}), AllOf(HasSubstr("line 2"), HasSubstr("512 dots")));
}

TEST(Config, AValueOfAnotherKindIsRefused) {
  const TomlFile file("[raft]\nheartbeat_ms = 1.5\n");
  EXPECT_THAT(error_of({{"config", file.path()}}), HasSubstr("raft.heartbeat_ms"));
  EXPECT_THAT(error_of({{"heartbeat-ms", "fast"}}), AllOf(HasSubstr("--heartbeat-ms"), HasSubstr("whole number")));
  EXPECT_THAT(error_of({{"heartbeat-ms", "0"}}), HasSubstr("from 1"));
  EXPECT_THAT(error_of({{"heartbeat-ms", "99999999999999999999"}}), HasSubstr("whole number"));
  EXPECT_THAT(error_of({{"topics-auto-create", "maybe"}}), HasSubstr("true or false"));
  EXPECT_THAT(error_of({{"limit-event-bytes", "2MiB"}}), HasSubstr("limits.event_bytes"));
  EXPECT_THAT(error_of({{"log-level", "loud"}}), HasSubstr("debug, info"));
}

TEST(Config, SizesMayHaveUnits) {
  const auto loaded = load({{"limit-pending-bytes", "8MiB"}, {"limit-header-bytes", "4096"}});
  ASSERT_TRUE(loaded) << loaded.error();
  EXPECT_EQ(loaded->config.node.pending.bytes_max, 8U << 20U);
  EXPECT_EQ(loaded->config.limits.header_bytes_max, 4096U);
  EXPECT_EQ(effective(*loaded, "limits.header_bytes").value, "4KiB");
}

TEST(Config, PeersAreSortedAndNameThisNode) {
  const auto loaded = load({{"node", "n2"}, {"peers", "n3=127.0.0.1:7601, n1=127.0.0.1:7401,n2=127.0.0.1:7501"}});
  ASSERT_TRUE(loaded) << loaded.error();
  EXPECT_EQ(loaded->config.node.members, (std::vector<std::string>{"n1", "n2", "n3"}));
  EXPECT_EQ(loaded->config.raft.text(), "127.0.0.1:7501") << "a member listens where the others dial it";
  EXPECT_EQ(effective(*loaded, "raft.listen").origin, "default (peers)");
  EXPECT_EQ(loaded->config.node.raft_address, "127.0.0.1:7501");
}

TEST(Config, PeersOfAFileMayBeAList) {
  const TomlFile file("node = 'n1'\npeers = ['n1=127.0.0.1:7401', 'n2=[::1]:7401']\n");
  const auto loaded = load({{"config", file.path()}});
  ASSERT_TRUE(loaded) << loaded.error();
  ASSERT_EQ(loaded->config.peers.size(), 2U);
  EXPECT_EQ(loaded->config.peers[1], (Peer{"n2", {"::1", 7401}}));
}

TEST(Config, BadPeerListsAreExplained) {
  EXPECT_THAT(error_of({{"node", "n1"}, {"peers", "n1=127.0.0.1:1,n1=127.0.0.1:2"}}), HasSubstr("listed twice"));
  EXPECT_THAT(error_of({{"node", "n1"}, {"peers", "n1=127.0.0.1:1,n2=127.0.0.1:1"}}), HasSubstr("same address"));
  EXPECT_THAT(error_of({{"node", "n9"}, {"peers", "n1=127.0.0.1:1,n2=127.0.0.1:2"}}),
              AllOf(HasSubstr("'n9'"), HasSubstr("not in peers")));
  EXPECT_THAT(error_of({{"peers", "n1=127.0.0.1:1,n2=127.0.0.1:2"}}), HasSubstr("--node"));
  EXPECT_THAT(error_of({{"node", "n1"}, {"peers", "127.0.0.1:1"}}), HasSubstr("NAME=HOST:PORT"));
  EXPECT_THAT(error_of({{"node", "n1"}, {"peers", "n1=127.0.0.1"}}), HasSubstr("HOST:PORT"));
  EXPECT_THAT(error_of({{"node", "n1"}, {"peers", "n1=127.0.0.1:0"}}), HasSubstr("port 0"));
  EXPECT_THAT(error_of({{"node", "n1"}, {"peers", "n1=127.0.0.1:99999"}}), HasSubstr("HOST:PORT"));
  EXPECT_THAT(error_of({{"node", "N1"}}), HasSubstr("1 to 32"));
  EXPECT_THAT(error_of({{"node", ""}}), HasSubstr("1 to 32"));
}

TEST(Config, BeyondLoopbackNeedsInsecure) {  // FAULTS 103
  for (const char* flag : {"http", "raft"}) {
    for (const char* address : {"0.0.0.0:7400", "[::]:7400", "10.1.2.3:7400"}) {
      EXPECT_THAT(error_of({{flag, address}}), HasSubstr("--insecure")) << flag << ' ' << address;
    }
    for (const char* address : {"127.0.0.1:7499", "[::1]:7499", "127.5.5.5:7499", "localhost:7499"}) {
      EXPECT_EQ(error_of({{flag, address}}), "(no error)") << flag << ' ' << address;
    }
  }
  EXPECT_EQ(error_of({{"http", "0.0.0.0:7400"}, {"insecure", "true"}}), "(no error)");
  EXPECT_THAT(error_of({{"http", "example.org:7400"}, {"insecure", "true"}}), HasSubstr("--advertise-http"));
}

TEST(Config, MembersMustBeReachable) {
  Texts flags{{"node", "n1"}, {"peers", "n1=h1:7401,n2=h2:7401"}, {"insecure", "1"}, {"http", "0.0.0.0:7400"}};
  EXPECT_THAT(error_of(flags), HasSubstr("--advertise-http"));
  flags["advertise-http"] = "h1:7400";
  EXPECT_EQ(error_of(flags), "(no error)");
  flags["advertise-raft"] = "0.0.0.0:7401";
  EXPECT_THAT(error_of(flags), HasSubstr("--advertise-raft"));
}

TEST(Config, TwoListenersNeedTwoPorts) {
  EXPECT_THAT(error_of({{"http", "127.0.0.1:7401"}}), HasSubstr("two ports"));
  EXPECT_EQ(error_of({{"http", "127.0.0.1:0"}, {"raft", "127.0.0.1:0"}}), "(no error)");
}

TEST(Config, PackSettingsHaveTheirValues) {
  const auto loaded = load({{"pack-after", "90s"}, {"pack-erase-within", "2h"}, {"pack-merge", "off"}});
  ASSERT_TRUE(loaded) << loaded.error();
  const PackLimits& packs = loaded->config.node.packs;
  EXPECT_EQ(packs.after_ms, 90'000U);
  EXPECT_EQ(packs.erase_within_ms, 7'200'000U);
  EXPECT_FALSE(packs.merges);
  EXPECT_THAT(error_of({{"pack-after", "0s"}}), AllOf(HasSubstr("pack.after"), HasSubstr("must be an age")));
  EXPECT_THAT(error_of({{"pack-erase-within", "off"}}), HasSubstr("must be an age"));
  EXPECT_THAT(error_of({{"pack-log-bytes", "255KiB"}}), HasSubstr("at least 256KiB"));
  EXPECT_THAT(error_of({{"pack-log-bytes", "much"}}), HasSubstr("must be auto, or "));
  EXPECT_THAT(error_of({{"pack-merge", "often"}}), HasSubstr("true or false"));
}

TEST(Config, PacksFitTheDiskAndTheMemory) {
  constexpr std::uint64_t kMiB = std::uint64_t{1} << 20U;
  const auto fitted = [](Texts flags, std::uint64_t segment_bytes) {
    flags.emplace("limit-memory", "4GiB");
    Config config = load(std::move(flags)).value().config;
    fit_to_disk(config, segment_bytes);
    const PackLimits& packs = config.node.packs;
    return std::vector<std::uint64_t>{packs.segment_bytes / kMiB, packs.log_bytes / kMiB, packs.pack_bytes / kMiB,
                                      packs.cache_bytes / kMiB};
  };
  EXPECT_THAT(fitted({}, 256 * kMiB), ElementsAre(256, 1024, 64, 96));
  EXPECT_THAT(fitted({}, 8 * kMiB), ElementsAre(8, 32, 8, 96));
  EXPECT_THAT(fitted({{"segment-bytes", "1MiB"}}, 8 * kMiB), ElementsAre(1, 1024, 1, 96));
  EXPECT_THAT(fitted({{"pack-log-bytes", "2GiB"}}, 8 * kMiB), ElementsAre(8, 2048, 8, 96));
  EXPECT_THAT(fitted({{"limit-memory", "128MiB"}}, 256 * kMiB), ElementsAre(256, 1024, 8, 16));
}

TEST(Config, PacksThatAreBuiltSideBySideTakeAnEighthOfTheMemory) {
  const auto builds = [](const std::string& memory) {
    return load({{"limit-memory", memory}}).value().config.node.packs.builds;
  };
  EXPECT_EQ(builds("128MiB"), 1U);
  EXPECT_EQ(builds("1GiB"), 2U);
  EXPECT_EQ(builds("64GiB"), std::min(processors_allowed() + 1, 4U));
}

TEST(Config, DurabilityAndSegmentsHaveTheirValues) {
  EXPECT_THAT(error_of({{"durability", "none"}}), HasSubstr("two-flushes, one-flush or os"));
  EXPECT_THAT(error_of({{"segment-bytes", "255KiB"}}), HasSubstr("at least 256KiB"));
  EXPECT_NE(error_of({{"segment-bytes", "5GiB"}}), "(no error)");
  for (const std::string durability : {"two-flushes", "one-flush", "os"}) {
    EXPECT_EQ(error_of({{"durability", durability}, {"segment-bytes", "64MiB"}}), "(no error)");
  }
}

TEST(Config, TimesKeepTheirRelations) {
  EXPECT_THAT(error_of({{"heartbeat-ms", "100"}}), AllOf(HasSubstr("heartbeat_ms (100)"), HasSubstr("half")));
  EXPECT_THAT(error_of({{"tick-ms", "60"}}), HasSubstr("tick_ms (60)"));
  EXPECT_THAT(error_of({{"election-timeout-min-ms", "300"}}), HasSubstr("election_timeout_max_ms (300)"));
  EXPECT_THAT(error_of({{"drain-timeout-ms", "9000"}}), HasSubstr("drain_timeout_ms"));
  EXPECT_EQ(
      error_of({{"heartbeat-ms", "500"}, {"election-timeout-min-ms", "1000"}, {"election-timeout-max-ms", "2000"}}),
      "(no error)");
}

TEST(Config, TheTokenOfAnAdminComesFromAFile) {
  const std::string token = "weir_root_" + std::string(32, 'x');
  const TomlFile file("\xef\xbb\xbf " + token + " \r\n");
  std::filesystem::permissions(file.path(), std::filesystem::perms(0600));
  const auto loaded = load({{"admin-token-file", file.path()}});
  ASSERT_TRUE(loaded) << loaded.error();
  EXPECT_EQ(loaded->config.admin, (AdminToken{.name = "root", .digest = values::sha256(token)}));
  EXPECT_THAT(loaded->config.remarks, ElementsAre());
  for (const EffectiveSetting& setting : loaded->settings) { EXPECT_THAT(setting.value, Not(HasSubstr(token))); }
  std::filesystem::permissions(file.path(), std::filesystem::perms(0644));
  EXPECT_THAT(load({}, {{"WEIR_ADMIN_TOKEN_FILE", file.path()}})->config.remarks, ElementsAre(HasSubstr("chmod 600")));
}

TEST(Config, AClusterSecretThatEverybodyMayReadGetsAWarning) {
  const TomlFile file(std::string(43, 'x') + "=\n");
  std::filesystem::permissions(file.path(), std::filesystem::perms(0600));
  EXPECT_THAT(load({{"raft-secret-file", file.path()}}).value().config.remarks, ElementsAre());
  std::filesystem::permissions(file.path(), std::filesystem::perms(0644));
  EXPECT_THAT(load({{"raft-secret-file", file.path()}}).value().config.remarks,
              ElementsAre(HasSubstr("chmod 600 " + file.path())));
}

TEST(Config, AFileWithoutATokenIsRefusedAndNotRepeated) {
  const TomlFile file("weir_root_short-secret\n");
  EXPECT_THAT(error_of({{"admin-token-file", file.path()}}),
              AllOf(HasSubstr(file.path()), HasSubstr("weir_NAME_SECRET"), Not(HasSubstr("short-secret"))));
  EXPECT_THAT(error_of({{"admin-token-file", "/no/such/token"}}), HasSubstr("/no/such/token cannot be read"));
  EXPECT_THAT(error_of({{"admin-token-file", ::testing::TempDir()}}), HasSubstr("is a folder"));
  EXPECT_THAT(error_of({{"admin-token-file", ""}}), HasSubstr("must name a file"));
}

TEST(Endpoint, ParsesHostsAddressesAndBrackets) {
  EXPECT_EQ(values::parse_address("h.example:1"), (Endpoint{"h.example", 1}));
  EXPECT_EQ(values::parse_address("[::1]:7400"), (Endpoint{"::1", 7400}));
  EXPECT_EQ((Endpoint{"::1", 7400}).text(), "[::1]:7400");
  for (const char* wrong : {"", ":", ":1", "h", "h:", "h:x", "h:-1", "h:65536", "::1:7400", "a b:1", "[]:1"}) {
    EXPECT_FALSE(values::parse_address(wrong)) << wrong;
  }
}

TEST(ConfigRetention, IsOffUnlessItIsAskedFor) {
  const auto loaded = load({});
  ASSERT_TRUE(loaded);
  EXPECT_TRUE(loaded->config.node.retention.none());
}

TEST(ConfigRetention, TakesAgesSizesAndCounts) {
  const auto loaded = load({{"retention-age", "7d"}, {"retention-bytes", "1GiB"}, {"retention-count", "1000"}});
  ASSERT_TRUE(loaded) << loaded.error();
  EXPECT_EQ(loaded->config.node.retention.age_ms, 7U * 86'400'000U);
  EXPECT_EQ(loaded->config.node.retention.bytes, 1U << 30U);
  EXPECT_EQ(loaded->config.node.retention.count, 1000U);
}

TEST(ConfigRetention, SaysWhatItTakes) {
  for (const auto* wrong : {"7", "0d", "-1h", "1mo", "", "99999999999d"}) {
    const auto loaded = load({{"retention-age", wrong}});
    ASSERT_FALSE(loaded) << wrong;
    EXPECT_NE(loaded.error().text.find("such as 30s, 90m, 12h or 7d"), std::string::npos) << loaded.error();
  }
}

}  // namespace
}  // namespace weir::broker

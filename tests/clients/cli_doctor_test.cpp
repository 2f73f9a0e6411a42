// `weir doctor`: what it makes of a machine and of the answers of members.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <iterator>

#include "clients/cli/cli.hpp"
#include "clients/cli/doctor/doctor_machine.hpp"
#include "clients/cli/doctor/doctor_members.hpp"
#include "tests/clients/fake_broker.hpp"
#include "tests/clients/run_cli.hpp"

namespace weir::cli {
namespace {

using test::FakeAnswer;
using test::FakeBroker;
using test::FakeRequest;
using test::run_cli_at;
using ::testing::AllOf;
using ::testing::Each;
using ::testing::Field;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::SizeIs;

constexpr std::string_view kWell =
    "weir_build_info{version=\"0.1.0\"} 1\nweir_ready 1\nweir_disk_failing 0\nweir_digest_dispute 0\n"
    "weir_cluster_level 3\nweir_cluster_level_known 3\nweir_disk_write_p99_seconds 0.002000\n"
    "weir_disk_free_bytes 50\nweir_disk_size_bytes 100\nweir_memory_bytes 1\nweir_memory_bytes_max 10\n"
    "process_open_fds 50\nprocess_max_fds 65536\n";

/// A member whose /metrics have these lines instead of those of the same names.
MemberExam examined(const std::string& node, const std::string& instead = "") {
  std::string metrics = "\n" + std::string(kWell);
  if (!instead.empty()) {
    const std::string name = "\n" + instead.substr(0, instead.find_first_of(" {") + 1);
    const std::size_t at = metrics.find(name);
    if (at == std::string::npos) {
      metrics += instead + "\n";
    } else {
      metrics.replace(at + 1, metrics.find('\n', at + 1) - at - 1, instead);
    }
  }
  return {.node = node, .metrics = metrics};
}

Findings cares(const Findings& findings) {
  Findings cares;
  std::ranges::copy_if(findings, std::back_inserter(cares),
                       [](const Finding& finding) { return finding.verdict == Verdict::care; });
  return cares;
}

TEST(Doctor, MembersThatAreWellNeedNothing) {
  const Findings findings = judge_members({examined("n1"), examined("n2")});
  EXPECT_THAT(findings, Each(Field(&Finding::verdict, Verdict::ok)));
  EXPECT_EQ(exit_code_of(findings), ExitCode::ok);
  EXPECT_THAT(findings_table(findings), HasSubstr("ok       members           n1 n2 serve\n"));
}

TEST(Doctor, EachTroubleIsOneLineWithItsCure) {
  const std::string yesterday =
      std::to_string(std::chrono::system_clock::to_time_t(std::chrono::system_clock::now() - std::chrono::hours(24)));
  const std::vector<std::pair<std::string, std::string>> troubles{
      {"weir_ready 0", "n2 does not serve; GET /readyz says why"},
      {"weir_disk_failing 1", "n2 has a disk that is full or hangs"},
      {"weir_digest_dispute 1", "n2 takes no writes"},
      {"weir_cluster_level 1", "n2 could do more than the cluster's feature level"},
      {"weir_disk_write_p99_seconds 0.250000", "n2 waits 250 ms"},
      {"weir_disk_free_bytes 5", "n2 is short of disk space"},
      {"weir_memory_bytes 10", "n2 has used up limits.memory"},
      {"process_max_fds 1024", "n2 may open 1024 files"},
      {"process_open_fds 60000", "n2 may open 65536 files"},
      {"weir_build_info{version=\"0.2.0\"} 1", "n1 runs 0.1.0, n2 runs 0.2.0; finish the upgrade"},
      {"weir_tls_certificate_expires_seconds " + yesterday, "n2 has a certificate that has ended; renew it"}};
  for (const auto& [metric, text] : troubles) {
    const Findings found = cares(judge_members({examined("n1"), examined("n2", metric)}));
    ASSERT_THAT(found, SizeIs(1)) << metric;
    EXPECT_THAT(found[0].text, HasSubstr(text));
    EXPECT_EQ(exit_code_of(found), ExitCode::refused);
  }
}

TEST(Doctor, TellsWhenPacksAreBehind) {
  const auto judged = [](int unpacked, int waiting) {
    const std::string metrics =
        "\nweir_ready 1\nweir_packs 3\nweir_log_unpacked_bytes_max 400\n"
        "weir_erasure_waiting_seconds_max 60\nweir_log_unpacked_bytes " +
        std::to_string(unpacked) + "\nweir_erasure_waiting_seconds " + std::to_string(waiting) + "\n";
    return findings_table(cares(judge_members({{.node = "n1", .metrics = metrics}})));
  };
  EXPECT_THAT(judged(300, 60), Not(HasSubstr("care")));
  EXPECT_THAT(judged(301, 0), HasSubstr("of log to pack, and refuses publishes at 400"));
  EXPECT_THAT(judged(0, 61), HasSubstr("n1 has removed events that were not erased within pack.erase_within"));
}

TEST(Doctor, TellsWhenKafkaGroupsInUseFillTheirTable) {
  const auto judged = [](int count, int unused, int bytes) {
    MemberExam member = examined("n2");
    member.metrics += "weir_kafka_groups_max 100\nweir_kafka_groups_bytes_max 500\nweir_kafka_groups " +
                      std::to_string(count) + "\nweir_kafka_groups_unused " + std::to_string(unused) +
                      "\nweir_kafka_groups_bytes " + std::to_string(bytes) + "\n";
    return cares(judge_members({examined("n1"), member, member}));
  };
  EXPECT_THAT(judged(100, 10, 450), IsEmpty());
  EXPECT_THAT(judged(1, 0, 451), SizeIs(1));
  const Findings found = judged(100, 9, 0);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_THAT(found[0].text, AllOf(HasSubstr("91 of 100 have members or offsets"), HasSubstr("weir group rm")));
}

TEST(Doctor, TellsWhatIsWrongWithTheBucket) {
  const auto judged = [](const client::BucketView& bucket) {
    MemberExam member = examined("n1");
    member.bucket = bucket;
    return findings_table(cares(judge_members({member})));
  };
  EXPECT_THAT(judged({.safe_index = 9, .safe_age_ms = 600'000}), Not(HasSubstr("care")));
  EXPECT_THAT(judged({.safe_index = 9, .safe_age_ms = 660'000}), HasSubstr("n1 has archived nothing for 11 min"));
  EXPECT_THAT(judged({.trouble = "403 \x1b[2J"}),
              AllOf(HasSubstr("n1 has trouble with the bucket: 403"), Not(HasSubstr("\x1b"))));
  EXPECT_THAT(judged({.down = true, .trouble = "refused", .bad_packs = {3, 8}}),
              AllOf(HasSubstr("cannot read evicted events: refused"), HasSubstr("no good object for packs 3 8;")));
}

TEST(Doctor, TellsWhoseClockIsWrong) {
  std::vector<MemberExam> members{examined("n1"), examined("n2"), examined("n3")};
  members[2].clock_ahead_s = 3.5;
  Findings found = cares(judge_members(members));
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_THAT(found[0].text, HasSubstr("n3 has a clock that is 3500 ms fast"));
  for (MemberExam& member : members) { member.clock_ahead_s = 60; }
  found = cares(judge_members(members));
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_THAT(found[0].text, HasSubstr("this machine's clock is 60000 ms slow"));
}

TEST(Doctor, TellsWhenLogTimeDiffersFromClocksThatAgree) {
  const Findings found = cares(judge_members({examined("n1", "weir_clock_jump_seconds 86400"),
                                              examined("n2", "weir_log_time_ahead_seconds 10790"),
                                              examined("n3", "weir_clock_jump_seconds 0")}));
  ASSERT_THAT(found, SizeIs(2));
  EXPECT_THAT(found[0].text, HasSubstr("n1 has a clock that has jumped ahead by 1d"));
  EXPECT_THAT(found[1].text, HasSubstr("n2 finds log time ahead of its clock by 3h"));
}

TEST(Doctor, TellsWhichMemberHasAnotherAdminTokenFile) {
  const MemberExam stranger{.node = "n3", .fault = "401", .refuses_token = true};
  Findings found = cares(judge_members({examined("n1"), stranger}));
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_THAT(found[0].text, HasSubstr("n3 does not know a token that others know"));
  found = cares(judge_members({stranger}));
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_THAT(found[0].text, HasSubstr("--token-file"));
}

TEST(Doctor, AsksEveryMemberOfTheCluster) {
  const auto answer = [](const FakeRequest& request) {
    return FakeAnswer{.body = request.target == "/metrics" ? std::string(kWell) : "ok\n"};
  };
  FakeBroker first(answer);
  const client::Endpoint gone = test::nobody();
  first.set_cluster(R"({"node":"n1","role":"leader","term":1,"leader":"n1","members":[{"node":"n1","http":")" +
                    first.endpoint().text() + R"("},{"node":"n2","http":")" + gone.text() + R"("}]})");
  const auto ran = run_cli_at(first.endpoint(), "doctor", {});
  EXPECT_EQ(ran.code, 1);
  EXPECT_THAT(ran.out, AllOf(HasSubstr("care     members           n2 could not be examined: "),
                             HasSubstr("ok       versions          0.1.0\n"), Not(HasSubstr("care     clocks"))));
  EXPECT_THAT(ran.err, IsEmpty());
  EXPECT_THAT(run_cli_at(first.endpoint(), "doctor", {"-o", "json"}).out,
              AllOf(HasSubstr(R"({"checks":[{"check":"members","verdict":"care","text":"n2 )"),
                    HasSubstr(R"({"check":"versions","verdict":"ok","text":"0.1.0"})")));
  const auto nobody = run_cli_at(gone, "doctor", {"--timeout", "0.2"});
  EXPECT_EQ(nobody.code, 1);
  EXPECT_THAT(nobody.out, HasSubstr("name a member with --server"));
}

TEST(Doctor, ExaminesTheMachineOfABroker) {
  const client::Endpoint taken = FakeBroker([](const FakeRequest&) { return FakeAnswer{}; }).endpoint();
  const FakeBroker other([](const FakeRequest&) { return FakeAnswer{}; });
  const std::filesystem::path folder = ::testing::TempDir();
  LocalBroker broker{.data = folder / "not-there-yet",
                     .http = taken.text(),
                     .raft = "127.0.0.1:0",
                     .url = {},
                     .admin_token_file = {},
                     .secrets = {},
                     .certificates = {{.file = "old.pem", .end_s = 1, .fault = {}}}};
  const Findings findings = examine_machine(broker);
  ASSERT_THAT(findings, SizeIs(4));
  EXPECT_THAT(findings[0].text, HasSubstr(folder.parent_path().string()));
  EXPECT_EQ(findings[2].verdict, Verdict::ok) << findings[2].text;
  EXPECT_EQ(findings[3].text, "old.pem has ended; renew it");
  EXPECT_FALSE(std::filesystem::exists(broker.data));
  broker.http = other.endpoint().text();
  EXPECT_THAT(examine_machine(broker)[2].text, HasSubstr("is taken by another program"));
}

TEST(Doctor, WhatTheBrokerCannotReadAndOthersCanIsNamed) {
  const std::filesystem::path file = std::filesystem::path(::testing::TempDir()) / "weir-doctor.secret";
  std::ofstream(file) << "secret\n";
  using enum std::filesystem::perms;
  LocalBroker broker{.data = ::testing::TempDir(),
                     .http = "127.0.0.1:0",
                     .raft = "127.0.0.1:0",
                     .url = {},
                     .admin_token_file = {},
                     .secrets = {file.string()},
                     .certificates = {}};
  std::filesystem::permissions(file, owner_read | owner_write);
  EXPECT_EQ(examine_machine(broker).back().verdict, Verdict::ok);
  std::filesystem::permissions(file, owner_read | others_read);
  EXPECT_THAT(examine_machine(broker).back().text, HasSubstr("everybody on this machine can read"));
  std::filesystem::remove(file);
  EXPECT_THAT(examine_machine(broker).back().text, HasSubstr("must belong to the user that runs the broker"));
}

TEST(Doctor, SaysWhichSettingIsWrong) {
  std::vector<std::string> words{"weir",      "doctor", "--config", "x.toml", "--server", test::nobody().text(),
                                 "--timeout", "0.2"};
  std::vector<char*> pointers;
  for (std::string& word : words) { pointers.push_back(word.data()); }
  const ServerCommands server{.add = {}, .local_broker = [](const std::string& file) {
                                return std::expected<LocalBroker, std::string>(std::unexpected(file + " line 3"));
                              }};
  ::testing::internal::CaptureStdout();
  const int code = run(static_cast<int>(pointers.size()), pointers.data(), server);
  EXPECT_THAT(::testing::internal::GetCapturedStdout(), HasSubstr("care     settings  x.toml line 3\n"));
  EXPECT_EQ(code, 1);
}

}  // namespace
}  // namespace weir::cli

#include "clients/cli/doctor/doctor_members.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <functional>
#include <optional>
#include <set>

#include "clients/cli/base/text_format.hpp"
#include "clients/cli/base/token_file.hpp"
#include "clients/cli/cluster/bucket_text.hpp"
#include "clients/cpp/views.hpp"
#include "values/quantity.hpp"

namespace weir::cli {
namespace {

using Members = std::vector<MemberExam>;

/// For each member: a hung one must not hide the others for long.
constexpr std::chrono::seconds kExamTimeout{2};

double unix_time_s() {
  return std::chrono::duration<double>(std::chrono::system_clock::now().time_since_epoch()).count();
}

/// The value of a metric without labels.
std::optional<double> metric(const MemberExam& member, std::string_view name) {
  const std::string start = "\n" + std::string(name) + " ";
  const std::size_t at = member.metrics.find(start);
  if (at == std::string::npos) { return std::nullopt; }
  double value = 0;
  const char* const text = member.metrics.data() + at + start.size();
  const auto read = std::from_chars(text, member.metrics.data() + member.metrics.size(), value);
  return read.ec == std::errc() ? std::optional(value) : std::nullopt;
}

std::string version_of(const MemberExam& member) {
  constexpr std::string_view kStart = "weir_build_info{version=\"";
  const std::size_t at = member.metrics.find(kStart);
  if (at == std::string::npos) { return "an unknown version"; }
  const std::size_t begin = at + kStart.size();
  return member.metrics.substr(begin, member.metrics.find('"', begin) - begin);
}

client::ClientOptions options_for_exam(const client::Endpoint& endpoint, client::ClientOptions options) {
  options.servers = {endpoint};
  options.deadline = options.answer_timeout = kExamTimeout;
  options.learning = client::Learning::off;
  return options;
}

/// `asked`: of the node that has named this member.
MemberExam ask_member(const std::string& node, const client::Endpoint& endpoint, const client::Client& broker,
                      const Standing& asked) {
  MemberExam exam{.node = node};
  client::Client client(options_for_exam(endpoint, broker.options()));
  // This connects, so that the next answer takes little time.
  if (const auto alive = client.get("/healthz", ""); !alive) {
    exam.fault = alive.error().text;
    return exam;
  }
  const double asked_s = unix_time_s();
  const auto answer = client.get("/metrics", "");
  const double middle_s = (asked_s + unix_time_s()) / 2;
  if (!answer) {
    exam.fault = answer.error().text;
    exam.refuses_token = answer.error().needs_token();
    return exam;
  }
  exam.metrics = "\n" + answer->body;
  exam.clock_ahead_s = metric(exam, "weir_clock_seconds").value_or(middle_s) - middle_s;
  const auto status = client.get("/v1/cluster", "application/json");
  const auto view = status ? client::decode_cluster(status->body) : std::unexpected(status.error());
  if (!view) {
    exam.fault = view.error().text;
    return exam;
  }
  exam.bucket = view->self.bucket;
  exam.standing = read_standing(status->body);
  exam.fault = why_foreign(exam.standing, asked);
  exam.is_foreign = !exam.fault.empty();
  return exam;
}

/// Nodes that were each started alone do not know of each other: only the list of servers says that they should.
void add_foreign_servers(Members& members, const client::ClusterView& view, const client::Client& broker,
                         const Standing& asked) {
  if (broker.options().servers.size() < 2) { return; }
  const std::vector<client::Endpoint> examined = view.endpoints();
  for (const client::Endpoint& server : broker.options().endpoints()) {
    if (std::ranges::count(examined, server) > 0) { continue; }
    const auto status =
        client::Client(options_for_exam(server, broker.options())).get("/v1/cluster", "application/json");
    std::string why = status ? why_foreign(read_standing(status->body), asked) : "";
    if (!why.empty()) { members.push_back({.node = server.address(), .fault = std::move(why), .is_foreign = true}); }
  }
}

/// What is wrong with a member, and what to do; empty: nothing.
using Complaint = std::function<std::string(const MemberExam&)>;

void check_each(Findings& findings, const std::string& check, const Members& members, const std::string& all_is_well,
                const Complaint& complaint) {
  const std::size_t before = findings.size();
  for (const MemberExam& member : members) {
    const std::string text = complaint(member);
    if (!text.empty()) { findings.push_back({check, Verdict::care, member.node + " " + text}); }
  }
  if (findings.size() == before) { findings.push_back({check, Verdict::ok, all_is_well}); }
}

std::string names_of(const Members& members) {
  std::string names;
  for (const MemberExam& member : members) { names += (names.empty() ? "" : " ") + member.node; }
  return names;
}

std::string complain_of_service(const MemberExam& member) {
  if (metric(member, "weir_disk_failing") == 1) {
    return "has a disk that is full or hangs, or takes no packs; see weir cluster status";
  }
  if (metric(member, "weir_digest_dispute") == 1) { return "takes no writes, as members' data differ; see its log"; }
  if (!member.standing.writes_refused.empty()) { return "takes no writes: " + member.standing.writes_refused; }
  if (metric(member, "weir_stale") == 1) {
    const auto lag_ms = static_cast<std::uint64_t>(metric(member, "weir_lag_seconds").value_or(0) * 1000);
    return "may lack the events of the last " + values::show_rough_age(lag_ms) +
           ": check its disk, and its links to the other members in both directions";
  }
  return metric(member, "weir_ready") == 0 ? "does not serve; GET /readyz says why" : "";
}

std::string complain_of_certificates(const MemberExam& member) {
  const auto expiry = [&member](std::string_view name) {
    const auto end_s = metric(member, name);
    return end_s ? end_text(static_cast<std::uint64_t>(*end_s)) : "";
  };
  if (const std::string end = expiry("weir_tls_certificate_expires_seconds"); !end.empty()) {
    return "has a certificate that " + end;
  }
  const std::string end = expiry("weir_tls_member_certificate_expires_seconds");
  return end.empty() ? end : "has a certificate for members that " + end;
}

std::string complain_of_log_time(const MemberExam& member) {
  const auto span = [](double seconds) { return values::show_rough_age(static_cast<std::uint64_t>(seconds * 1000)); };
  if (const double jump_s = metric(member, "weir_clock_jump_seconds").value_or(0); jump_s > 0) {
    return "has a clock that has jumped ahead by " + span(jump_s) +
           ", which log time ignores for now; if the clock is right, wait";
  }
  const double ahead_s = metric(member, "weir_log_time_ahead_seconds").value_or(0);
  if (ahead_s <= 0) { return {}; }
  return "finds log time ahead of its clock by " + span(ahead_s) +
         ": until the clocks have caught up, leases and delays last up to twice as long";
}

/// Members are compared with each other. If all of them differ from this machine, this machine is wrong.
void judge_clocks(Findings& findings, const Members& members) {
  constexpr double kToleranceS = 1;
  std::vector<double> ahead;
  for (const MemberExam& member : members) { ahead.push_back(member.clock_ahead_s); }
  std::ranges::sort(ahead);
  const double usual = ahead[ahead.size() / 2];
  const auto off = [](double seconds) {
    const auto ms = std::chrono::milliseconds(static_cast<std::int64_t>(std::abs(seconds) * 1000));
    return "is " + milliseconds_text(ms) + (seconds > 0 ? " fast" : " slow") +
           "; let the machine synchronise it: timedatectl set-ntp true";
  };
  const auto apart = std::chrono::milliseconds(static_cast<std::int64_t>((ahead.back() - ahead.front()) * 1000));
  if (std::abs(usual) > kToleranceS) {
    findings.push_back({"clocks", Verdict::care, "this machine's clock " + off(-usual)});
  }
  check_each(findings, "clocks", members, milliseconds_text(apart) + " apart", [&](const MemberExam& member) {
    const double difference = member.clock_ahead_s - usual;
    return std::abs(difference) > kToleranceS ? "has a clock that " + off(difference) : complain_of_log_time(member);
  });
}

void judge_versions(Findings& findings, const Members& members) {
  std::set<std::string> versions;
  std::string list;
  for (const MemberExam& member : members) {
    const std::string version = version_of(member);
    versions.insert(version);
    list += (list.empty() ? "" : ", ") + member.node + " runs " + version;
  }
  if (versions.size() > 1) {
    findings.push_back({"versions", Verdict::care, list + "; finish the upgrade"});
    return;
  }
  check_each(findings, "versions", members, *versions.begin(), [](const MemberExam& member) {
    // Until it serves, a member does not know the cluster's level.
    const bool is_held = metric(member, "weir_ready") != 0 &&
                         metric(member, "weir_cluster_level") < metric(member, "weir_cluster_level_known");
    return is_held ? "could do more than the cluster's feature level; weir cluster status names who holds it back" : "";
  });
}

void judge_resources(Findings& findings, const Members& members) {
  const auto share = [](const MemberExam& member, std::string_view part, std::string_view whole) {
    return metric(member, part).value_or(0) / std::max(metric(member, whole).value_or(1), 1.0);
  };
  check_each(findings, "disks of members", members, "fast enough, with room",
             [](const MemberExam& member) -> std::string {
               constexpr double kSlowS = 0.1;
               const double write_s = metric(member, "weir_disk_write_p99_seconds").value_or(0);
               if (write_s > kSlowS) {
                 const auto ms = std::chrono::milliseconds(static_cast<std::int64_t>(write_s * 1000));
                 return "waits " + milliseconds_text(ms) + " for one write of 100: use a faster disk";
               }
               const auto free_bytes = metric(member, "weir_disk_free_bytes");
               const auto size_bytes = metric(member, "weir_disk_size_bytes");
               if (!free_bytes || !size_bytes || !is_nearly_full(*free_bytes, *size_bytes)) { return {}; }
               return "is short of disk space, " + room_text(*free_bytes, *size_bytes) +
                      ": lower the retention of large topics, or enlarge the disk";
             });
  check_each(findings, "memory", members, "enough", [&](const MemberExam& member) -> std::string {
    constexpr double kMuch = 0.9;
    if (share(member, "weir_memory_bytes", "weir_memory_bytes_max") < kMuch) { return {}; }
    return "has used up limits.memory: add memory, or retain less";
  });
  check_each(findings, "open files", members, "enough", [&](const MemberExam& member) -> std::string {
    constexpr double kMuch = 0.8;
    constexpr double kEnough = 10'256;  // the default of limits.connections, and what else a broker needs
    const auto most = metric(member, "process_max_fds");
    const bool is_enough = !most || (*most >= kEnough && share(member, "process_open_fds", "process_max_fds") < kMuch);
    if (is_enough) { return {}; }
    return "may open " + std::to_string(static_cast<std::uint64_t>(*most)) +
           " files, and each connection is one: raise LimitNOFILE= of its service (ulimit -n)";
  });
}

/// Members that see the same thing use the same words.
void pass_on_warnings(Findings& findings, const std::string& check, const Members& members,
                      std::vector<std::string> Standing::* warnings) {
  std::set<std::string> distinct;
  for (const MemberExam& member : members) {
    distinct.insert((member.standing.*warnings).begin(), (member.standing.*warnings).end());
  }
  for (const std::string& text : distinct) { findings.push_back({check, Verdict::care, text}); }
}

void judge_packs(Findings& findings, const Members& members) {
  check_each(findings, "packs", members, "packing keeps up", [](const MemberExam& member) -> std::string {
    constexpr double kMuch = 0.75;
    const double unpacked = metric(member, "weir_log_unpacked_bytes").value_or(0);
    const double most = metric(member, "weir_log_unpacked_bytes_max").value_or(0);
    if (most > 0 && unpacked > kMuch * most) {
      return "has " + bytes_text(static_cast<std::uint64_t>(unpacked)) + " of log to pack, and refuses publishes at " +
             bytes_text(static_cast<std::uint64_t>(most)) + ": unless that shrinks, publish less or add processors";
    }
    const bool is_late =
        metric(member, "weir_erasure_waiting_seconds") > metric(member, "weir_erasure_waiting_seconds_max");
    return is_late ? "has removed events that were not erased within pack.erase_within; see its log and the leader's"
                   : "";
  });
}

/// Only members with a key server have the metric.
void judge_key_servers(Findings& findings, const Members& members) {
  const auto trouble = [](const MemberExam& member) { return metric(member, "weir_jwt_key_server_trouble"); };
  if (std::ranges::none_of(members, [&](const MemberExam& member) { return trouble(member).has_value(); })) { return; }
  check_each(findings, "signed tokens", members, "the key server responds", [&](const MemberExam& member) {
    return trouble(member) == 1 ? "gets no usable keys from its key server; GET /readyz says why" : "";
  });
}

/// All members have the same table, so one line does. None says that all is well: most clusters have no such groups.
void judge_kafka_groups(Findings& findings, const Members& members) {
  constexpr double kMuch = 0.9;
  for (const MemberExam& member : members) {
    const auto count_max = metric(member, "weir_kafka_groups_max");
    if (!count_max) { continue; }
    const double used =
        metric(member, "weir_kafka_groups").value_or(0) - metric(member, "weir_kafka_groups_unused").value_or(0);
    const double bytes = metric(member, "weir_kafka_groups_bytes").value_or(0);
    const double bytes_max = metric(member, "weir_kafka_groups_bytes_max").value_or(bytes);
    if (used <= kMuch * *count_max && bytes <= kMuch * bytes_max) { continue; }
    const auto whole = [](double number) { return static_cast<std::uint64_t>(number); };
    findings.push_back({"Kafka groups", Verdict::care,
                        std::to_string(whole(used)) + " of " + std::to_string(whole(*count_max)) +
                            " have members or offsets, and take " + bytes_text(whole(bytes)) + " of " +
                            bytes_text(whole(bytes_max)) +
                            "; at either limit new groups are refused: remove unused ones with weir group rm"});
    return;
  }
}

void judge_buckets(Findings& findings, const Members& members) {
  const auto some = std::ranges::find_if(members, [](const MemberExam& member) { return member.bucket.has_value(); });
  if (some == members.end()) { return; }
  const std::size_t before = findings.size();
  const MemberExam* shown = &*some;
  for (const MemberExam& member : members) {
    if (!member.bucket) {
      findings.push_back({"bucket", Verdict::care,
                          member.node + " has no bucket, but " + some->node + " has; give all the same bucket.url"});
      continue;
    }
    if (member.bucket->safe_index) { shown = &member; }
    for (const std::string& complaint : bucket_complaints(*member.bucket)) {
      findings.push_back({"bucket", Verdict::care, member.node + " " + complaint});
    }
  }
  if (findings.size() == before) {
    findings.push_back({"bucket", Verdict::ok, shown->node + " " + bucket_summary(*shown->bucket)});
  }
}

}  // namespace

client::Result<Members> examine_members(client::Client& broker) {
  const auto response = broker.get("/v1/cluster", "application/json");
  if (!response) { return std::unexpected(response.error()); }
  const auto view = client::decode_cluster(response->body);
  if (!view) { return std::unexpected(view.error()); }
  const Standing asked = read_standing(response->body);
  Members members;
  for (const client::MemberView& member : view->members) {
    const auto endpoint = address_of_member(member.http, broker);
    members.push_back(endpoint ? ask_member(member.node, *endpoint, broker, asked)
                               : MemberExam{.node = member.node, .fault = endpoint.error().text});
  }
  // One that waits for the others, or to be let in, knows of no members yet.
  if (members.empty()) { members.push_back(ask_member(view->self.node, broker.members().current(), broker, asked)); }
  add_foreign_servers(members, *view, broker, asked);
  return members;
}

Findings judge_members(const Members& members) {
  Findings findings;
  const bool some_know_token = std::ranges::any_of(members, [](const MemberExam& one) { return one.fault.empty(); });
  check_each(findings, "members", members, names_of(members) + (members.size() == 1 ? " serves" : " serve"),
             [&](const MemberExam& member) -> std::string {
               if (member.fault.empty()) { return complain_of_service(member); }
               if (member.is_foreign) { return member.fault; }
               if (!member.refuses_token) {
                 return "could not be examined: " + member.fault + "; start it, or read the end of its log";
               }
               if (!some_know_token) { return "asks for a token; " + std::string(kNameAToken); }
               return "does not know a token that others know: give it the same admin_token_file, and restart it";
             });
  Members known;
  std::ranges::copy_if(members, std::back_inserter(known), [](const MemberExam& one) { return one.fault.empty(); });
  if (known.empty()) { return findings; }
  pass_on_warnings(findings, "other clusters", known, &Standing::cluster_warnings);
  pass_on_warnings(findings, "settings of members", known, &Standing::setting_warnings);
  pass_on_warnings(findings, "durability", known, &Standing::durability_warnings);
  judge_clocks(findings, known);
  judge_versions(findings, known);
  check_each(findings, "certificates", known, "none ends soon", complain_of_certificates);
  judge_key_servers(findings, known);
  judge_resources(findings, known);
  judge_packs(findings, known);
  judge_kafka_groups(findings, known);
  judge_buckets(findings, known);
  return findings;
}

}  // namespace weir::cli

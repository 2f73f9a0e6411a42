#include "clients/cli/doctor/bundle.hpp"

#include <fcntl.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <cerrno>
#include <thread>

#include "clients/cli/base/invocation.hpp"
#include "clients/cli/base/output_file.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cpp/json_fields.hpp"
#include "values/json_slices.hpp"
#include "values/version.hpp"

namespace weir::cli {
namespace {

std::string bundle_section(const std::string& title, const std::string& text) {
  return "===== " + escape(title) + '\n' + text + (text.ends_with('\n') ? "\n" : "\n\n");
}

std::string machine_text() {
  utsname system{};
  ::uname(&system);
  const auto memory = static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES) * ::sysconf(_SC_PAGESIZE));
  return "weir " + std::string(values::version()) + '\n' + system.sysname + ' ' + system.release + ' ' +
         system.machine + ", " + std::to_string(std::thread::hardware_concurrency()) + " processors, " +
         bytes_text(memory);
}

std::string member_sections(const std::string& name, client::Client& member) {
  std::string text;
  for (const char* const target : {"/v1/cluster", "/readyz", "/metrics"}) {
    const auto response = member.get(target, "*/*");
    text += bundle_section(name + ' ' + target, response ? response->body : escape(response.error().text));
    if (!response && exit_code_of(response.error().code) == ExitCode::unreachable) { break; }
  }
  return text;
}

std::string cluster_sections(const client::ClientOptions& how) {
  client::Client first(how);
  const auto cluster = first.get("/v1/cluster", "application/json");
  if (!cluster) { return bundle_section("members", escape(cluster.error().text)); }
  const auto members = values::json_items(client::json_member(cluster->body, "members").value_or(""));
  const std::string own = client::json_string(client::json_member(cluster->body, "node").value_or("")).value_or("");
  std::string text = member_sections(own, first);
  for (const std::string_view json : members.value_or(std::vector<std::string_view>())) {
    const auto row = client::json_object(json).value_or(boost::json::object());
    const std::string name = client::text_or(row, "node");
    if (name == own) { continue; }
    const auto address = address_of_member(client::text_or(row, "http"), first);
    if (!address) {
      text += bundle_section(name, escape(address.error().text));
      continue;
    }
    client::ClientOptions only = how;
    only.servers = {*address};
    client::Client member(only);
    text += member_sections(name, member);
  }
  return text;
}

}  // namespace

std::expected<void, std::string> write_bundle(const std::string& file, const Findings& findings,
                                              const std::optional<LocalBroker>& broker,
                                              const client::ClientOptions& how) {
  std::string text =
      bundle_section("this machine", machine_text()) + bundle_section("findings", findings_table(findings));
  if (broker) { text += bundle_section("settings", broker->settings); }
  text += cluster_sections(how);
  const int descriptor = ::open(file.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR);
  if (descriptor < 0) { return std::unexpected("cannot create " + escape(file) + ": " + system_text(errno)); }
  auto written = write_all(descriptor, file, text);
  if (written) { written = flush_file(descriptor, file); }
  ::close(descriptor);
  if (!written) { ::unlink(file.c_str()); }
  return written;
}

}  // namespace weir::cli

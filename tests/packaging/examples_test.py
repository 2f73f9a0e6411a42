#!/usr/bin/env python3
"""The C++ examples of clients/cpp/README.md in a program outside of weir's folders, which runs against an encrypted
cluster that asks for a token. $WEIR_BUILD is a build folder with the library in it.

    examples_test.py                     with the package weir-dev, unpacked
    examples_test.py Examples.build_git  with FetchContent from a git URL, which compiles the library: minutes
"""

import os
import re
import shutil
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

from installed_library import BUILD, PROGRAM, ROOT, make_repository, run

WEIR = os.environ.get("WEIR_BINARY", str(BUILD / "weir"))
EXAMPLES = re.findall(r"```cpp\n(.*?)```", (ROOT / "clients/cpp/README.md").read_text(), re.S)
# What the examples leave to their reader. A handler that gets an event ends its loop, which has no other end.
SOURCE = """\
#include <cstdlib>
#include <map>
{head}
namespace {{

struct Done {{}};

void handle(const std::string& topic, const std::string& data) {{
  std::printf("%s %s\\n", topic.c_str(), data.c_str());
  throw Done();
}}

void retry_or_report(std::uint64_t number, const Error& error) {{
  std::printf("batch %lu: %s\\n", number, error.text.c_str());
}}

std::string invoice_for(const std::string& order) {{
  return order;
}}

void alert(const std::string& detail) {{
  std::printf("gap: %s\\n", detail.c_str());
}}

Result<void> bill(const std::string& order) {{
  std::printf("bill %s\\n", order.c_str());
  throw Done();
}}

void send_mail() {{
  std::puts("mail");
}}

void connect(const std::string& token) {{
{connect}}}

void publish_batches(const ClientOptions& options, const std::vector<OutgoingEvent>& batch) {{
{batches}}}

void run_worker(const ClientOptions& options) {{
{worker}}}

void work(Client& client) {{
{work}}}

void load_cart(Client& client) {{
{cart}  for (const auto& [sku, count] : cart) {{ std::printf("cart %s %s\\n", sku.c_str(), count.c_str()); }}
}}

void remind(Client& client) {{
{remind}  std::puts(cancelled ? cancelled->id.state.c_str() : cancelled.error().text.c_str());
}}

void mail(Client& client) {{
{mail}}}

}}  // namespace

int main() {{
  const std::string token = std::getenv("TOKEN");
  try {{
    connect(token);
  }} catch (const Done&) {{
  }}
  ClientOptions options;
  options.servers = parse_endpoints("https://10.0.0.1:7400").value();
  options.token = token;
  options.ca_file = "ca.pem";
  publish_batches(options, {{{{.data = "2"}}, {{.data = "3"}}}});
  Client client(options);
  // In the manual, the worker comes first and creates the group so.
  if (!create_group(client, "billing", {{"orders/new"}}, "", Order::key)) {{ return 1; }}
  work(client);
  load_cart(client);
  remind(client);
  mail(client);
  publish_batches(options, {{{{.data = "4"}}}});
  try {{
    run_worker(options);
  }} catch (const Done&) {{
  }}
}}
"""
PRINTS = """\
0
orders/new {"sku":"A1"}
cart B2 1
TIME
cancelled
mail
bill 4
"""
INVOICES = ['{"sku":"A1"}', "2", "3"]


class Examples(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start_cluster(self):
        """Starts a broker that asks for a token. Returns its address and the folder with the credentials."""
        data = self.folder / "data"
        environment = {**os.environ, "XDG_RUNTIME_DIR": str(self.folder)}
        line = [WEIR, "dev", "--nodes", "1", "--port", "0", "--tls", "--tokens", "--dir", str(data)]
        dev = subprocess.Popen(line, env=environment, stdout=subprocess.PIPE, text=True)
        self.addCleanup(dev.communicate)
        self.addCleanup(dev.send_signal, signal.SIGINT)
        address = next(found[1] for found in map(re.compile(r"^n1 http (\S+)").match, dev.stdout) if found)
        return address, data / "credentials"

    def check(self, *definitions):
        """Builds a program with the examples, runs it, and checks what it has stored."""
        shutil.copytree(PROGRAM, self.folder / "program")
        address, credentials = self.start_cluster()
        connect, *others = EXAMPLES
        head, connect = connect.split("\n\n", 2)[:2], connect.split("\n\n", 2)[2]
        names = ("connect", "batches", "worker", "work", "cart", "remind", "mail")
        text = SOURCE.format(head="\n\n".join(head), **dict(zip(names, (connect, *others), strict=True)))
        (self.folder / "program/program.cpp").write_text(text.replace("https://10.0.0.1:7400", address))
        build = self.folder / "build"
        run("cmake", "-S", self.folder / "program", "-B", build, *definitions)
        # With the whole library, this may take longer than run() allows.
        subprocess.run(["cmake", "--build", build, "--target", "program"], stdout=subprocess.DEVNULL, check=True)
        environment = {**os.environ, "TOKEN": (credentials / "admin.token").read_text().strip()}
        printed = run(build / "program", cwd=credentials, env=environment)
        self.assertEqual(re.sub(r"\d{4}-\d\d-\d\dT[\d:.]+Z", "TIME", printed), PRINTS)
        access = ("--server", address, "--ca", credentials / "ca.pem", "--token-file", credentials / "admin.token")
        stored = run(WEIR, "sub", "invoices", "--from", "earliest", "--count", len(INVOICES), "-o", "raw", *access)
        self.assertEqual(stored.splitlines(), INVOICES)

    def test_package(self):
        only = ("-D", "CPACK_COMPONENTS_ALL=dev")
        run("cpack", "--config", BUILD / "CPackConfig.cmake", "-G", "DEB", *only, "-B", self.folder)
        (package,) = self.folder.glob("weir-dev_*.deb")
        run("dpkg-deb", "--extract", package, self.folder / "installed")
        self.check(f"-DCMAKE_PREFIX_PATH={self.folder}/installed/usr")

    def build_git(self):
        self.check(f"-DFETCH_WEIR={make_repository(self.folder / 'source')}", "-DCMAKE_BUILD_TYPE=Release")


if __name__ == "__main__":
    unittest.main(verbosity=2)

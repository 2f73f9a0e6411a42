#!/usr/bin/env python3
"""The Debian packages: what is in them, and what happens to a machine that installs, upgrades and purges them.
$WEIR_BUILD is a build folder in which everything is built."""

import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tests/support"))
import skips  # noqa: E402  (the path comes first)
from cluster import Cluster  # noqa: E402
from package_tools import BUILD, run

PACKAGING = ROOT / "packaging"
DATA = "/var/lib/weir"
# Mounts a copy of this machine that forgets its changes, and runs a script in it.
MACHINE = """
set -e
mount -t tmpfs changes "$1"
mkdir "$1/changes" "$1/work" "$1/machine"
mount -t overlay machine -o "lowerdir=/,upperdir=$1/changes,workdir=$1/work" "$1/machine"
mount --rbind /dev "$1/machine/dev"
mount -t proc proc "$1/machine/proc"
cp "$2" "$1/machine/tmp/weir.deb"
exec chroot "$1/machine" env -i PATH="$PATH" DEBIAN_FRONTEND=noninteractive sh -c "$3" 2>&1
"""


def can_mount():
    """Whether this machine lets a test make a copy of itself."""
    if os.geteuid() != 0 or not shutil.which("unshare"):
        return False
    with tempfile.TemporaryDirectory() as folder:
        script = 'mount -t tmpfs t "$0" && mkdir "$0/a" "$0/b" "$0/c" && mount -t overlay o -o '
        script += '"lowerdir=/,upperdir=$0/a,workdir=$0/b" "$0/c"'
        return subprocess.run(["unshare", "--mount", "sh", "-c", script, folder], capture_output=True).returncode == 0


class Package(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = Path(tempfile.mkdtemp(prefix="weir-package-"))
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        run("cpack", "--config", BUILD / "CPackConfig.cmake", "-G", "DEB", "-B", cls.folder)
        cls.broker = next(cls.folder.glob("weir_*.deb"))
        cls.library = next(cls.folder.glob("weir-dev_*.deb"))

    def contents(self, package):
        """Mode, owner and name of every file."""
        found = re.findall(r"^(-\S+) (\S+) .* \.(/\S+)", run("dpkg-deb", "--contents", package), re.M)
        return {name: (mode, owner) for mode, owner, name in found}

    def test_broker_has_its_files(self):
        contents = self.contents(self.broker)
        programs = {"/usr/bin/weir", "/usr/share/weir/prepare.sh"}
        for name in programs:
            self.assertEqual(contents[name], ("-rwxr-xr-x", "root/root"), name)
        for name in [
            "/etc/needrestart/conf.d/weir.conf",
            "/usr/lib/systemd/system/weir.service",
            "/usr/lib/systemd/system/weir-push@.service",
            "/usr/share/bash-completion/completions/weir",
            "/usr/share/man/man1/weir.1.gz",
            "/usr/share/man/man5/weir.toml.5.gz",
            "/usr/share/weir/weir.toml",
        ]:
            self.assertEqual(contents[name], ("-rw-r--r--", "root/root"), name)
        settings = sorted(name for name in contents if name.startswith("/etc/"))
        conffiles = run("dpkg-deb", "--info", self.broker, "conffiles").split()
        self.assertEqual(conffiles, settings, "packaging/debian/conffiles names what upgrades may not overwrite")

    def test_broker_depends_on_its_libraries(self):
        depends = run("dpkg-deb", "--field", self.broker, "Depends")
        self.assertIn("libssl3", depends)
        self.assertIn("ca-certificates", depends)
        self.assertNotIn("-dev", depends)
        self.assertNotRegex(
            depends, "boost|fmt|spdlog|simdjson|utf8proc", "their names differ in each release of Debian"
        )
        self.assertNotRegex(depends, "libstdc|libgcc", "Debian's are older than the compiler")

    def test_the_links_of_the_manual_lead_to_installed_files(self):
        run("dpkg-deb", "--extract", self.broker, self.folder / "read")
        manual = self.folder / "read/usr/share/doc/weir"
        links = [
            page.parent / path
            for page in manual.rglob("*.md")
            for path in re.findall(
                r"\]\((?![a-z]+:)([^)#\s]+)[^)\s]*\)", re.sub(r"(?s)```.*?```|`[^`\n]*`", "", page.read_text())
            )
        ]
        self.assertGreater(len(links), 500)
        self.assertEqual([link for link in links if not link.is_file()], [])
        for name in ("CHANGELOG.md", "operating.md", "guides/push.md", "source/clients/js/README.md"):
            self.assertTrue((manual / name).is_file(), name)

    def test_the_binary_is_hardened(self):
        run("dpkg-deb", "--extract", self.broker, self.folder / "hardened")
        facts = run("readelf", "--wide", "--dynamic", "--segments", "--dyn-syms", self.folder / "hardened/usr/bin/weir")
        for sign in ("Flags: NOW PIE", "GNU_RELRO", "__stack_chk_fail", r"__\w+_chk@"):
            self.assertRegex(facts, sign)

    def test_the_trace_of_a_crash_resolves_with_the_debug_package(self):
        root = self.folder / "debugged"
        for package in (self.broker, next(self.folder.glob("weir-dbgsym_*deb"))):
            run("dpkg-deb", "--extract", package, root)
        with Cluster(1, weir=str(root / "usr/bin/weir")) as cluster:
            broker = cluster["n1"]
            broker.stopped_by_us = True
            broker.process.send_signal(signal.SIGSEGV)
            self.assertEqual(broker.process.wait(60), -signal.SIGSEGV)
            said = broker.log_text()
        version = run(BUILD / "weir", "version").split()[1]
        build_id = re.search(rf"crashed with SIGSEGV; version {re.escape(version)}, build id (\w+)", said)[1]
        symbols = root / f"usr/lib/debug/.build-id/{build_id[:2]}/{build_id[2:]}.debug"
        lines = run("addr2line", "-e", symbols, *re.findall(r"/weir\(\+(0x\w+)\)", said))
        self.assertRegex(lines, r"broker/app/app\.cpp:\d+")

    def test_packages_have_the_version_of_the_binary(self):
        version = run(BUILD / "weir", "version").split()[1]
        for package in (self.broker, self.library):
            self.assertEqual(run("dpkg-deb", "--field", package, "Version").strip(), version)
            self.assertIn(f"_{version}_", package.name)

    def test_library_has_no_broker(self):
        contents = self.contents(self.library)
        self.assertIn("/usr/lib/libweir_client.a", contents)
        self.assertFalse([name for name in contents if not re.match("/usr/(include|lib|share/doc)/", name)])

    def test_nothing_names_the_folder_of_the_build(self):
        run("dpkg-deb", "--extract", self.broker, self.folder / "broker")
        run("dpkg-deb", "--extract", self.library, self.folder / "library")
        for place in ("broker/usr/bin/weir", "library/usr/lib/libweir_client.a"):
            # Not within a relative path: sources in /src are not meant by Boost's libs/url/src/.
            names_it = re.search(rb"(?<!\w)" + re.escape(f"{ROOT}/".encode()), (self.folder / place).read_bytes())
            self.assertFalse(names_it, f"{place} names {ROOT}")

    @skips.unless(can_mount(), "this machine lets nobody mount a copy of it")
    def test_install_upgrade_and_purge(self):
        steps = {
            "install": "dpkg --no-triggers -i /tmp/weir.deb",
            "modes": f"stat -c '%a %U %n' /etc/weir/* {DATA}",
            "readable": "su -s /bin/sh weir -c 'weir config show --config /etc/weir/weir.toml'",
            "before": f"echo 'node = \"n7\"' >>/etc/weir/weir.toml; echo event >{DATA}/log; sha256sum /etc/weir/*",
            "upgrade": "dpkg --no-triggers -i /tmp/weir.deb",
            "after": "sha256sum /etc/weir/*",
            "purge": "dpkg --no-triggers --purge weir",
            "kept": f"cat {DATA}/log; ls /etc/weir 2>&1 || true",
            "return": "dpkg --no-triggers -i /tmp/weir.deb",
            "answer": "echo weir weir/remove-data boolean true | debconf-set-selections",
            "purge all": "dpkg --no-triggers --purge weir",
            "gone": f"ls -d {DATA} 2>&1 || true",
        }
        said = self.on_a_copy_of_this_machine(steps)
        self.assertIn("systemctl enable --now weir", said["install"])
        for line in ("600 weir /etc/weir/admin.token", "600 weir /etc/weir/members.secret", f"700 weir {DATA}"):
            self.assertIn(line, said["modes"].splitlines())
        for key, value in {
            "data": DATA,
            "admin_token_file": "/etc/weir/admin.token",
            "raft.secret_file": "/etc/weir/members.secret",
        }.items():
            self.assertRegex(said["readable"], rf"(?m)^{re.escape(key)} +{value} +file ")
        self.assertEqual(said["before"], said["after"], "an upgrade changes no setting and no secret")
        self.assertIn(f"{DATA} were kept", said["purge"])
        self.assertIn("event", said["kept"])
        self.assertIn("No such file", said["kept"])
        self.assertIn("No such file", said["gone"])

    def on_a_copy_of_this_machine(self, steps):
        """Runs shell commands one after the other. Returns what each has printed."""
        script = "set -e\n" + "".join(f"echo '== {name}'\n{command}\n" for name, command in steps.items())
        machine = self.folder / "machine"
        machine.mkdir()
        printed = run("unshare", "--mount", "sh", "-c", MACHINE, "sh", machine, self.broker, script)
        parts = re.split(r"^== (.*)\n", printed, flags=re.M)[1:]
        return dict(zip(parts[::2], parts[1::2]))


class Scripts(unittest.TestCase):
    def test_scripts_are_clean(self):
        scripts = [
            path for path in PACKAGING.rglob("*") if path.is_file() and path.read_bytes().startswith(b"#!/bin/sh")
        ]
        self.assertGreaterEqual({path.name for path in scripts}, {"postinst", "postrm", "prerm", "prepare.sh"})
        for script in scripts:
            run("sh", "-n", script)
            self.assertTrue(os.access(script, os.X_OK), script)


if __name__ == "__main__":
    unittest.main(verbosity=2)

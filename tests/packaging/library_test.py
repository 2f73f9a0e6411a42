#!/usr/bin/env python3
"""Programs outside of weir's folders build with its C++ library, in each way that packaging/README.md names.
$WEIR_BUILD is a build folder with the library in it."""

import json
import os
import re
import shlex
import shutil
import socket
import tempfile
import unittest
from pathlib import Path
from installed_library import BUILD, PROGRAM, ROOT, make_repository, run

OUTPUT = "unreachable\nnot stored\nnot subscribed\n"


class Library(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = Path(tempfile.mkdtemp(prefix="weir-library-"))
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        cls.prefix = cls.folder / "installed"
        run("cmake", "--install", BUILD, "--prefix", cls.prefix, "--component", "dev")
        shutil.copytree(PROGRAM, cls.folder / "program")

    def configure(self, name, *definitions):
        build = self.folder / name
        run("cmake", "-S", self.folder / "program", "-B", build, *definitions)
        return build

    def test_find_package(self):
        build = self.configure("found", f"-DCMAKE_PREFIX_PATH={self.prefix}")
        run("cmake", "--build", build)
        self.assertEqual(self.run_program(build / "program"), OUTPUT)

    def test_pkg_config(self):
        search = {**os.environ, "PKG_CONFIG_PATH": str(self.prefix / "lib/pkgconfig")}
        flags = run("pkg-config", "--cflags", "--libs", "weir-client", env=search).split()
        source = self.folder / "old_paths.cpp"
        # The names that the headers have in weir's own folders.
        text = (PROGRAM / "program.cpp").read_text()
        old = "".join(f'#include "clients/cpp/{name}.hpp"\n' for name in ("batch_publisher", "client", "subscription"))
        source.write_text(text.replace("#include <weir/client.hpp>\n", old))
        run("c++", "-std=c++23", source, "-o", self.folder / "old_paths", *flags)
        self.assertEqual(self.run_program(self.folder / "old_paths"), OUTPUT)

    def test_a_shared_library_may_contain_it(self):
        archive = ("-Wl,--whole-archive", self.prefix / "lib/libweir_client.a", "-Wl,--no-whole-archive")
        run("c++", "-shared", "-Wl,-z,text", *archive, "-o", self.folder / "plugin.so")
        self.assertIn("weir::", run("nm", "--dynamic", "--defined-only", "--demangle", self.folder / "plugin.so"))

    def test_add_subdirectory(self):
        self.check_sources(self.configure("added", f"-DADD_WEIR={ROOT}"), ROOT)

    def test_fetch_content(self):
        build = self.configure("fetched", f"-DFETCH_WEIR={make_repository(self.folder / 'repository')}")
        self.check_sources(build, build / "_deps/weir-src")

    def test_installed_headers_need_nothing_else(self):
        headers = [path for path in self.prefix.rglob("*.hpp")]
        self.assertGreater(len(headers), 10)
        for header in headers:
            text = header.read_text()
            self.assertNotIn("<boost/", text, f"{header.name}: a program would need Boost's headers")
            for name in re.findall(r'^#include "(.+)"', text, re.M):
                found = self.prefix / "include/weir-client" / name
                self.assertTrue(found.exists(), f"{header.name} includes {name}, which packaging/ does not install")

    def check_sources(self, build, root):
        """Only what the library needs is built, and the program compiles as the author wants it."""
        rows = json.loads((build / "compile_commands.json").read_text())
        folders = {
            Path(row["file"]).relative_to(root).parts[0] for row in rows if Path(row["file"]).is_relative_to(root)
        }
        self.assertTrue(folders, "none of these sources are compiled")
        self.assertLessEqual(folders, {"values", "tls", "raft", "wire", "clients"})
        command = next(row["command"] for row in rows if row["file"].endswith("program.cpp"))
        self.assertNotIn("-Wno-", command)
        words = shlex.split(command)
        run(*words[: words.index("-o")], "-fsyntax-only", self.folder / "program/program.cpp", cwd=build)

    def run_program(self, binary):
        # Nobody listens on this port, and nobody else can take it.
        with socket.socket() as taken:
            taken.bind(("127.0.0.1", 0))
            return run(binary, f"127.0.0.1:{taken.getsockname()[1]}")


if __name__ == "__main__":
    unittest.main(verbosity=2)

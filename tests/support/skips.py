"""The one way for a test in Python to be skipped (tests/README.md#skipped-tests). tests/run.py reports each skip."""

import functools
import os
import shutil
import subprocess
import sys
import traceback
import unittest

# Names the file in which tests/run.py collects the reasons.
NOTES = "WEIR_SKIPS"
NODE_MIN = 26


def is_ci():
    return os.environ.get("CI", "") not in ("", "0", "false")


def note(why, name=None):
    """Records that a part of a test is left out. The rest of the test goes on."""
    callers = [frame.name for frame in traceback.extract_stack() if frame.name.startswith(("test_", "setUp"))]
    name = name or next(iter(callers), None)
    line = " ".join(f"{name}: {why}".split() if name else why.split())
    if NOTES in os.environ:
        with open(os.environ[NOTES], "a") as notes:
            print(line, file=notes)
    else:
        print(f"SKIPPED {line}", file=sys.stderr, flush=True)


def skip(why, name=None):
    """Ends a test for what a machine may lack by nature: root, a feature of the kernel, an earlier release."""
    note(why, name)
    raise unittest.SkipTest(why)


def missing(why, name=None):
    """Ends a test for what CI has: what .ci/packages.txt lists, and the registries of Debian and npm."""
    if is_ci():
        raise AssertionError(f"{why}; that is an error because CI is set (see .ci/packages.txt)")
    skip(why, name)


def program(command, name=None):
    """Returns the path of a program that .ci/packages.txt installs."""
    path = shutil.which(command, path=f"{os.environ.get('PATH', '')}:/usr/sbin:/sbin")
    return path or missing(f"{command} is not installed", name)


def guarded(check):
    """A decorator that calls `check` with the name of a test or a class, before the test or before its setUpClass."""

    def decorate(test):
        if isinstance(test, type):
            set_up = test.setUpClass.__func__

            def set_up_checked(cls):
                check(cls.__name__)
                set_up(cls)

            test.setUpClass = classmethod(set_up_checked)
            return test

        @functools.wraps(test)
        def checked(self):
            check(test.__name__)
            return test(self)

        return checked

    return decorate


def unless(holds, why):
    """skip() as a decorator."""
    return guarded(lambda name: holds or skip(why, name))


def needs(*commands):
    """program() as a decorator."""
    return guarded(lambda name: [program(command, name) for command in commands])


@functools.cache
def node_version():
    """The major version; 0 if there is no Node."""
    if not shutil.which("node"):
        return 0
    return int(subprocess.check_output(["node", "--version"], text=True).lstrip("v").split(".")[0])


def node(name=None):
    """Returns the path of a Node that the JavaScript client supports."""
    path = program("node", name)
    if node_version() < NODE_MIN:
        missing(f"Node {node_version()} is older than {NODE_MIN}", name)
    return path


needs_node = guarded(node)

"""Starts the programs of people who use weir: a publisher, a subscriber and a worker for each client.

Those in C++ are `weir pub` and `weir sub`, which consist of little more than that library. A page in Chromium is all
three programs at once."""

import contextlib
import json
import multiprocessing
import os
import select
import subprocess
import sys
import threading
import unittest
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import quote

import program_in_python
import skips
from cluster import LOOPBACK, binary, die_with_parent, wait_until

FOLDER = Path(__file__).resolve().parent
ROOT = FOLDER.parents[1]
from browser import Browser  # noqa: E402  (the path comes first)


def node():
    """Returns the interpreter for the JavaScript client; None, and a note of the skip, if it supports none here."""
    with contextlib.suppress(unittest.SkipTest):
        return skips.node()


def clients():
    """Returns {name: class} of the clients that can be tested here."""
    found = {"cpp": InCpp, "python": InPython, "js": InJavaScript}
    if node() is None:
        del found["js"]
    return found


def start(command, **streams):
    return subprocess.Popen([str(word) for word in command], preexec_fn=die_with_parent, **streams)


def drivers():
    """Returns {client: command} of the drivers that can run here."""
    python = (sys.executable, FOLDER / "driver_in_python.py")
    cpp = os.environ.get("WEIR_CPP_DRIVER") or Path(binary()).with_name("driver_in_cpp")
    found = {"cpp": (cpp,), "python": python, "asyncio": (*python, "asyncio")}
    return found | ({"js": (node(), FOLDER / "driver_in_javascript.mjs")} if node() else {})


class Driver:
    """A process that carries out commands with one client. driver_in_python.py lists them."""

    def __init__(self, command):
        self.command = command
        self.begin()

    def begin(self):
        self.process = start(self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.is_busy = False

    def send(self, command):
        self.is_busy = True
        print(json.dumps(command), file=self.process.stdin, flush=True)

    def receive(self, bound_s):
        assert select.select([self.process.stdout], [], [], bound_s)[0], "the driver gives no result"
        line = self.process.stdout.readline()
        assert line, f"the driver has ended with {self.process.wait()}"
        self.is_busy = False
        return json.loads(line)

    def restart_if_busy(self):
        """So that a test that failed does not fail the next one."""
        if self.is_busy:
            self.kill()
            self.begin()

    def kill(self):
        with self.process:
            self.process.kill()


class Program:
    """One process, or two that are connected. `server` is one member of the cluster; the client learns the others."""

    command = ()

    def __init__(self, server):
        self.server = server
        self.processes = []

    def publish(self, topic):
        """Returns a process that stores each line of its input, and then prints a line."""
        return self.run("publish", self.server, topic, stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def subscribe(self, pattern, output):
        """Writes TOPIC OFFSET ID DATA to the file `output` for each event."""
        self.run("subscribe", self.server, pattern, stdout=output)

    def work(self, pattern, group, results, lease_ms):
        """Stores such a line in the topic `results` for each event that the group gets."""
        self.run("work", self.server, pattern, group, results, lease_ms)

    def run(self, *words, **streams):
        self.processes.append(start([*self.command, *words], **streams))
        return self.processes[-1]

    def ended(self):
        """Returns the exit code, if the program has ended."""
        return next((process.returncode for process in self.processes if process.poll() is not None), None)

    def kill(self):
        for process in self.processes:
            process.kill()
            process.wait()


class InPython(Program):
    command = (sys.executable, FOLDER / "program_in_python.py")


class ForkedWorker(Program):
    """The worker in Python as a copy of this process. It takes no time to start, so many can be killed."""

    def work(self, pattern, group, results, lease_ms):
        words = ("work", self.server, pattern, group, results, lease_ms)
        self.process = multiprocessing.get_context("fork").Process(target=self.run_copy, args=words)
        self.process.start()

    @staticmethod
    def run_copy(*words):
        die_with_parent()
        program_in_python.run(*words)

    def ended(self):
        return self.process.exitcode

    def kill(self):
        self.process.kill()
        self.process.join()


class InJavaScript(Program):
    @property
    def command(self):
        return (node(), FOLDER / "program_in_javascript.mjs")


class InCpp(Program):
    @property
    def command(self):
        return (binary(),)

    def publish(self, topic):
        # Line 7 of the test is "7", so its number is the id that the other clients give.
        words = ("pub", topic, "--lines", "--id-template", "{line}", *self.common())
        return self.run(*words, stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def subscribe(self, pattern, output):
        self.run("sub", pattern, "--from", "earliest", *self.common(), stdout=output)

    def work(self, pattern, group, results, lease_ms):
        """`weir sub` chooses the lease itself. Each line is its own id, so one that is printed again has one result."""
        events = self.run("sub", pattern, "--group", group, *self.common(), stdout=subprocess.PIPE)
        words = ("pub", results, "--lines", "--id-template", "{hash}", *self.common())
        self.run(*words, stdin=events.stdout, stdout=subprocess.DEVNULL)
        events.stdout.close()

    def common(self):
        return ("--server", self.server, "--timeout", "60")


class PageFiles(SimpleHTTPRequestHandler):
    """The page and the JavaScript client, which lies beside it as on a web site."""

    def translate_path(self, path):
        name = path.rpartition("/")[2]
        return str(ROOT / "clients/js" / name if name.endswith(".js") else FOLDER / "program_in_a_page.html")

    def log_message(self, *_):
        pass


class InPage:
    """The page publishes to in/page, works on in/* for out/page, and subscribes by fetch, EventSource and WebSocket."""

    ways = ("fetch", "EventSource", "WebSocket")

    def __init__(self, folder):
        self.files = ThreadingHTTPServer((LOOPBACK, 0), PageFiles)
        self.origin = f"http://{LOOPBACK}:{self.files.server_port}"
        self.browser = Browser(folder)
        self.heard = {way: [] for way in self.ways}

    def __enter__(self):
        threading.Thread(target=self.files.serve_forever, daemon=True).start()
        self.browser.__enter__()
        return self

    def __exit__(self, *_):
        self.browser.__exit__()
        self.files.shutdown()
        self.files.server_close()

    def open(self, servers, pace_s, lease_ms):
        settings = {"servers": servers, "pace": 1000 * pace_s, "lease": lease_ms}
        self.browser.open(f"{self.origin}/#{quote(json.dumps(settings))}")

    @property
    def acked(self):
        return self.browser.run("return acked")

    def lines(self, way):
        """What has been heard in this way."""
        self.heard[way] += self.browser.run("return heard[arguments[0]].slice(arguments[1])", way, len(self.heard[way]))
        return self.heard[way]

    def ended(self):
        """Returns why a part of the page has ended, if one has."""
        return "; ".join(self.browser.run("return errors")) or None

    def stop(self):
        self.browser.run("window.isOver = true")
        wait_until(lambda: self.browser.run("return window.isDone"), 60, "the page has published its last event", 0.05)
        return 0

#!/usr/bin/env python3
"""Runs the guides to streamed answers and to a chat from their own text, in Chromium, and kills the leader that the
pages are connected to. $WEIR_CHAT_MESSAGES: the length of the chat's history. $WEIR_PICTURES: a directory for
screenshots."""

import json
import os
import re
import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
import manual  # noqa: E402  (the path comes first)
from broker_client import BrokerClient  # noqa: E402
from browser import Browser  # noqa: E402
from cluster import LOOPBACK, Broker, binary, free_ports, wait_until  # noqa: E402
from packing import wait_until_packed  # noqa: E402

MESSAGES = int(os.environ.get("WEIR_CHAT_MESSAGES", "3000"))
AUTHORS = 1000
MARKUP = "<i>1 &lt; 2</i> 日本"
NEVER_S = 3600
# Lets the test decide when each word comes. An empty line ends the answer.
PACED_MODEL = """import {createInterface} from "node:readline";
export async function* generate() {
  for await (const line of createInterface({input: process.stdin})) {
    if (line === "") return;
    if (line === "fail") throw new Error("the model has failed");
    yield line;
  }
}"""
# A page without requests, open sockets and timers cannot ask again.
WATCH = """{
  const pending = new Set();
  const real = {fetch, setTimeout, clearTimeout};
  window.sockets = [];
  window.WebSocket = class extends WebSocket {
    constructor(url) { super(url); sockets.push(this); }
  };
  window.fetch = (...call) => (pending.add(call), real.fetch.call(window, ...call).finally(() => pending.delete(call)));
  window.setTimeout = (ring, ms) => {
    const timer = real.setTimeout.call(window, () => (pending.delete(timer), ring()), ms);
    return pending.add(timer), timer;
  };
  window.clearTimeout = (timer) => (pending.delete(timer), real.clearTimeout.call(window, timer));
  window.isIdle = () => pending.size === 0 && sockets.every(({readyState}) => readyState === WebSocket.CLOSED);
}"""
SCROLL_UP = """(async () => {
  const log = document.querySelector("#log");
  const pages = log.firstChild.childElementCount;
  log.scrollTop = -log.scrollHeight;
  const oldest = log.querySelector("section p");
  const [{top}, end] = [oldest.getBoundingClientRect(), performance.now() + 50_000];
  while (log.firstChild.childElementCount === pages) {
    if (performance.now() > end) throw new Error(`no page follows ${oldest.textContent}`);
    await new Promise(requestAnimationFrame);
  }
  const moved = oldest.getBoundingClientRect().top - top;
  if (Math.abs(moved) > 1) throw new Error(`${oldest.textContent} has jumped by ${moved} pixels`);
  return document.querySelector("#top").textContent;
})()"""


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex((LOOPBACK, port)) == 0


class Guide(unittest.TestCase):
    page = ""

    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True)))
        (self.folder / "bin").mkdir()
        (self.folder / "bin/weir").symlink_to(binary())
        self.env = {**os.environ, "PATH": f"{self.folder}/bin:{os.environ['PATH']}", "WEIR_PACK_AFTER": "1s"}
        self.env |= {"XDG_RUNTIME_DIR": str(self.folder), "TMPDIR": str(self.folder), "no_proxy": "*"}
        self.ports = {"8000": free_ports(1)[0]}
        self.url = f"http://localhost:{self.ports['8000']}"

    def code(self, heading, kind="sh", number=0):
        """A block of the guide, with the ports of this test."""
        code = manual.blocks(self.page, heading, kind)[number]
        code = re.sub(r"\b(8000|740[024])\b", lambda port: str(self.ports[port[0]]), code)
        return code.replace("../../clients", str(manual.DOCS.parent / "clients"))

    def save(self, heading, kind):
        name = re.search(r"Save this as `(.+?)`", manual.section(self.page, heading))[1]
        (self.folder / name).write_text(self.code(heading, kind))

    def start(self, script, log):
        """The last line of the script replaces the shell, and ends with the test."""
        *first, last = script.splitlines()
        line = ["sh", "-ec", "\n".join([*first, f"exec setpriv --pdeathsig TERM env {last}"])]
        with open(self.folder / log, "w") as output:
            streams = {"stdin": subprocess.PIPE, "stdout": output, "stderr": output}
            process = self.enterContext(subprocess.Popen(line, cwd=self.folder, env=self.env, bufsize=0, **streams))
        self.addCleanup(process.terminate)
        return process

    def start_brokers(self, restart_after_s=NEVER_S):
        """The leader takes the place of the guide's first server."""
        self.start(f"{self.code('1. Start the brokers').strip()} --port 0 --restart-after {restart_after_s}", "dev.log")
        said, address = (self.folder / "dev.log").read_text, re.compile(r"(?m)^(n\d) http \S+:(\d+)\s")
        wait_until(lambda: len(address.findall(said())) == 3, 60, said)
        admin = self.folder / "cluster/credentials/admin.token"
        self.brokers = []
        for name, port in address.findall(said()):
            broker = Broker(name, self.folder)
            broker.client = BrokerClient(int(port), token=admin.read_text().strip() if admin.exists() else None)
            self.addCleanup(broker.client.close)
            self.brokers.append(broker)
        leader = wait_until(self.leader, 60, "a leader", every_s=0.05)
        self.brokers.sort(key=lambda broker: broker.name != leader)
        self.ports |= {port: broker.client.port for port, broker in zip(["7400", "7402", "7404"], self.brokers)}
        self.survivor = self.brokers[-1].client

    def leader(self):
        state = self.brokers[-1].status()
        return state and state["level"] > 1 and state["leader"]

    def start_server(self, heading):
        self.server = self.start(self.code(heading), "server.log")
        wait_until(lambda: listens(self.ports["8000"]), 60, (self.folder / "server.log").read_text, every_s=0.05)
        self.browser = self.enterContext(Browser(self.folder))
        self.browser.command("Page.addScriptToEvaluateOnNewDocument", source=WATCH)

    def kill_leader(self, command="weir dev kill leader"):
        first = self.brokers[0]

        def leads():  # A busy machine may have elected another.
            if self.leader() == first.name:
                return True
            for broker in self.brokers:
                broker.client.request("POST", "/v1/cluster/transfer", json.dumps({"to": first.name}))

        wait_until(leads, 30, f"{first.name} leads", every_s=0.05)
        killer = self.start(command, "kill.log")
        self.addCleanup(lambda: self.assertEqual(killer.wait(), 0, (self.folder / "kill.log").read_text()))
        wait_until(lambda: killer.poll() is not None or not first.status(), 30, "the leader is dead")

    def wait_for(self, expression):
        wait_until(lambda: self.browser.evaluate(expression), 60, expression, every_s=0.05)

    def text_of(self, selector):
        return self.browser.evaluate(f"document.querySelector('{selector}').textContent")

    def picture(self, name):
        if "WEIR_PICTURES" in os.environ:
            self.browser.picture(Path(os.environ["WEIR_PICTURES"]) / f"{name}.png")


class Answers(Guide):
    page = "guides/answers.md"

    def start_all(self, model=None, **options):
        self.start_brokers(**options)
        for heading, kind in [("2. Generate words", "js"), ("3. Publish them", "js"), ("4. Show them", "html")]:
            self.save(heading, kind)
        if model:
            (self.folder / "model.mjs").write_text(model)
        self.start_server("5. Run it")
        self.words = []

    def ask(self):
        """Returns the topic of the answer."""
        self.browser.open(self.url)
        self.browser.fill("[name=question]", MARKUP)
        self.browser.press("button", "Ask")
        self.browser.wait_for_text("h2", re.escape(MARKUP))
        return "answers/" + self.browser.evaluate("location.search").partition("=")[2]

    def generate(self, count):
        self.words += [f" w{len(self.words) + number}" for number in range(count)]
        self.server.stdin.write("".join(f"{word}\n" for word in self.words[-count:]).encode())

    def reload(self):
        self.browser.ask("POST", f"{self.browser.session}/refresh", {})

    def write_through_a_kill(self):
        self.generate(50)
        self.browser.wait_for_text("article", f"{self.words[-1]}$")
        self.generate(300)
        self.kill_leader()
        self.generate(50)
        self.server.stdin.write(b"\n")

    def test_a_reloaded_page_gets_the_whole_answer_once_and_then_stops_asking(self):
        self.start_all(PACED_MODEL)
        self.ask()
        self.generate(50)
        self.browser.wait_for_text("article", "w49$")
        self.assertFalse(self.browser.evaluate("isIdle()"))
        self.reload()
        self.write_through_a_kill()
        for _ in ("resumed", "reloaded after the end, without its first server"):
            self.browser.wait_for_text("[role=status]", "Done")
            self.wait_for("isIdle()")
            self.assertEqual(self.text_of("article"), "".join(self.words))
            self.reload()

        self.ask()
        self.server.stdin.write(b"fail\n")
        self.browser.wait_for_text("[role=status]", "Failed")

        topic = self.ask()
        self.browser.wait_for_text("[role=status]", "Writing")
        self.assertEqual(self.survivor.request("PUT", f"/v1/topics/{topic}", '{"expire":"1s"}').status, 200)
        for _ in ("open", "reloaded"):
            self.browser.wait_for_text("[role=status]", "This answer has expired")
            self.wait_for("isIdle()")
            self.reload()

    def test_an_event_source_gets_the_same_answer_and_stops(self):
        self.start_all(restart_after_s=1)
        self.ask()
        page = (self.folder / "index.html").read_text()
        (self.folder / "index.html").write_text(
            f"{page.partition('<script')[0]}<script>{self.code('Without the client', 'js')}</script>"
        )
        self.reload()
        self.browser.wait_for_text("article", "You asked")
        self.kill_leader()
        self.wait_for("source.readyState === EventSource.CLOSED")
        answer = f"You asked: {MARKUP} {'That depends on many things. ' * 12}I hope this helps."
        self.assertEqual(self.text_of("article"), answer)

        (self.folder / "index.html").write_text(page)
        self.reload()
        self.browser.wait_for_text("[role=status]", "Done")
        self.assertEqual(self.text_of("article"), answer)
        self.picture("answer")


class Chat(Guide):
    page = "guides/chat.md"

    def sign_in(self, user, password):
        self.browser.open(self.url)
        self.browser.fill("[name=user]", user)
        self.browser.fill("[name=password]", password)
        self.browser.press("button", "Sign in")

    def send(self, user, text):
        self.browser.fill("[name=text]", text)
        self.browser.press("button", "Send")
        self.lines.append(f"{user} {text}")
        self.wait_for(f"document.querySelector('#new').lastChild?.textContent === {json.dumps(self.lines[-1])}")

    def others_write(self, count):
        numbers = range(len(self.lines), len(self.lines) + count)
        events = [{"id": str(n), "source": f"jwt:user{n % AUTHORS}", "data": f"message {n}"} for n in numbers]
        wait_until(lambda: self.survivor.publish_lines("chat/messages", events).status < 300, 60, "stored", 0.05)
        self.lines += [f"user{n % AUTHORS} message {n}" for n in numbers]

    def scroll_to_the_beginning(self):
        """New messages arrive with each page. Half way, the leader dies."""
        for page in range(MESSAGES):
            self.others_write(2)
            if page == MESSAGES // 200:
                self.kill_leader(self.code("4. Run it", number=1))
            if self.browser.evaluate(SCROLL_UP) == "This is the beginning.":
                break
        self.assertIsNone(self.brokers[0].status())

    def test_history_is_complete_while_messages_arrive_and_a_closed_tab_goes_offline(self):
        self.start_brokers()
        self.save("2. Sign users in", "js")
        self.save("3. Write the page", "html")
        self.start_server("4. Run it")
        self.lines = []
        self.sign_in("ann", "bob")
        self.browser.wait_for_text("[role=alert]", "Wrong name or password")
        self.sign_in("ann", "ann")
        self.browser.wait_for_text("#top", "This is the beginning")
        self.send("ann", "Anybody here?")
        self.browser.open("about:blank")
        for written in range(0, MESSAGES, AUTHORS):
            self.others_write(min(AUTHORS, MESSAGES - written))
        wait_until_packed(self.brokers)

        self.sign_in("bob", "bob")
        self.browser.wait_for_text("#log", self.lines[-1])
        self.send("bob", MARKUP)
        bobs_tab = self.browser.new_tab()
        self.sign_in("ann", "ann")
        self.browser.wait_for_text("#log", re.escape(MARKUP))
        self.browser.wait_for_text("#online", "^Online: ann, bob$")
        self.picture("chat")
        self.scroll_to_the_beginning()
        self.send("ann", "I have read it all.")
        shown = self.browser.evaluate("Array.from(document.querySelectorAll('section p'), (p) => p.textContent)")
        self.assertIsNone(next((pair for pair in zip(shown, self.lines, strict=True) if pair[0] != pair[1]), None))

        self.browser.wait_for_text("#online", "^Online: ann, bob$")
        self.assertEqual(self.text_of("[role=alert]"), "")
        self.picture("chat-history")
        self.browser.close_tab(bobs_tab)
        self.browser.wait_for_text("#online", "^Online: bob$")
        self.browser.wait_for_text("#new", "ann I have read it all.$")
        self.assertEqual(self.text_of("[role=alert]"), "")


if __name__ == "__main__":
    unittest.main(verbosity=2)

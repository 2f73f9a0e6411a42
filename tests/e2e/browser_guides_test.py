#!/usr/bin/env python3
"""Runs the examples of docs/guides/browsers.md by its commands, in Chromium, and kills the leader that they are
connected to. $WEIR_CHAT_MESSAGES: the length of the chat's history. $WEIR_PICTURES: a directory for screenshots."""

import base64
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
import manual  # noqa: E402  (the path comes first)
import skips  # noqa: E402
from broker_client import BrokerClient  # noqa: E402
from browser import Browser  # noqa: E402
from cluster import LOOPBACK, Broker, Cluster, binary, free_ports, wait_until  # noqa: E402
from packing import wait_until_packed  # noqa: E402

PAGE = "guides/browsers.md"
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
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True)))
        self.examples = Path(shutil.copytree(manual.DOCS / "examples", self.folder / "docs/examples"))
        (self.folder / "clients").symlink_to(manual.DOCS.parent / "clients")
        (self.folder / "tmp").mkdir()
        self.port = free_ports(1)[0]
        self.url = f"http://localhost:{self.port}"
        self.env = {**os.environ, "WEIR_BINARY": str(Path(binary()).resolve()), "WEIR_PACK_AFTER": "1s"}
        self.env |= {"PORT": str(self.port), "TMPDIR": str(self.folder / "tmp"), "no_proxy": "*"}
        # The examples must not use the cluster of their shell. Nothing listens there.
        self.env["WEIR_SERVER"] = f"{LOOPBACK}:{free_ports(1)[0]}"
        self.addCleanup(lambda: self.assertEqual(list((self.folder / "tmp").iterdir()), [], "left behind"))

    def start(self, command, log):
        """The command ends with the test."""
        line = ["bash", "-c", f"exec setpriv --pdeathsig TERM env {command}"]
        with open(self.folder / log, "w") as output:
            streams = {"stdin": subprocess.PIPE, "stdout": output, "stderr": output}
            process = self.enterContext(subprocess.Popen(line, cwd=self.folder, env=self.env, bufsize=0, **streams))
        self.addCleanup(process.terminate)
        return process

    def start_example(self, heading, restart_after_s=NEVER_S):
        (command,) = manual.blocks(PAGE, heading)
        self.server = self.start(f"{command.strip()} --restart-after {restart_after_s}", "example.log")
        said = (self.folder / "example.log").read_text
        wait_until(lambda: listens(self.port), 60, said, every_s=0.05)
        self.kill_command = re.search(r".* dev kill leader", said())[0]
        tokens = [file.read_text().strip() for file in self.folder.glob("tmp/*/cluster/credentials/admin.token")]
        self.brokers = []
        for number, port in enumerate(re.findall(r":(\d+)", re.search(r"brokers are at (\S+)", said())[1]), 1):
            broker = Broker(f"n{number}", self.folder)
            broker.client = BrokerClient(int(port), token=tokens[0] if tokens else None)
            self.addCleanup(broker.client.close)
            self.brokers.append(broker)
        self.survivor = self.brokers[-1].client
        self.browser = self.enterContext(Browser(self.folder))
        self.browser.command("Page.addScriptToEvaluateOnNewDocument", source=WATCH)

    def leader(self):
        state = self.brokers[-1].status()
        return state and state["level"] > 1 and state["leader"]

    def kill_leader(self):
        """The page's first server becomes the leader before."""
        first = self.brokers[0]

        def leads():
            if self.leader() == first.name:
                return True
            for broker in self.brokers:
                broker.client.request("POST", "/v1/cluster/transfer", json.dumps({"to": first.name}))

        wait_until(leads, 30, f"{first.name} leads", every_s=0.05)
        killer = self.start(self.kill_command, "kill.log")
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
    def start_all(self, model=None, **options):
        if model:
            (self.examples / "answers/model.mjs").write_text(model)
        self.start_example("A model's answer", **options)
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
        file = self.examples / "answers/index.html"
        page = file.read_text()
        (script,) = manual.blocks(PAGE, "Without the client", "js")
        script = script.replace("7400", str(self.brokers[0].client.port))
        file.write_text(f"{page.partition('<script')[0]}<script>{script}</script>")
        self.reload()
        self.browser.wait_for_text("article", "You asked")
        self.kill_leader()
        self.wait_for("source.readyState === EventSource.CLOSED")
        answer = f"You asked: {MARKUP} {'That depends on many things. ' * 12}I hope this helps."
        self.assertEqual(self.text_of("article"), answer)

        file.write_text(page)
        self.reload()
        self.browser.wait_for_text("[role=status]", "Done")
        self.assertEqual(self.text_of("article"), answer)
        self.picture("answer")


class Chat(Guide):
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

    def wait_for_held_keys(self, brokers, count):
        wait_until(lambda: sum(one.metric("weir_held_keys") for one in brokers) == count, 60, "the tabs hold", 0.05)

    def scroll_to_the_beginning(self):
        """New messages arrive with each page. Half way, the leader dies."""
        for page in range(MESSAGES):
            self.others_write(2)
            if page == MESSAGES // 200:
                self.kill_leader()
            if self.browser.evaluate(SCROLL_UP) == "This is the beginning.":
                break
        self.assertIsNone(self.brokers[0].status())

    def test_history_is_complete_while_messages_arrive_and_a_closed_tab_goes_offline(self):
        self.start_example("A chat")
        self.lines = []
        self.sign_in("ann", "bob")
        self.browser.wait_for_text("[role=alert]", "Wrong name or password")
        self.sign_in("ann", "ann")
        self.browser.wait_for_text("#top", "This is the beginning")
        self.send("ann", "Anybody here?")
        sign_in = """fetch("/token", {method: "POST", body: '{"user":"ann","password":"ann"}'}).then((r) => r.text())"""
        self.assertIn("iat", json.loads(base64.urlsafe_b64decode(self.browser.evaluate(sign_in).split(".")[1] + "==")))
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
        self.wait_for_held_keys(self.brokers, 2)
        self.scroll_to_the_beginning()
        self.send("ann", "I have read it all.")
        shown = self.browser.evaluate("Array.from(document.querySelectorAll('section p'), (p) => p.textContent)")
        self.assertIsNone(next((pair for pair in zip(shown, self.lines, strict=True) if pair[0] != pair[1]), None))

        self.browser.wait_for_text("#online", "^Online: ann, bob$")
        self.assertEqual(self.text_of("[role=alert]"), "")
        self.wait_for_held_keys(self.brokers[1:], 2)
        self.picture("chat-history")
        moderation = re.search(r".* event rm chat/messages .*", (self.folder / "example.log").read_text())[0]
        subprocess.run(moderation, shell=True, check=True, capture_output=True, env=self.env)
        bobs_is_gone = "![...document.querySelectorAll('section b')].some((author) => author.textContent === 'bob')"
        self.wait_for(bobs_is_gone)
        self.browser.close_tab(bobs_tab)
        self.wait_for(bobs_is_gone)
        self.browser.wait_for_text("#online", "^Online: bob$")
        self.browser.wait_for_text("#new", "ann I have read it all.$")
        self.assertEqual(self.text_of("[role=alert]"), "")


class PlainWebSocket(Guide):
    @skips.needs_node
    def test_each_event_is_printed_once_through_a_kill_and_a_shutdown(self):
        cluster = self.enterContext(Cluster(3))
        (command,) = manual.blocks(PAGE, "A plain WebSocket that resumes")
        self.start(f"{command.strip()} {','.join(broker.http_address for broker in cluster)}", "events.log")
        said, expected = (self.folder / "events.log").read_text, []

        def publish_and_see():
            number = len(expected)
            expected.append(f"greetings {number} {number}")
            event = [{"id": str(number), "data": number}]
            wait_until(
                lambda: cluster.wait_for_leader().client.publish_lines("greetings", event).status < 300, 60, said
            )
            wait_until(lambda: expected[-1] in said(), 60, said, every_s=0.05)

        publish_and_see()
        for end in (Broker.kill, Broker.terminate):
            serving = cluster[re.findall(r"Subscribed at (\w+)", said())[-1]]
            end(serving)
            publish_and_see()
            serving.start()
        self.assertEqual(re.findall(r"(?m)^greetings .*", said()), expected)


if __name__ == "__main__":
    unittest.main(verbosity=2)

"""A test case that runs the commands of `weir` against its broker, besides using the API."""

import json
import os
import subprocess
from collections.abc import Sequence

from api_case import ApiCase, Json
from cluster import TIME_FACTOR, Cluster, binary


class CommandCase(ApiCase):
    cluster: Cluster

    @classmethod
    def start_broker(cls, *options: str) -> None:
        cls.cluster = cls.enterClassContext(Cluster(1, start=False))
        cls.broker = cls.cluster["n1"]
        cls.broker.extra = [*cls.broker.extra, *options]
        cls.cluster.start_all()
        cls.cluster.wait_for_leader()
        cls.cluster.wait_for_level()

    def environment(self) -> dict[str, str]:
        """Has commands find the broker, and send the token of its client."""
        others = {name: value for name, value in os.environ.items() if not name.startswith("WEIR_")}
        token = self.broker.client.token
        return {**others, "WEIR_SERVER": self.broker.http_address, **({"WEIR_TOKEN": token} if token else {})}

    def run_weir(self, words: Sequence[str | bytes], code: int, stdin: str = "") -> tuple[str, str]:
        ran = subprocess.run(
            [binary(), *words],
            env=self.environment(),
            input=stdin.encode(),
            capture_output=True,
            timeout=60 * TIME_FACTOR,
            check=False,
        )
        self.assertEqual(ran.returncode, code, ran)
        return ran.stdout.decode(), ran.stderr.decode()

    def weir(self, *words: str, stdin: str = "") -> str:
        """Returns the output of a command that must succeed, without a message."""
        output, messages = self.run_weir(words, 0, stdin)
        self.assertEqual(messages, "", words)
        return output

    def weir_json(self, *words: str) -> list[Json]:
        return [json.loads(line) for line in self.weir(*words, "-o", "ndjson").splitlines()]

    def weir_error(self, *words: str | bytes, code: int = 1) -> str:
        """Returns the message of a command that must fail, without any output."""
        output, messages = self.run_weir(words, code)
        self.assertEqual(output, "", words)
        return messages

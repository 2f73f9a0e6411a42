"""What ids cost that outlive their events, beside those of retained events."""

import json
import subprocess
from argparse import ArgumentParser, Namespace
from collections.abc import Mapping
from functools import partial

from cluster import Broker, wait_until

from .plan import Benchmark, Failed, Figures, Table, Trial, single
from .start import QUIET_BOUND_S, timed_restart
from .testbed import MIB, RATE, Testbed, ask, client_environment, memory_bytes

TOPIC = "outliving/ids"
SETTINGS: Mapping[str, object] = {
    "all events retained": {"dedup": "24h"},
    "100 events retained": {"dedup": "24h", "retention": {"count": 100}},
}


def is_first_id_known(node: Broker) -> bool:
    """Publishes it if it is not."""
    return bool(json.loads(ask(node.client, "POST", f"/v1/events/{TOPIC}?id=first", 1).body)["duplicate"])


def purge(bed: Testbed) -> None:
    """Afterwards, all ids are in packs."""
    run_command(bed, "purge", "--timeout", str(QUIET_BOUND_S), *bed.connect)


def run_command(bed: Testbed, *words: str) -> None:
    done = subprocess.run([bed.trial.weir, *words], env=client_environment(), capture_output=True, check=False)
    if done.returncode != 0:
        raise Failed(f"weir {words[0]}: {done.stderr.decode()}")


def restore_in_place(bed: Testbed, node: Broker) -> None:
    backup = str(bed.folder / "all.backup")
    run_command(bed, "backup", backup, *bed.connect)
    node.kill()
    node.wipe()
    run_command(bed, "restore", backup, "--data", str(node.data), "--node", node.name)
    node.start()
    bed.wait_for_leader()


def measure(settings: object, trial: Trial) -> Figures:
    events = trial.options.events
    with Testbed(trial, 1, {"WEIR_DURABILITY": "os"}) as bed:
        (node,) = bed
        bed.wait_for_level()
        ask(node.client, "PUT", f"/v1/topics/{TOPIC}", settings)
        is_first_id_known(node)
        rate = bed.fill(events, f"--protocol bin --batch 1000 --in-flight 64000 --topic {TOPIC} --payload 16")
        purge(bed)
        figures = {RATE: rate["events_per_s"], "memory, MiB": memory_bytes(node) / MIB}
        timed_restart(bed, node, cold=False)
        figures["after a start, B per id"] = memory_bytes(node) / events
        restore_in_place(bed, node)
        if not is_first_id_known(node):
            raise Failed("the first id is unknown after a restore")
        ask(node.client, "PATCH", f"/v1/topics/{TOPIC}", {"dedup": "1s"})
        purge(bed)
        wait_until(lambda: not is_first_id_known(node), QUIET_BOUND_S, "the first id goes with its window", every_s=0.5)
        timed_restart(bed, node, cold=False)
        return figures | {"once the window has ended, B per id": memory_bytes(node) / events}


def tables(options: Namespace) -> list[Table]:
    steps = [single(row, partial(measure, settings)) for row, settings in SETTINGS.items()]
    return [Table("outliving", f"{options.events:,} ids", steps, upright=True)]


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--events", type=int, default=20_000_000, help="published with an id each")


OUTLIVING = Benchmark("outliving", "the memory of ids that outlive their events", tables, add_options, rounds=1)

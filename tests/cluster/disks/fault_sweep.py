#!/usr/bin/env python3
"""For each seed, one file-system call of a real node or command fails once, twice or for good, or begins an outage of
the whole disk, or the process is killed at it. Then comes a restart, with or without a power cut, which another outage
may hit, and later another cut. Every acknowledged event and id must be there, or the node must refuse for a true reason
(FAULTS 41, 46, 51).

A seed picks among the calls of a run without a fault. Threads may reorder those, so each line names its fault."""

import argparse
import concurrent.futures
import contextlib
import os
import random
import shutil
import sys
import tempfile
import traceback
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from failing_disk import ANY, FOR_GOOD, ONCE, OUTAGE, TWICE, Fault
from fault_point import Point
from fault_scenes import NODE_SCENES, SCENES, Templates

SCENE_OF_SEED = [name for name, (_, share) in SCENES.items() for _ in range(share)]
NO_ROOM = ("EIO", "ENOSPC")
# For each call: how likely it is picked, and how it fails.
CALLS = {
    "fsync": (6, (*NO_ROOM, "EDQUOT")),
    "fdatasync": (12, (*NO_ROOM, "EDQUOT")),
    "write": (3, NO_ROOM),
    "rename": (3, NO_ROOM),
    "fallocate": (1, NO_ROOM),
    "truncate": (1, NO_ROOM),
    "mkdir": (1, NO_ROOM),
    "open": (1, (*NO_ROOM, "EMFILE")),
    "mmap": (1, ("ENOMEM",)),
    **{call: (1, ("EIO",)) for call in ("read", "unlink", "rmdir", "stat", "access")},
}
OUTAGE_ERRORS = ("EIO", "EROFS")
OUTAGE_CALLS = (3, 10, 30, 1000)
# About as many as a start makes.
START_CALLS = 120


def outage(dice, call, kind, nth):
    return Fault(call, kind, nth, dice.choice(OUTAGE_ERRORS), OUTAGE, dice.choice(OUTAGE_CALLS))


class Sweep(contextlib.AbstractContextManager):
    """Runs points, one after the other."""

    def __init__(self):
        self.folder = Path(tempfile.mkdtemp(prefix="weir-sweep-")).resolve()
        self.templates = Templates(self.folder)
        self.calls = {}

    def __exit__(self, *_):
        self.templates.close()
        shutil.rmtree(self.folder, ignore_errors=True)

    def run(self, scene, fault, cuts_power=False, dice=None, restart_fault=None):
        """Returns the point. Raises AssertionError unless it holds."""
        folder = Path(tempfile.mkdtemp(dir=self.folder))
        point = Point(folder, fault, cuts_power, dice, restart_fault)
        try:
            SCENES[scene][0](point, self.templates)
        except Exception as error:
            what = f"{scene}, {fault}, power cut: {cuts_power}, at the restart: {restart_fault}"
            raise AssertionError(f"{what}: {error}\n{point.close()}") from error
        finally:
            point.close()
            shutil.rmtree(folder)
        return point

    def calls_of(self, scene):
        """Returns how often the scene makes each (call, kind) without a fault."""
        if scene not in self.calls:
            self.calls[scene] = self.run(scene, None).counts
        return self.calls[scene]

    def run_seed(self, seed):
        """Returns a description of the point."""
        dice = random.Random(seed)
        scene = SCENE_OF_SEED[seed % len(SCENE_OF_SEED)]
        counts, cuts_power = self.calls_of(scene), dice.random() < 0.4
        while True:
            known = sorted(each for each in counts if each[0] in CALLS)
            ((call, kind),) = dice.choices(known, [CALLS[call][0] * counts[call, kind] ** 0.5 for call, kind in known])
            error = "KILL" if dice.random() < 0.3 else dice.choice(CALLS[call][1])
            fault = Fault(call, kind, dice.randint(1, counts[call, kind]), error, dice.choice((ONCE, TWICE, FOR_GOOD)))
            restart_fault = None
            if scene in NODE_SCENES and dice.random() < 0.25:
                fault = outage(dice, call, kind, fault.nth)
            if scene in NODE_SCENES and dice.random() < 0.3:
                restart_fault = outage(dice, ANY, ANY, dice.randint(1, START_CALLS))
            point = self.run(scene, fault, cuts_power, dice, restart_fault)
            if point.was_hit:
                then = f", at the restart {restart_fault}" if restart_fault else ""
                return f"{scene}, {fault}{', power cut' if cuts_power else ''}{then}"
            # This run had fewer of those calls.
            counts = point.counts


def run_seeds(seeds):
    """Returns how many hold."""
    held = 0
    with Sweep() as sweep:
        for seed in seeds:
            try:
                print(f"seed {seed} holds: {sweep.run_seed(seed)}", flush=True)
                held += 1
            except AssertionError as error:
                where = "".join(traceback.format_tb((error.__cause__ or error).__traceback__))
                print(f"seed {seed} FAILS: {error}\n{where}", flush=True)
    return held


def seed_range(text):
    first, _, last = text.partition("-")
    return range(int(first), int(last or first) + 1)


def main():
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument("--seeds", type=seed_range, default="1-1000", help="FIRST-LAST, or one seed")
    arguments.add_argument("--scene", choices=SCENES, action="append", help="only the seeds of these scenes")
    arguments.add_argument("--jobs", type=int, default=4, help="a point mostly waits")
    chosen = arguments.parse_args()
    seeds = [seed for seed in chosen.seeds if SCENE_OF_SEED[seed % len(SCENE_OF_SEED)] in (chosen.scene or SCENES)]
    if not seeds or chosen.jobs < 1:
        arguments.error("there is nothing to run")
    with concurrent.futures.ProcessPoolExecutor(chosen.jobs) as pool:
        held = sum(pool.map(run_seeds, [seeds[job :: chosen.jobs] for job in range(chosen.jobs)]))
    processor_s = sum(os.times()[:4]) / len(seeds)
    print(f"{held} of {len(seeds)} points hold; each took {processor_s:.2f} s of processor time")
    sys.exit(0 if held == len(seeds) else 1)


if __name__ == "__main__":
    main()

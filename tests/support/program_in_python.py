#!/usr/bin/env python3
"""What somebody writes who uses the Python client. program_in_javascript.mjs does the same; programs.py starts both.

    program_in_python.py publish SERVER TOPIC      stores each line of the input, with itself as its id,
                                                   and prints its offset
    program_in_python.py subscribe SERVER PATTERN  prints TOPIC OFFSET ID DATA for each event, as `weir sub` does
    program_in_python.py work SERVER PATTERN GROUP RESULTS LEASE_MS
                                                   stores such a line for each event. Fails at an event with the data
                                                   "poison", and dies at one with "deadly".
"""

import os
import signal
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "clients/python"))

import weir

PATIENCE_S = 60


def line_of(event):
    return f"{event.topic} {event.offset} {event.id} {event.data}"


def result_of(event):
    if event.data == "deadly":
        os.kill(os.getpid(), signal.SIGKILL)
    if event.data == "poison":
        raise ValueError(event.data)
    return line_of(event)


def publish(client, topic):
    for line in map(str.strip, sys.stdin):
        print(client.publish(topic, line, id=line).offset, flush=True)


def subscribe(client, pattern):
    for event in client.subscribe(pattern, from_="earliest"):
        print(line_of(event), flush=True)


def work(client, pattern, group, results, lease_ms):
    for claim in client.group(group).claims(pattern, lease=int(lease_ms) / 1000, delay=0.1):
        try:
            with claim.batch() as batch:
                for event in claim:
                    batch.publish(results, result_of(event))
        except (ValueError, weir.WeirError):
            continue  # the events come again


def run(verb, server, *rest):
    with weir.Client(server, timeout=PATIENCE_S, reconnect=PATIENCE_S) as asked:
        {"publish": publish, "subscribe": subscribe, "work": work}[verb](asked, *rest)


if __name__ == "__main__":
    run(*sys.argv[1:])

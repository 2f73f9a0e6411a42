#!/usr/bin/env python3
"""Idempotent producers through pauses and kills of the leader and of followers. Halfway, the cluster forgets them. They
see no error, and no record is lost, doubled or reordered. An argument is the number of faults."""

from producer_faults import main
from producer_faults import ProducerFaults  # noqa: F401  (unittest runs them)


if __name__ == "__main__":
    main(ProducerFaults)

#!/usr/bin/env python3
"""Two workers consume, transform and produce in transactions, through killed leaders, killed and paused workers, aborts
and timeouts. Each result is stored once, in order for its key. Readers over Kafka, HTTP and weir's groups see the same,
and never an aborted record. An argument is the number of leaders to kill."""

from producer_faults import main
from transaction_faults import TransactionFaults  # noqa: F401  (unittest runs them)


if __name__ == "__main__":
    main(TransactionFaults)

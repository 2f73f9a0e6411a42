#!/usr/bin/env python3
"""transaction_faults_test.py with Java's client. `make kafka` runs this like java_client.py. An argument is the number
of leaders to kill."""

import os

import transaction_faults as faults
from producer_faults import main


class JavaTransactions(faults.TransactionFaults):
    program = [os.environ["WEIR_JAVA"], "-XX:TieredStopAtLevel=1", "JavaWorker"]


if __name__ == "__main__":
    main(JavaTransactions)

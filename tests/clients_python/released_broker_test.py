#!/usr/bin/env python3
"""Publishes share requests also with a broker of the last release, which lacks atomic=false.

Needs $WEIR_RELEASED_BINARY, the `weir` of that release; tests/README.md says how to build it.
"""

import unittest

import started  # noqa: F401  (it adds the folder of upgrade_test)
import order_test
import shared_requests_test
from cluster import binary
from upgrade_test import released


class Producer(shared_requests_test.Producer):
    binary = released()


class Asyncio(shared_requests_test.Asyncio):
    binary = released()


class MixedCluster(order_test.Order):
    binaries = [binary(), released(), released()]


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""The order of calls is the order in the log, with 10,000 publishes in flight, refused events among them, overload and
killed leaders. $WEIR_KILLS says how many are killed."""

import unittest

import started  # noqa: F401  (it adds the folders of the next four)
from order_cases import Order  # noqa: F401  (unittest runs them)


if __name__ == "__main__":
    unittest.main()

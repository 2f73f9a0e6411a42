"""Reads all that a broker holds, to compare it between releases."""

import base64
import lzma
from pathlib import Path


TESTDATA = Path(__file__).parent / "testdata"


def content_of(name):
    return lzma.decompress(base64.b64decode((TESTDATA / name).read_text()))

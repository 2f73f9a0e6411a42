"""Purges a cluster, and searches its files for what should be gone."""

import ctypes
import subprocess

from cluster import TIME_FACTOR, binary

ZSTD = ctypes.CDLL("libzstd.so.1")
ZSTD.ZSTD_findFrameCompressedSize.restype = ZSTD.ZSTD_decompress.restype = ctypes.c_ssize_t
ZSTD_MAGIC = b"\x28\xb5\x2f\xfd"
BLOCK_BYTES_MAX = 1 << 20
SMALL_FILES = ["--segment-bytes", "256KiB"]


def with_blocks(content):
    """Yields the content, and what each zstd frame in it holds."""
    yield content
    block = ctypes.create_string_buffer(BLOCK_BYTES_MAX)
    at = content.find(ZSTD_MAGIC)
    while at >= 0:
        rest = content[at : at + BLOCK_BYTES_MAX]
        size = ZSTD.ZSTD_findFrameCompressedSize(rest, ctypes.c_size_t(len(rest)))
        if size > 0:
            length = ZSTD.ZSTD_decompress(block, ctypes.c_size_t(len(block)), rest, ctypes.c_size_t(size))
            yield block.raw[: max(length, 0)]
        at = content.find(ZSTD_MAGIC, at + 1)


def found_in(content, words):
    return {word for part in with_blocks(content) for word in words if word.encode() in part}


def found_on(broker, words):
    """Returns the words that some file of the broker holds. Looks again if a file goes meanwhile."""
    while True:
        try:
            contents = [path.read_bytes() for path in sorted(broker.data.rglob("*")) if not path.is_dir()]
        except FileNotFoundError:
            continue
        return {word for content in contents for word in found_in(content, words)}


def weir_purge(broker, *words):
    line = [binary(), "purge", "--server", broker.http_address, "--timeout", str(20 * TIME_FACTOR), *words]
    return subprocess.run(line, capture_output=True, text=True, timeout=100 * TIME_FACTOR, check=False)

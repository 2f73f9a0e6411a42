"""Frames in the formats of zstd 0.5 to 0.7, which libzstd still decodes unless it is kept from them."""

HEADERS = {"0.5": b"\x25\xb5\x2f\xfd\0", "0.6": b"\x26\xb5\x2f\xfd\0", "0.7": b"\x27\xb5\x2f\xfd\0\0"}
RAW_BLOCK, END = b"\x40\0", b"\xc0\0\0"


def obsolete_frames(plain):
    """Returns {version: frame}. `plain` has at most 255 bytes."""
    return {version: header + RAW_BLOCK + bytes([len(plain)]) + plain + END for version, header in HEADERS.items()}

"""Finds and damages the files of a node."""


SCRUB_ALWAYS = ("--scrub-bytes-per-s", "100MiB", "--scrub-pause-ms", "50")


def generation(broker):
    return broker.data / (broker.data / "CURRENT").read_text().strip()


def files(broker, pattern):
    return sorted(generation(broker).glob(pattern))


def flip(path, at):
    """Flips one bit of the file."""
    with open(path, "r+b") as file:
        file.seek(at)
        byte = file.read(1)[0]
        file.seek(at)
        file.write(bytes([byte ^ 4]))

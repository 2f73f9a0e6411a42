"""How much a node keeps on its disk."""

import os


def bytes_on_disk(path):
    total = 0
    for folder, _, names in os.walk(path):
        for name in names:
            try:
                total += os.stat(os.path.join(folder, name)).st_size
            except FileNotFoundError:
                pass  # it was just removed
    return total

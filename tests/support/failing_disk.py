"""A directory in which one file-system call of weir fails or kills it, and what a power cut leaves of its files.

failing_disk.cpp records the calls. They are replayed here by the rules of POSIX and Linux:

- A page is durable after a flush of its file, and a name after a flush of its directory.
- A failed flush leaves its pages in the cache as clean ones, so no later flush writes them.
- Eviction gives those pages their durable bytes back. It skips dirty and mapped pages.
"""

import collections
import errno
import fcntl
import os
import random
import shutil
import struct
from pathlib import Path
from typing import NamedTuple

from cluster import binary

PAGE = 4096
ZEROS = bytes(PAGE)
HEAD = struct.Struct("4q")
ONCE, TWICE, FOR_GOOD = 1, 2, 0
OUTAGE = -1  # the next calls fail too, whatever they are; with EROFS, those that change something
THAT_KIND = -2  # every later call of that name on that kind of file
ANY = "any"  # call or kind


class Fault(NamedTuple):
    call: str
    kind: str  # a file's name without its numbers, such as segment.mdb
    nth: int
    error: str  # the name of an errno, or KILL
    times: int = ONCE
    outage: int = 0  # how many calls an OUTAGE fails

    def __str__(self):
        words = {ONCE: "once", TWICE: "twice", FOR_GOOD: "for good", THAT_KIND: "on all such files"}
        times = "" if self.error == "KILL" else " " + words.get(self.times, f"for {self.outage} calls")
        return f"{self.call} {self.nth} of {self.kind}: {self.error}{times}"


class Content:
    """A file. Pages that are missing in `cached` or `durable` are zeros."""

    def __init__(self, data=b""):
        pages = (data[at : at + PAGE].ljust(PAGE, b"\0") for at in range(0, len(data), PAGE))
        self.cached = {number: page for number, page in enumerate(pages) if page != ZEROS}
        self.durable = dict(self.cached)
        self.size = self.durable_size = len(data)
        self.dirty = set()
        self.has_failed_flush = False  # in the process that runs now

    def write(self, offset, data):
        """Returns the numbers of the pages."""
        numbers = range(offset // PAGE, (offset + len(data) + PAGE - 1) // PAGE)
        old = b"".join(self.cached.get(number, ZEROS) for number in numbers)
        new = old[: offset % PAGE] + data + old[offset % PAGE + len(data) :]
        self.cached.update((number, new[at * PAGE : (at + 1) * PAGE]) for at, number in enumerate(numbers))
        self.size = max(self.size, offset + len(data))
        self.dirty.update(numbers)
        return numbers

    def resize(self, size):
        for number in [number for number in self.cached if (number + 1) * PAGE > size]:
            self.cached[number] = self.cached[number][: max(size - number * PAGE, 0)].ljust(PAGE, b"\0")
            self.dirty.add(number)
        self.size = size
        self.has_failed_flush &= size > 0  # a file that is written anew relies on no page that was dropped

    def flush(self, numbers):
        self.durable.update((number, self.cached[number]) for number in numbers)
        self.dirty.difference_update(numbers)
        self.durable_size = self.size

    def flush_some(self, dice):
        """What the kernel has written by itself: none, some or all of the dirty pages."""
        share = dice.choice((0, 0, 0.5, 1))
        if written := [number for number in sorted(self.dirty) if dice.random() < share]:
            self.flush(written)

    def evictable(self):
        """Returns the durable bytes of the clean pages that the cache shows otherwise."""
        clean = ((number, self.durable.get(number, ZEROS)) for number in self.cached.keys() - self.dirty)
        return {number: page for number, page in clean if page != self.cached[number]}

    def store_durable(self, path):
        with open(path, "wb") as file:
            for number, page in self.durable.items():
                os.pwrite(file.fileno(), page, number * PAGE)
            file.truncate(self.durable_size)


class FailingDisk:
    """The directory `root`. What it holds at first is durable. One process at a time uses it."""

    def __init__(self, root: Path, dice: random.Random | None = None):
        """Without `dice`, nothing is durable that was not flushed."""
        self.root, self.dice = root, dice
        self.record = Path(f"{root}-record")
        self.counts = collections.Counter()  # of (call, kind)
        self.is_hit = False
        self.repeated_flushes = []  # kinds of files that a process has flushed again after a failure
        root.mkdir(exist_ok=True)
        self.begin()

    def begin(self):
        self.record.write_bytes(b"")
        self.replayed_to, self.inodes = 0, {}
        self.top = self.load(self.root)

    def load(self, path):
        """A directory is a dict of its durable names."""
        if path.is_dir():
            found = {each.name: self.load(each) for each in sorted(path.iterdir()) if "-lock" not in each.name}
        else:
            found = Content(path.read_bytes())
        self.inodes[path.stat().st_ino] = found
        return found

    def env(self, fault: Fault | None = None, only_while: Path | None = None):
        """Returns the variables for the next process. The calls of earlier ones count towards `fault`, which strikes
        only once; unless it strikes `only_while` that file exists."""
        self.replay()
        evicted = Path(f"{self.root}-evicted")
        shutil.rmtree(evicted, ignore_errors=True)
        evicted.mkdir()
        for inode, file in self.inodes.items():
            if isinstance(file, Content):
                file.has_failed_flush = False
                if pages := file.evictable():
                    listed = (struct.pack("q", number * PAGE) + page for number, page in pages.items())
                    (evicted / str(inode)).write_bytes(b"".join(listed))
        library = Path(binary()).with_name("failing_disk.so")
        assert library.exists(), f"{library} is missing: build the target failing_disk"
        variables = {"ROOT": self.root}
        if fault and (only_while or not self.is_hit):
            nth = fault.nth if only_while else fault.nth - self.counts[fault.call, fault.kind]
            variables.update(CALL=fault.call, KIND=fault.kind, NTH=nth, WHILE=only_while or "")
            variables.update(TIMES=fault.times, OUTAGE=fault.outage, ERRNO=getattr(errno, fault.error, 0))
        return {"LD_PRELOAD": str(library), **{f"FAILING_DISK_{name}": str(each) for name, each in variables.items()}}

    def kill(self, broker):
        """Between two calls, so that the record is complete."""
        with open(self.record) as record:
            fcntl.flock(record, fcntl.LOCK_EX)
            broker.kill()

    def replay(self):
        with open(self.record, "rb") as record:
            record.seek(self.replayed_to)
            while len(head := record.read(HEAD.size)) == HEAD.size:
                note, inode, number, size = HEAD.unpack(head)
                if len(data := record.read(size)) < size:
                    break
                self.replayed_to += HEAD.size + size
                self.apply(chr(note), inode, number, data)
        return self

    def apply(self, note, inode, number, data):
        """The notes are those of `Note` in failing_disk.cpp."""
        file = self.inodes.get(inode)
        match note:
            case "T":
                self.last_call = tuple(data.decode().split(" ", 1))
                self.counts[self.last_call] += 1
                self.is_hit |= bool(number)
            case "C":
                self.inodes[inode] = Content()
            case "D":
                self.inodes[inode] = {}
            case "W":
                file.write(number, data)
            case "Y":
                file.flush(file.write(number, data))
            case "Z":
                file.resize(number)
            case "S" | "F" if isinstance(file, Content):
                self.apply_flush(file, has_failed=note == "F")
            case "E":
                file.cached.update(file.evictable())
            case "L":
                file.clear()
                for line in sorted(data.decode().splitlines(), key=lambda line: line.split(" ", 1)[1]):
                    named, name = line.split(" ", 1)
                    file[name] = self.inodes[int(named)]

    def apply_flush(self, file, has_failed):
        if file.has_failed_flush:
            self.repeated_flushes.append(self.last_call[1])
        if not has_failed:
            file.flush(list(file.dirty))
            return
        if self.dice:
            file.flush_some(self.dice)
        file.dirty.clear()
        file.has_failed_flush = True

    def has_failed_flush(self, path: Path):
        inode = path.stat().st_ino
        return getattr(self.replay().inodes.get(inode), "has_failed_flush", False)

    def copy_durable(self, path: Path, found=None):
        """Writes what a power cut would leave into the new directory `path`."""
        found = self.replay().top if found is None else found
        if isinstance(found, Content):
            found.store_durable(path)
            return
        path.mkdir()
        for name, each in found.items():
            self.copy_durable(path / name, each)

    def cut_power(self):
        """Requires that no process runs."""
        self.replay()
        for file in self.inodes.values():
            if self.dice and isinstance(file, Content):
                file.flush_some(self.dice)
        shutil.rmtree(self.root)
        self.copy_durable(self.root)
        self.begin()

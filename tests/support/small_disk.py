"""A small private file system for a test. It is mounted in a mount namespace and disappears with it. Only processes
started through `prefix` see it; others reach it through `view`."""

import errno
import os
import subprocess
from pathlib import Path

import skips
from cluster import die_with_parent, wait_until

MIB = 1 << 20


class SmallDisk:
    """`kind` is tmpfs, or ext4 or btrfs in an image beside the mount point, for which the test must be root. `mounted`
    says whether this machine allows that, `why_not` what is missing."""

    def __init__(self, at, size, kind="tmpfs") -> None:
        at.mkdir()
        self.at = at
        self.image = at.with_name(at.name + ".img")
        self.holder = None
        self.mounted = False
        self.why_not = f"this machine does not let a test mount a {kind} of its own (unshare -m)"
        if kind == "tmpfs":
            self.how = f'-t tmpfs -o size={size} tmpfs "$0"'
        else:
            maker = skips.program(f"mkfs.{kind}")
            if os.geteuid() != 0:
                self.why_not = f"an image with {kind} needs root"
                return
            with open(self.image, "wb") as image:
                image.truncate(size)
            subprocess.run([maker, "-q", str(self.image)], check=True, stdout=subprocess.DEVNULL)
            self.how = f'-t {kind} -o loop "{self.image}" "$0"'
        self.mount()

    def mount(self):
        spaces = ["-m"] if os.geteuid() == 0 else ["-Urm"]
        self.holder = subprocess.Popen(
            ["unshare", *spaces, "sh", "-c", f"mount {self.how} && echo mounted && exec sleep infinity", str(self.at)],
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            preexec_fn=die_with_parent,
        )
        self.mounted = self.holder.stdout.readline() == b"mounted\n"
        enter = ["-m"] if os.geteuid() == 0 else ["-U", "-m", "--preserve-credentials"]
        self.prefix = ["nsenter", "-t", str(self.holder.pid), *enter, "--"]
        self.view = Path(f"/proc/{self.holder.pid}/root{self.at}")

    def unmount(self):
        """Unmounts an image, which nobody may be using. All data is in the image when this returns."""
        subprocess.run([*self.prefix, "umount", str(self.at)], check=True)
        self.holder.kill()
        self.holder.wait()
        self.holder.stdout.close()
        self.holder = None

    def fill(self, size):
        (self.view / "filler").write_bytes(bytes(size))

    def fill_all_but(self, size):
        """A broker may take space between the measuring and the filling. Then this measures again."""

        def fits():
            try:
                self.fill(self.free_bytes() - size)
                return True
            except OSError as error:
                if error.errno != errno.ENOSPC:
                    raise
                self.free()
                return False

        wait_until(fits, 30, "the filler fits")

    def free(self):
        (self.view / "filler").unlink()

    def free_bytes(self):
        stat = os.statvfs(self.view)
        return stat.f_bavail * stat.f_frsize

    def close(self):
        if self.holder is not None:
            self.holder.kill()
            self.holder.wait()
            self.holder.stdout.close()
        self.image.unlink(missing_ok=True)

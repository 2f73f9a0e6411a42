"""Fork safety: a child process never uses or closes what its parent has opened."""

import contextlib
import os
import weakref
from collections.abc import Callable
from typing import Any, Generic, TypeVar

from weir.errors import WeirError

T = TypeVar("T")

# The process id, and the number of forks that led to this process, because a descendant may get the same id. Servers
# that fork in C, such as uWSGI, skip Python's fork handlers: there, only the id changes.
Process = tuple[int, int]

_forks = 0
_instances: "weakref.WeakSet[PerProcess[Any]]" = weakref.WeakSet()


def this_process() -> Process:
    return os.getpid(), _forks


class Owner:
    """The process that used a subscription, a batch or a lease first."""

    def __init__(self, what: str) -> None:
        self._what = what
        self._process: Process | None = None

    @property
    def is_other(self) -> bool:
        return self._process not in (None, this_process())

    def take(self) -> None:
        """Makes this process the owner. Raises if there is another one."""
        process = this_process()
        if self._process not in (None, process):
            raise WeirError("forked", f"this {self._what} belongs to the parent process; make a new one after fork()")
        self._process = process


class PerProcess(Generic[T]):
    """A value of which each process has its own. In a child, `disown` is called with the copy of the parent's.

    It takes no lock: one that another thread holds during a fork stays locked in the child."""

    def __init__(self, make: Callable[[], T], disown: Callable[[T], None] = lambda _: None) -> None:
        self._make = make
        self._disown = disown
        self._values: dict[Process, T] = {}
        _instances.add(self)

    def get(self) -> T:
        process = this_process()
        if process not in self._values:
            self.drop_inherited()
            self._values.setdefault(process, self._make())
        return self._values[process]

    def drop_inherited(self) -> None:
        for process in self._values.copy():
            if process != this_process():
                with contextlib.suppress(KeyError):  # another thread was faster
                    self._disown(self._values.pop(process))


def _after_fork() -> None:
    global _forks
    _forks += 1
    for instance in list(_instances):
        instance.drop_inherited()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)

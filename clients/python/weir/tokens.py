"""The token of a client: a fixed text, or a file that is reread. renewal.py has callbacks. No error text contains a
token."""

import contextlib
import math
import os
import re

from weir.addresses import bare
from weir.transport import Transport
from weir.tries import Tries

FilePath = str | os.PathLike[str]

# Twice the longest JWT: a larger file is another file.
TOKEN_FILE_BYTES_MAX = 32 * 1024
LIKE_A_TOKEN = re.compile(r"\s*(Bearer )?(weir_|eyJ)\S{32}")


class Token:
    """A fixed token; an empty one is not sent. Threads share tokens without a lock: `text` is replaced as a whole."""

    can_change = False
    renew_at = math.inf  #: from this time of day on, `text` is about to expire

    def __init__(self, text: str = "") -> None:
        self.text = text

    @property
    def exists(self) -> bool:
        return self.can_change or bool(self.text)

    async def current(self, transport: Transport, tries: Tries) -> str:
        return self.text

    async def replace(self, rejected: str, transport: Transport, tries: Tries) -> bool:
        """Looks for a new token after a 401. Returns whether there is one."""
        if self.text == rejected:
            await self._renew(rejected, transport, tries)
        return self.text != rejected

    async def _renew(self, stale: str, transport: Transport, tries: Tries) -> None:
        pass


class FileToken(Token):
    can_change = True

    def __init__(self, path: FilePath, origin: str) -> None:
        self._path = os.path.abspath(path)  # daemons change their directory
        name = os.fsdecode(path)
        self._origin = f"{origin}: {'<hidden: may be a secret>' if LIKE_A_TOKEN.match(name) else name}"
        self._version = self._stat()
        super().__init__(read_token(self._path, self._origin))
        # A pipe, as from a shell's <(...), can be read only once.
        self.can_change = os.path.isfile(self._path)

    async def current(self, transport: Transport, tries: Tries) -> str:
        if self._stat() != self._version:
            await self._renew(self.text, transport, tries)
        return self.text

    async def _renew(self, stale: str, transport: Transport, tries: Tries) -> None:
        if not self.can_change:
            return
        version = self._stat()
        # A file that is being replaced may be missing or empty for a moment. The last token stays until it is back.
        with contextlib.suppress(ValueError):
            self.text = read_token(self._path, self._origin)
            self._version = version

    def _stat(self) -> tuple[int, int, int] | None:
        try:
            status = os.stat(self._path)
        except OSError:
            return None
        return status.st_ino, status.st_mtime_ns, status.st_size


def read_token(path: str, origin: str) -> str:
    try:
        with open(path, "rb") as file:
            text = file.read(TOKEN_FILE_BYTES_MAX + 1).decode("utf-8-sig")
    except OSError as error:
        raise ValueError(f"{origin}: {error.strerror}") from None
    except UnicodeDecodeError:
        raise ValueError(f"{origin} is not a text file in UTF-8") from None
    if len(text) > TOKEN_FILE_BYTES_MAX:
        raise ValueError(f"{origin} is too large to be the file of a token")
    return checked(text, origin)


def checked(text: object, origin: str) -> str:
    if not isinstance(text, str):
        raise TypeError(f"{origin} must be a str, not {type(text).__name__}")
    token = bare(text, origin)
    if not token:
        raise ValueError(f"{origin} is empty; it must hold a token")
    if not all("!" <= character <= "~" for character in token):
        raise ValueError(f"{origin} holds more than a token, which is one word")
    return token

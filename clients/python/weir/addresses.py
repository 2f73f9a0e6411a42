"""Addresses of servers, as people type them and as the cluster lists them."""

import ipaddress
import re
from collections.abc import Iterable
from dataclasses import dataclass

BLANKS = " \t\r\n"
HOST = r"(?:\[([^][/@?#\s]+)]|([^][/@?#\s:]+))"
# Its segments are escaped already, and none is "." or "..".
PATH = r"((?:/(?!\.\.?(?:/|$))[-a-z0-9._~%!$&'()*+=:@]+)*)"
ADDRESS = re.compile(rf"(?:(https?)://)?{HOST}(?::(\d{{1,5}}))?{PATH}/?", re.IGNORECASE)
DEFAULT_PORTS = {"http": 80, "https": 443}


@dataclass(frozen=True)
class Address:
    host: str
    port: int
    encrypted: bool = False
    path: str = ""  #: under which a proxy serves the API, such as /weir

    @property
    def origin(self) -> "Address":
        return Address(self.host, self.port, self.encrypted)

    @property
    def url(self) -> str:
        host = f"[{self.host}]" if ":" in self.host else self.host
        return f"{'https' if self.encrypted else 'http'}://{host}:{self.port}{self.path}"

    def __str__(self) -> str:
        return self.url.removeprefix("http://")


def bare(text: str, origin: str) -> str:
    """Returns the text without blanks around it. Refuses the quotes and invisible characters that come along when it is
    pasted. The error names `origin`, as the text may be a secret."""
    text = text.strip(BLANKS)
    for edge in text[:1] + text[-1:]:
        if not edge.isprintable():
            raise ValueError(f"{origin} begins or ends with the invisible character U+{ord(edge):04X}; remove that")
    if len(text) >= 2 and text[0] == text[-1] and text[0] in "'\"":
        raise ValueError(f"{origin} has quotes around it; remove them")
    return text


def is_loopback(host: str) -> bool:
    """The addresses that mean "any" also lead to this machine."""
    try:
        address = ipaddress.ip_address(host)
    except ValueError:
        return host.lower() == "localhost"
    return address.is_loopback or address.is_unspecified


def parse_address(text: str, *, has_token: bool = False) -> Address:
    """Parses HOST:PORT, http://HOST[:PORT][/PATH] or https://HOST[:PORT][/PATH]. With a token, HOST:PORT beyond
    loopback means https."""
    match = ADDRESS.fullmatch(bare(text, "the address"))
    if match:
        scheme = (match[1] or "").lower()
        port = int(match[4]) if match[4] else DEFAULT_PORTS.get(scheme, 0)
        if 0 < port < 65_536 and (scheme or not match[5]):
            host = match[2] or match[3]
            encrypted = scheme == "https" if scheme else has_token and not is_loopback(host)
            return Address(host, port, encrypted, match[5])
    raise ValueError(f"{text!r} is not HOST:PORT or a URL, such as 127.0.0.1:7400 or https://weir.example")


def parse_addresses(texts: str | Iterable[str], *, has_token: bool = False) -> tuple[Address, ...]:
    """Parses a list, also one text with commas, semicolons or blanks between the addresses."""
    joined = bare(texts, "the address") if isinstance(texts, str) else ",".join(texts)
    each = filter(None, re.split(f"[,;{BLANKS}]+", joined))
    found = dict.fromkeys(parse_address(text, has_token=has_token) for text in each)
    if not found:
        raise ValueError("no server is named; write HOST:PORT, such as 127.0.0.1:7400")
    return tuple(found)

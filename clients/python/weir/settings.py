"""Where a client finds its servers, its token and the certificates that it trusts."""

import os
import ssl
from collections.abc import Iterable, Mapping

from weir.addresses import bare, parse_addresses
from weir.discovery import dev_servers
from weir.renewal import RETRY_S, Callback, CallbackToken
from weir.tokens import FilePath, FileToken, Token, checked

DEFAULT_SERVER = "127.0.0.1:7400"


class Settings:
    """Arguments override the environment: WEIR_SERVER, WEIR_TOKEN or WEIR_TOKEN_FILE, WEIR_CA. An empty value counts
    as none."""

    def __init__(
        self,
        server: str | Iterable[str] | None,
        token: str | Callback | None,
        token_file: FilePath | None,
        ca_file: FilePath | None,
        environment: Mapping[str, str] = os.environ,
        *,
        token_retry_s: float = RETRY_S,
    ) -> None:
        server = server or variable(environment, "WEIR_SERVER") or dev_servers(environment) or DEFAULT_SERVER
        self.token_source = find_token(token, token_file, token_retry_s, environment)
        self.servers = parse_addresses(server, has_token=self.token_source.exists)
        self.ca_file = ca_file or variable(environment, "WEIR_CA") or None
        plain = next((server for server in self.servers if not server.encrypted), None)
        if self.token_source.exists and plain and any(server.encrypted for server in self.servers):
            raise ValueError(f"the token is for https, so it cannot be shown to {plain.url}; name only https servers")
        # A file that cannot be used is reported at once. The system's certificates are loaded only when needed.
        self._tls = trusting(self.ca_file) if self.ca_file else None

    @property
    def token(self) -> str:
        """The token that was read last; empty if there is none."""
        return self.token_source.text

    @property
    def tls(self) -> ssl.SSLContext:
        """Verifies servers with the given certificates, or with those of the system."""
        self._tls = self._tls or trusting(None)
        return self._tls


def variable(environment: Mapping[str, str], name: str) -> str:
    return bare(environment.get(name, ""), name)


def find_token(
    token: str | Callback | None, token_file: FilePath | None, retry_s: float, environment: Mapping[str, str]
) -> Token:
    if token and token_file:
        raise ValueError("give either token or token_file")
    if callable(token):
        return CallbackToken(token, retry_s)
    if token:
        return Token(checked(token, "token"))
    if token_file:
        return FileToken(token_file, "token_file")
    if text := variable(environment, "WEIR_TOKEN"):
        return Token(checked(text, "WEIR_TOKEN"))
    if path := variable(environment, "WEIR_TOKEN_FILE"):
        return FileToken(path, "WEIR_TOKEN_FILE")
    return Token()


def trusting(ca_file: FilePath | None) -> ssl.SSLContext:
    try:
        context = ssl.create_default_context(cafile=ca_file)
    except OSError as error:
        raise ValueError(f"{ca_file} has no certificates in PEM format that can be read: {error}") from None
    # As in curl, every certificate in the file is a trust anchor: a root, an intermediate CA, or the server's own.
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    return context

"""AWS Signature Version 4, written from AWS's documentation. It shares no code with the broker's client."""

import hashlib
import hmac
from collections.abc import Mapping
from urllib.parse import quote, unquote

ALGORITHM = "AWS4-HMAC-SHA256"


def parameters(query: str) -> dict[str, str]:
    """Decodes a query. A `+` is no blank here."""
    pairs = (pair.partition("=") for pair in query.split("&") if pair)
    return {unquote(name): unquote(value) for name, _, value in pairs}


def signature(secret: str, region: str, method: str, target: str, headers: Mapping[str, str]) -> str:
    """`target` is the path and query as they are sent; `headers` are the signed ones, with names in lower case."""
    path, _, query = target.partition("?")
    encoded = sorted((quote(name, safe=""), quote(value, safe="")) for name, value in parameters(query).items())
    names = sorted(headers)
    request = [method, quote(unquote(path)), "&".join(f"{name}={value}" for name, value in encoded)]
    request += [f"{name}:{' '.join(headers[name].split())}" for name in names]
    request += ["", ";".join(names), headers["x-amz-content-sha256"]]
    scope = [headers["x-amz-date"][:8], region, "s3", "aws4_request"]
    digest = hashlib.sha256("\n".join(request).encode()).hexdigest()
    key = f"AWS4{secret}".encode()
    for part in [*scope, "\n".join([ALGORITHM, headers["x-amz-date"], "/".join(scope), digest])]:
        key = hmac.digest(key, part.encode(), "sha256")
    return key.hex()

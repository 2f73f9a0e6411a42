"""A mock on loopback that issues temporary access keys for a StandIn: as STS does for a web identity, and as JSON for
a `credential_process` or as a container's agent."""

import http.server
import json
import threading
import time
from datetime import datetime, timezone
from typing import Any
from urllib.parse import parse_qsl

from cluster import LOOPBACK
from s3_stand_in import StandIn
from secrets_in_output import new_secret

ROLE = "arn:aws:iam::123456789012:role/weir"
RESULT = """<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">
  <AssumeRoleWithWebIdentityResult><Credentials>{}</Credentials></AssumeRoleWithWebIdentityResult>
</AssumeRoleWithWebIdentityResponse>"""
ERROR = "<ErrorResponse><Error><Code>InvalidIdentityToken</Code><Message>{}</Message></Error></ErrorResponse>"


class Handler(http.server.BaseHTTPRequestHandler):
    server: "KeyIssuer"

    def do_GET(self) -> None:
        if self.server.is_refusing:
            return self.respond(403, "")
        if self.path == "/agent":
            if self.headers["authorization"] != self.server.token:
                return self.respond(401, "")
            key = self.server.issue()
            return self.respond(200, json.dumps({"Token": key.pop("SessionToken"), **key}))
        self.respond(200, json.dumps({"Version": 1, **self.server.issue()}))

    def do_POST(self) -> None:
        form = dict(parse_qsl(self.rfile.read(int(self.headers["content-length"])).decode()))
        if self.server.busy_count > 0:
            self.server.busy_count -= 1
            return self.respond(503, "")
        expected = {"Action": "AssumeRoleWithWebIdentity", "Version": "2011-06-15", "RoleArn": ROLE}
        expected |= {"RoleSessionName": "weir", "WebIdentityToken": self.server.token}
        if self.server.is_refusing or form != expected:
            return self.respond(400, ERROR.format(form.get("WebIdentityToken")))
        fields = "".join(f"<{name}>{value}</{name}>" for name, value in self.server.issue().items())
        self.respond(200, RESULT.format(fields))

    def respond(self, status: int, body: str) -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    def log_message(self, *_: Any) -> None:
        pass


class KeyIssuer(http.server.HTTPServer):
    """`variables` make a client use web identity, and `command` is for `credential_process`."""

    def __init__(self, bucket: StandIn) -> None:
        super().__init__((LOOPBACK, 0), Handler)
        self.bucket = bucket
        self.lifetime_s = 3600.0
        self.is_refusing = False
        self.busy_count = 0
        self.keys: dict[str, dict[str, Any]] = {}
        self.token_file = bucket.folder / "identity"
        self.rotate_token()
        self.url = f"http://{LOOPBACK}:{self.server_port}/"
        self.command = f"curl -q --silent --fail --noproxy '*' \"{self.url}\""
        self.variables = {"AWS_WEB_IDENTITY_TOKEN_FILE": str(self.token_file), "AWS_ROLE_ARN": ROLE}
        self.variables |= {"AWS_ENDPOINT_URL_STS": self.url, "AWS_ROLE_SESSION_NAME": ""}
        self.variables |= {"AWS_ACCESS_KEY_ID": "", "AWS_SHARED_CREDENTIALS_FILE": ""}
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    def rotate_token(self) -> None:
        self.token = new_secret() + "+/=&"
        self.token_file.write_text(self.token + "\n")

    def issue(self) -> dict[str, str]:
        key_id, secret, token = f"TEMPORARY{len(self.keys)}", new_secret(), new_secret()
        expires = time.time() + self.lifetime_s
        keys = {**self.keys, key_id: {"secret": secret, "session_token": token, "expires": expires}}
        self.bucket.call("configure", {"temporary_keys": keys})
        self.keys = keys
        expiration = datetime.fromtimestamp(expires, timezone.utc).isoformat()
        return {"AccessKeyId": key_id, "SecretAccessKey": secret, "SessionToken": token, "Expiration": expiration}

    def expired_count(self) -> int:
        return sum(key["expires"] < time.time() for key in self.keys.values())

    def withdraw_all(self) -> None:
        self.keys = {key_id: {**key, "expires": 0} for key_id, key in self.keys.items()}
        self.bucket.call("configure", {"temporary_keys": self.keys})

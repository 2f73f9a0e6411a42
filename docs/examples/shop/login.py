"""The tutorial's login service: it checks a password, keeps a session, and signs tokens for weir."""

import base64
import hmac
import http.cookies
import http.server
import json
import pathlib
import secrets
import time
import urllib.parse

SECRET = pathlib.Path("jwt.secret").read_bytes().strip()
PASSWORDS = {"ann@example.com": "ann", "bob@example.com": "bob"}  # stands in for your user database
sessions: dict[str, str] = {}


def sign(user: str) -> str:
    def encode(data: bytes) -> bytes:
        return base64.urlsafe_b64encode(data).rstrip(b"=")

    # Without `iat`, a customer who was signed out could not sign in again.
    now = int(time.time())
    parts = {"alg": "HS256"}, {"sub": user, "iat": now, "exp": now + 300}
    message = b".".join(encode(json.dumps(part).encode()) for part in parts)
    return (message + b"." + encode(hmac.digest(SECRET, message, "sha256"))).decode()


class Shop(http.server.SimpleHTTPRequestHandler):
    def do_POST(self) -> None:
        form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        if PASSWORDS.get(form.get("user")) != form.get("password", ""):
            return self.send_error(403, "Wrong address or password")
        session = secrets.token_urlsafe()
        sessions[session] = form["user"]
        self.send_response(303)
        self.send_header("Set-Cookie", f"shop={session}; HttpOnly; SameSite=Strict")
        self.send_header("Location", "/")
        self.end_headers()

    def do_GET(self) -> None:
        if self.path != "/session":
            return super().do_GET()
        cookie = http.cookies.SimpleCookie(self.headers["Cookie"]).get("shop")
        user = sessions.get(cookie.value) if cookie else None
        self.send_response(200)
        self.send_header("Cache-Control", "no-store")
        self.end_headers()
        self.wfile.write(json.dumps({"user": user, "token": sign(user)} if user else {}).encode())


# Serves only public/, which does not have the secret.
http.server.ThreadingHTTPServer(("127.0.0.1", 8000), lambda *args: Shop(*args, directory="public")).serve_forever()

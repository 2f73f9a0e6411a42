"""A login service on loopback whose JWTs last seconds, whose refresh tokens work once, and which often fails."""

import random
import secrets
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs, urlsplit

import jwt
from cluster import LOOPBACK

FIRST_REFRESH_TOKEN = "first"
# How long a sign-in takes: enough for a second one to overlap it.
SIGN_IN_S = 0.1


class SignIn(BaseHTTPRequestHandler):
    def do_POST(self):  # noqa: N802  (the library's name)
        refresh_token = parse_qs(urlsplit(self.path).query).get("refresh", [""])[0]
        status, text = self.server.login.sign_in(refresh_token)
        self.send_response(status)
        self.send_header("Content-Type", "text/plain")
        self.send_header("Content-Length", str(len(text)))
        self.send_header("Access-Control-Allow-Origin", "*")
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *_):
        pass


class Login:
    """`POST url?refresh=TOKEN` responds with a JWT for `subject`, a space, and the next refresh token. One of each
    three sign-ins gets a 503 instead, which leaves its refresh token valid. `misuses` lists what a client must not
    do: sign in twice at once, or with a used refresh token."""

    def __init__(self, secret, subject, lifetime_s, seed):
        self.secret, self.subject, self.lifetime_s = secret, subject, lifetime_s
        self.issued = self.failed = 0
        self.misuses = []
        self.random = random.Random(seed)
        self.failures = []  # whether each of the next sign-ins fails
        self.refresh_token = FIRST_REFRESH_TOKEN
        self.busy, self.ending = threading.Lock(), threading.Event()
        self.server = ThreadingHTTPServer((LOOPBACK, 0), SignIn)
        self.server.login = self
        self.url = f"http://{LOOPBACK}:{self.server.server_port}/token"

    def __enter__(self):
        threading.Thread(target=self.server.serve_forever, kwargs={"poll_interval": 0.05}, daemon=True).start()
        return self

    def __exit__(self, *_):
        self.ending.set()
        self.server.shutdown()
        self.server.server_close()

    def sign_in(self, refresh_token):
        if not self.busy.acquire(blocking=False):
            return self.misused("two sign-ins at once")
        try:
            self.ending.wait(SIGN_IN_S)
            if refresh_token != self.refresh_token:
                return self.misused("a refresh token was used again")
            self.failures = self.failures or self.random.sample([True, False, False], 3)
            if self.failures.pop():
                self.failed += 1
                return 503, "the login service is restarting"
            self.issued += 1
            self.refresh_token = secrets.token_hex(8)
            return 200, f"{self.new_jwt()} {self.refresh_token}"
        finally:
            self.busy.release()

    def new_jwt(self):
        now = int(time.time())
        claims = {"sub": self.subject, "iat": now, "exp": now + self.lifetime_s, "jti": str(self.issued)}
        return jwt.encode(claims, self.secret, "HS256")

    def misused(self, how):
        self.misuses.append(how)
        return 400, how

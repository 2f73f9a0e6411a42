#!/usr/bin/env python3
"""Reads the site that `make docs` has built, in Chromium. `make docs-check` runs this, and leaves screenshots in
build/site."""

import functools
import html
import re
import sys
import tempfile
import threading
import unittest
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import unquote, urljoin, urlsplit

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from browser import Browser  # noqa: E402  (the path comes first)
from cluster import LOOPBACK, wait_until  # noqa: E402

SITE = Path(__file__).resolve().parents[2] / "build/site/html"
SIZES = {"desk": (1366, 768), "phone": (390, 844)}
PAGES = ("index", "docs/use/subscribe", "docs/use/publish", "docs/troubleshooting")
FOUND_FIRST = {
    "DLQ": "/docs/guides/workers",
    "ordering": "/docs/concepts",
    "exactly once": "/docs/concepts",
    "resume": "/docs/use/subscribe",
}
IS_COMPLETE = """document.querySelectorAll("img").forEach((image) => (image.loading = "eager"));
    return [...document.images].every((image) => image.naturalWidth > 0)"""
OPEN_SEARCH = """const input = document.querySelector(".rp-search-panel__input");
    if (!input) document.querySelector(".rp-search-button").click();
    input?.focus();
    return input !== null"""


class Files(SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


@functools.cache
def file_at(path):
    return SITE / unquote(path + "index.html" if path.endswith("/") else path).lstrip("/")


@functools.cache
def ids_in(file):
    return set(re.findall(r' id="([^"]+)"', file.read_text()))


class Links(unittest.TestCase):
    def test_each_link_leads_to_a_file_and_its_heading(self):
        pages = list(SITE.rglob("*.html"))
        self.assertGreater(len(pages), 60)
        dead = set()
        for page in pages:
            for link in set(re.findall(r'<[^<>]* (?:href|src)="([^"]+)"', page.read_text())):
                url = urlsplit(urljoin(f"/{page.relative_to(SITE)}", html.unescape(link)))
                file, anchor = file_at(url.path), unquote(url.fragment)
                if not url.scheme and not (file.is_file() and (not anchor or anchor in ids_in(file))):
                    dead.add((str(page.relative_to(SITE)), link))
        self.assertEqual(dead, set())

    def test_llms_txt_leads_to_the_markdown_of_each_page(self):
        links = re.findall(r"\]\((.+?)\)", (SITE / "llms.txt").read_text())
        self.assertIn("/docs/use/publish.md", links)
        self.assertEqual([link for link in links if not file_at(link).is_file()], [])


class InChromium(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        server = cls.enterClassContext(ThreadingHTTPServer((LOOPBACK, 0), functools.partial(Files, directory=SITE)))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        cls.addClassCleanup(server.shutdown)
        cls.url = f"http://{LOOPBACK}:{server.server_port}"
        # No name resolves, so whatever the site needs from elsewhere fails, and the browser complains.
        flags = [f"--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE {LOOPBACK}"]
        cls.browser = cls.enterClassContext(Browser(cls.enterClassContext(tempfile.TemporaryDirectory()), flags=flags))

    def tearDown(self):
        self.assertEqual([text for text in self.browser.complaints() if "favicon" not in text], [])

    def test_pages_and_their_diagrams_fit_each_screen(self):
        for name, (width, height) in SIZES.items():
            self.browser.look(width, height)
            for page in PAGES:
                self.browser.open(f"{self.url}/{page}.html")
                wait_until(lambda: self.browser.run(IS_COMPLETE), 60, f"the images of {page}", every_s=0.1)
                self.browser.picture(SITE.parent / f"{name}-{Path(page).name}.png")
                self.assertLessEqual(self.browser.run("return document.documentElement.scrollWidth"), width, page)

    def test_the_usual_terms_find_their_page_first(self):
        self.browser.look(*SIZES["desk"])
        for term, page in FOUND_FIRST.items():
            with self.subTest(term):
                self.browser.open(f"{self.url}/index.html")
                wait_until(lambda: self.browser.run(OPEN_SEARCH), 60, "the search opens", every_s=0.2)
                self.browser.command("Input.insertText", text=term)
                first = 'return document.querySelector(".rp-suggest-item a")?.pathname'
                found = wait_until(lambda: self.browser.run(first), 60, "a result", every_s=0.2)
                self.browser.picture(SITE.parent / f"search-{term.replace(' ', '-')}.png")
                self.assertEqual(found.removesuffix(".html"), page)


if __name__ == "__main__":
    unittest.main(verbosity=2)

"""The routes that the broker declares."""

import re
from pathlib import Path


ROOT = Path(__file__).resolve().parents[2]


def routes_of_the_broker():
    """{path: methods}; a name in a path is `{}`."""
    code = (ROOT / "broker/http/route_table.cpp").read_text()
    rows = re.findall(r'\{"\w+", (\w+), "([^"]+)", (Needs::[^}]*)\}', code)
    assert len(rows) == code.count("Needs::"), "a route is written in another way"
    routes = {}
    for method, path, rest in rows[:-1]:  # the last one is for OPTIONS on any path
        methods = routes.setdefault(re.sub(r"\{\w+\}", "{}", path), set())
        methods |= {method.strip("_").upper(), *(["HEAD"] if "kWithHead" in rest else [])}
    return routes

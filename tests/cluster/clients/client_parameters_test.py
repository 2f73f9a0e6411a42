#!/usr/bin/env python3
"""Every parameter in the API's description is an argument of all three clients, or client_parameters.toml says why
not. So a new parameter fails this test until the clients have it."""

import functools
import inspect
import json
import re
import subprocess
import sys
import tomllib
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "clients/python"))
import skips  # noqa: E402  (the path comes first)
import weir  # noqa: E402
import weir.aio  # noqa: E402
from cluster import Cluster  # noqa: E402
from programs import FOLDER, ROOT  # noqa: E402

TABLE = tomllib.loads((FOLDER / "client_parameters.toml").read_text())
NOWHERE = {name for names in TABLE["without"].values() for name in names.split()}
LIST_SIGNATURES = """
const {kCalls, kParts} = await import(process.argv[1]);
const names = {};
for (const [call, {parameters, options}] of Object.entries(kCalls)) {
  names[call] = [...parameters.map(([name]) => name), ...options?.kinds.keys() ?? []];
}
for (const [part, {kinds}] of Object.entries(kParts)) names[part] = [...names[part] ?? [], ...kinds.keys()];
console.log(JSON.stringify(names));"""


def described_parameters(openapi, asyncapi):
    """Returns {operation: the names of its parameters and of the members of its body}."""

    def resolved(part):
        return functools.reduce(dict.get, part["$ref"].split("/")[1:], openapi) if "$ref" in part else part

    found = {"sub": set(asyncapi["components"]["messages"]["sub"]["payload"]["properties"])}
    for methods in openapi["paths"].values():
        for operation in (methods[method] for method in methods.keys() - {"head", "parameters"}):
            parameters = map(resolved, operation.get("parameters", []))
            body = resolved(operation.get("requestBody", {})).get("content", {}).get("application/json", {})
            names = {parameter["name"] for parameter in parameters if parameter["in"] != "path"}
            found[operation["operationId"]] = names | set(resolved(body.get("schema", {})).get("properties", {}))
    return found


def plain(name):
    """`dryRun` is `dry_run`, `from_` is `from`, and `keys` is `key`."""
    return name.lower().replace("_", "").removesuffix("s")


def python_arguments(module, call):
    """Of a class, its methods."""
    found = functools.reduce(getattr, call.split("."), module)
    return dir(found) if inspect.isclass(found) else inspect.signature(found).parameters


@functools.cache
def cpp_headers():
    return re.sub(r"//.*", "", "".join(path.read_text() for path in (ROOT / "clients/cpp").glob("*.hpp")))


def cpp_arguments(name):
    """The members of a struct, or the parameters of a function."""
    found = re.search(rf"^struct {name} \{{(.*?)^}};|> {name}\((.*?\));", cpp_headers(), re.S | re.M)
    return re.findall(r" (\w+)(?= =|[;,){])", found[1] or found[2])


class Parameters(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        with Cluster(1) as cluster:
            client = cluster.wait_for_leader().client
            cls.described = described_parameters(*(client.get(f"/{api}api.json").json() for api in ("open", "async")))

    def check(self, client, arguments_of):
        lacking = []
        for operation, row in TABLE["operation"].items():
            row = TABLE["operation"][row.get("like", operation)]
            arguments = {plain(name) for call in row.get(client, "").split() for name in arguments_of(call)}
            for name in sorted(self.described[operation] - NOWHERE - row.get("without", {}).keys()):
                if arguments.isdisjoint(map(plain, [name, *row.get("as", {}).get(name, "").split()])):
                    lacking.append(f"{operation}: {name}")
        self.assertEqual(lacking, [])

    def test_the_table_has_every_operation_and_excuses_only_parameters_that_exist(self):
        self.assertCountEqual([*TABLE["operation"], *TABLE["by_request"].split()], self.described)
        self.assertEqual(NOWHERE - set().union(*self.described.values()), set())
        for operation, row in TABLE["operation"].items():
            self.assertLessEqual({*row.get("as", {}), *row.get("without", {})}, self.described[operation], operation)

    def test_cpp(self):
        self.check("cpp", cpp_arguments)

    def test_python(self):
        self.check("python", functools.partial(python_arguments, weir))

    def test_asyncio(self):
        self.check("python", functools.partial(python_arguments, weir.aio))

    def test_javascript(self):
        signatures = (ROOT / "clients/js/signatures.js").as_uri()
        listed = subprocess.check_output([skips.node(), "--input-type=module", "-e", LIST_SIGNATURES, signatures])
        self.check("js", json.loads(listed).__getitem__)


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""Keeps docker/ true where there is no container engine: what it copies exists, what it runs parses, `weir serve` takes
the settings that it gives, and the libraries it installs are exactly those the binary needs."""

import json
import os
import re
import shutil
import subprocess
import sys
import sysconfig
import tempfile
import unittest
from functools import partial
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/support"))
import skips  # noqa: E402
from broker_client import BrokerClient  # noqa: E402  (the path comes first)
from cluster import LOOPBACK, Cluster, free_ports, wait_until  # noqa: E402
from prometheus import Prometheus  # noqa: E402
from s3_servers import SeaweedFs, program, write_credentials  # noqa: E402
from secrets_in_output import new_token  # noqa: E402
from dockerfile import BINARY, COMPOSE, of_kind, run_script, script_of, variables_of_the_image

# Variables of `weir` commands other than `serve`.
OF_CLIENTS = {"WEIR_SERVER", "WEIR_CA", "WEIR_TOKEN_FILE"}


def variables_of_compose(bucket_secret=""):
    text = re.sub(r"\$\{BUCKET_SECRET:\+(.*)\}", r"\1" if bucket_secret else "", COMPOSE.read_text())
    return dict(re.findall(r"^    (WEIR_\w+): (.+)$", text, re.M))


def own_variables_of_nodes():
    """What each broker of compose.yaml has of its own."""
    lines = re.findall(r"^    environment: \{ <<: \*settings, (.+) \}$", COMPOSE.read_text(), re.M)
    assert len(lines) == 3, lines
    return [dict(re.findall(r'(WEIR_\w+): "?([^",]+)', line)) for line in lines]


def weir(*words, variables):
    """Runs `weir` with no other settings than these; returns its exit code and what it says."""
    own = {name: value for name, value in os.environ.items() if not name.startswith("WEIR_")}
    line = [BINARY, *words]
    ran = subprocess.run(line, env={**own, **variables}, capture_output=True, text=True, timeout=20, check=False)
    return ran.returncode, ran.stdout + ran.stderr


def packages_of_libraries():
    """The Debian packages that own what ldd names. As in the image, Debian's libraries come before a compiler's."""
    debian = {**os.environ, "LD_LIBRARY_PATH": f"/usr/lib/{sysconfig.get_config_var('MULTIARCH')}"}
    lines = subprocess.run(["ldd", BINARY], env=debian, capture_output=True, text=True, timeout=20, check=True).stdout
    packages = set()
    for path in re.findall(r"=> (/\S+)|^\s+(/\S+) \(", lines, re.M):
        path = os.path.normpath(next(filter(None, path)))
        found = ""
        for name in {path, os.path.realpath(path), path.removeprefix("/usr"), "/usr" + path}:
            done = subprocess.run(["dpkg", "-S", name], capture_output=True, text=True, timeout=20, check=False)
            owners = [line for line in done.stdout.splitlines() if not line.startswith("diversion ")]
            found = found or "".join(owners).split(":")[0]
        packages.add(found or f"(no package owns {path})")
    return packages


class Docker(unittest.TestCase):
    def test_there_are_two_stages_and_the_last_is_not_root(self):
        self.assertEqual(of_kind("FROM"), ["debian:12 AS build", "debian:12-slim"])
        self.assertEqual(of_kind("USER", 1), ["weir"])

    def test_every_copied_source_exists(self):
        for arguments in of_kind("COPY", 0):
            if arguments.startswith("--from="):
                continue
            *sources, _ = arguments.split()
            for source in sources:
                self.assertTrue((ROOT / source).exists(), f"COPY {source}: not in the repository")
        self.assertEqual(of_kind("COPY", 1), ["--from=build /src/build/release/weir /usr/local/bin/weir"])

    def test_every_folder_the_build_needs_is_copied(self):
        copied = " ".join(of_kind("COPY", 0)).split()
        # What CMake takes, if it is there, but for the tests.
        folders = re.search(r"^foreach\(folder (.+)\)$", (ROOT / "CMakeLists.txt").read_text(), re.M)[1].split()
        self.assertIn("broker", folders)
        self.assertEqual(set(folders) - set(copied), {"tests"})

    def test_every_run_step_parses_and_names_what_exists(self):
        steps = of_kind("RUN")
        for step in steps:
            done = subprocess.run(["sh", "-n", "-c", step], capture_output=True, text=True, timeout=20, check=False)
            self.assertEqual(done.returncode, 0, f"RUN {step}: {done.stderr}")
        self.assertTrue(os.access(ROOT / ".ci/install", os.X_OK))
        presets = json.loads((ROOT / "CMakePresets.json").read_text())["buildPresets"]
        for name in re.findall(r"--preset (\S+)", " ".join(steps)):
            self.assertIn(name, [preset["name"] for preset in presets])

    def test_the_health_check_needs_no_credentials_and_fails_once_the_broker_hangs_or_is_gone(self):
        (check,) = of_kind("HEALTHCHECK")
        program, *words = json.loads(check[check.index("[") :])
        self.assertEqual(program, "weir")
        for encrypted in (False, True):
            with self.subTest(encrypted=encrypted), Cluster(1, start=False) as cluster:
                (broker,) = cluster
                if encrypted:
                    key, certificate = cluster.folder / "weir.key", cluster.folder / "weir.pem"
                    make = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=weir".split()
                    subprocess.run([*make, "-keyout", key, "-out", certificate], capture_output=True, check=True)
                    broker.extra = ["--http-tls-cert", str(certificate), "--http-tls-key", str(key)]
                ask = partial(weir, *words, broker.http_address, variables={})
                broker.start()
                wait_until(lambda ask=ask: ask()[0] == 0, 30, "the broker is found healthy", every_s=0.05)
                broker.freeze()
                self.assertEqual(ask()[0], 3)
                broker.kill()
                self.assertEqual(ask()[0], 3)

    def test_variables_are_settings_of_serve(self):
        reference = weir("config", "reference", variables={})[1]
        variables = {**variables_of_the_image(), **variables_of_compose("set"), **own_variables_of_nodes()[0]}
        for name in variables.keys() - OF_CLIENTS:
            self.assertIn(f"`{name}`", reference)

    def test_alone_it_says_in_one_line_what_it_needs(self):  # FAULTS 103
        self.assertEqual(json.loads(of_kind("CMD")[0]), ["serve"])
        with tempfile.TemporaryDirectory() as folder:
            data = Path(folder) / "data"
            code, said = weir("serve", variables={**variables_of_the_image(), "WEIR_DATA": str(data)})
            self.assertEqual(code, 2, said)
            self.assertRegex(said, r"\A[^\n]*--insecure[^\n]*\n\Z")
            self.assertFalse(data.exists())

    def test_the_credentials_of_compose_are_made_once_and_are_enough(self):
        with tempfile.TemporaryDirectory() as folder:
            here = Path(folder)
            (here / "etc").mkdir()

            def make():
                run_script("credentials", here, ("/etc/weir", "etc"))
                return {file.name: file.read_bytes() for file in (here / "etc").iterdir()}

            files = make()
            self.assertEqual(make(), files)
            named = {name: value.replace("/etc/weir", f"{here}/etc") for name, value in variables_of_compose().items()}
            for path in (value for value in named.values() if value.startswith("/")):
                self.assertEqual(Path(path).stat().st_mode & 0o077, 0, path)
            # Nothing is missing for addresses that others can reach, or this would be refused.
            for own in own_variables_of_nodes():
                code, said = weir("config", "show", variables={**variables_of_the_image(), **named, **own})
                self.assertEqual(code, 0, said)

    def test_prometheus_gets_a_token_from_a_new_cluster(self):
        with Cluster(1, start=False) as cluster:
            (broker,) = cluster
            folder = cluster.folder
            (folder / "etc").mkdir()
            (folder / "watcher").mkdir()
            (folder / "etc/weir.pem").touch()
            admin = folder / "etc/admin.token"
            admin.touch(0o600)
            admin.write_text(new_token("admin"))
            broker.extra = ["--admin-token-file", str(admin)]
            cluster.show_token(admin.read_text())
            cluster.start_all()
            cluster.wait_for_leader()

            def make():
                places = [("/var/lib/weir", "watcher"), ("/etc/weir", "etc")]
                server = f"http://{broker.http_address}"
                run_script("watcher", folder, *places, WEIR_SERVER=server, WEIR_TOKEN_FILE=str(admin))
                return (folder / "watcher/prometheus.token").read_text().strip()

            token = make()
            self.assertEqual(make(), token)
            for shown, status in ((token, 200), (None, 401)):
                client = BrokerClient(broker.http_port, token=shown)
                self.addCleanup(client.close)
                self.assertEqual(client.get("/metrics").status, status)

    @skips.unless(os.geteuid() == 0, "only root can start Prometheus as nobody")
    def test_prometheus_scrapes_as_nobody_with_the_modes_of_the_volumes(self):
        mode = int(re.search(r"install -d .*-m (\d+) ", " ".join(of_kind("RUN", 1)))[1], 8)
        with Cluster(1, start=False) as cluster:
            (broker,) = cluster
            folder = cluster.folder
            folder.chmod(0o755)
            for volume in ("etc", "watcher"):  # a new volume gets the mode of the image's directory
                (folder / volume).mkdir(mode)
            places = [("/var/lib/weir", "watcher"), ("/etc/weir", "etc")]
            run_script("credentials", folder, *places)
            named = variables_of_compose().items()
            files = {name: path.replace("/etc/weir", f"{folder}/etc") for name, path in named if path.startswith("/")}
            broker.prefix = ["env", *(f"{name}={path}" for name, path in files.items())]
            broker.start()
            run_script("watcher", folder, *places, WEIR_SERVER=f"https://{broker.http_address}", **files)
            token, ca = folder / "watcher/prometheus.token", folder / "watcher/weir.pem"
            with Prometheus(folder, [broker.http_address], token, ca, "nobody") as prometheus:
                targets = partial(prometheus.get, "/api/v1/targets")
                wait_until(lambda: prometheus.query("weir_ready == 1"), 30, targets, every_s=0.2)

    def test_one_service_builds_the_image_and_none_pulls_it(self):
        compose = COMPOSE.read_text()
        shared, services = compose.split("\nservices:\n")
        self.assertIn("  image: weir\n  pull_policy: never\n", shared)
        self.assertEqual(compose.count(" build:\n"), 1)
        self.assertIn(" build:\n", services.split("\n  n1:\n")[0])

    def test_installed_libraries_are_those_of_the_binary(self):
        install = next(step for step in of_kind("RUN", 1) if "apt-get install" in step)
        listed = set(re.findall(r"\bz?lib[a-z0-9+.-]+", install.split("&&")[1]))
        # Since Debian 13, the names of some libraries end with t64.
        self.assertEqual(listed, {name.removesuffix("t64") for name in packages_of_libraries()})

    def test_compose_publishes_on_loopback_alone(self):
        ports = re.findall(r'ports: \["([^"]+)"\]', COMPOSE.read_text())
        self.assertEqual(len(ports), 6)
        for port in ports:
            self.assertTrue(port.startswith("127.0.0.1:"), port)

    def test_prometheus_and_grafana_find_their_files(self):
        compose = COMPOSE.read_text()
        mounted = re.findall(r"\./([\w./]+):", compose)
        self.assertEqual(len(mounted), 4)
        for path in mounted:
            self.assertTrue((COMPOSE.parent / path).exists(), path)
        script = compose.split("  watcher:\n")[1].split("  prometheus:\n")[0]
        for name in re.findall(r"/etc/weir/([\w.]+)", (COMPOSE.parent / "prometheus/prometheus.yml").read_text()):
            self.assertRegex(script, rf"chmod 0444 .*\b{re.escape(name)}\b")


class SeaweedFsOfCompose(SeaweedFs):
    """The script of the service `s3`, with other ports and only on loopback."""

    def configure(self) -> None:
        super().configure()
        moved = [word for word in self.command if re.match(r"-\w+\.(port(\.grpc)?|localSocket)=", word)]
        script = script_of("s3").replace("server -s3", " ".join(["server -s3", *moved]))
        script = script.replace(":9333", f":{self.ports[0]}.{self.ports[1]}").replace("0.0.0.0", LOOPBACK)
        variables = [f"PATH={Path(program('weed')).parent}:{os.environ['PATH']}", f"HOME={self.folder}"]
        variables += [f"AWS_ACCESS_KEY_ID={self.key_id}", f"AWS_SECRET_ACCESS_KEY={self.secret}"]
        self.command = ["env", *variables, "sh", "-eu", "-c", script.replace("/var/lib/s3", str(self.folder))]

    def create_bucket(self) -> None:
        self.wait_for(lambda: self.request("GET", "/weir?list-type=2") is not None)


class ComposeBucket(unittest.TestCase):
    def test_the_brokers_have_a_bucket_only_with_the_secret(self) -> None:
        for secret, url in (("", ""), ("set", "http://s3:8333/weir")):
            variables = {name: value for name, value in variables_of_compose(secret).items() if "BUCKET" in name}
            code, said = weir("config", "show", "-o", "json", variables=variables)
            self.assertEqual(code, 0, said)
            self.assertEqual(json.loads(said)["bucket.url"]["value"], url)

    def test_the_server_does_not_start_without_the_secret(self) -> None:
        line = [shutil.which("sh"), "-eu", "-c", script_of("s3")]
        variables = {"AWS_SECRET_ACCESS_KEY": "", "PATH": os.devnull}
        ran = subprocess.run(line, env=variables, capture_output=True, text=True, timeout=20, check=False)
        self.assertEqual((ran.returncode, ran.stderr.split(";")[0]), (2, "BUCKET_SECRET is not set"))

    @skips.unless(os.environ.get("WEIR_S3_SERVER") == "seaweedfs", "`make s3` runs it")
    def test_the_server_creates_the_bucket_and_requires_the_key(self) -> None:
        with SeaweedFsOfCompose() as server:
            variables = {
                "WEIR_BUCKET_URL": f"http://{LOOPBACK}:{server.port}/weir",
                "WEIR_BUCKET_CREDENTIALS_FILE": str(server.credentials_file),
                "WEIR_DATA": str(server.folder),
                "WEIR_HTTP": f"{LOOPBACK}:{free_ports(1)[0]}",
                "WEIR_RAFT": f"{LOOPBACK}:{free_ports(1)[0]}",
            }
            self.assertIn("copy and delete work", weir("doctor", "--timeout", "0.1", variables=variables)[1])
            write_credentials(server.credentials_file, server.key_id, "another")
            self.assertIn("status 403", weir("doctor", "--timeout", "0.1", variables=variables)[1])


if __name__ == "__main__":
    unittest.main(verbosity=2)

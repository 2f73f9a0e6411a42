"""The latency of publishers beside a user far over its rate, and beside a tenant over its quota."""

import os
import time
from argparse import ArgumentParser, Namespace
from concurrent.futures import ThreadPoolExecutor

from secrets_in_output import new_secret, new_token

from .pauses import Pauses
from .plan import Benchmark, Failed, Figures, Rows, Step, Table, Trial, in_turn
from .testbed import MIB, P50, P99, Testbed, ask, figures_of, generate
from .users import signed

USER_RATE, TIMES, QUOTA_MIB, OTHERS = 20, 100, 4, 100
PROBE = "pub:bench/probe"  # `weir bench` of a release before 0.4 publishes there first
ALONE = "nobody else"
# By row: the tenant, which has a token file of its name, and the problem that it must get.
OFFENDERS = {
    f"a user at {TIMES} times its rate": ("fast", "rate-limited"),
    "a tenant over its quota": ("full", "quota-exceeded"),
}


def secret_file(bed: Testbed, name: str, text: str) -> str:
    (bed.folder / name).touch(mode=0o600)
    (bed.folder / name).write_text(text)
    return str(bed.folder / name)


def with_sign_in(bed: Testbed) -> Testbed:
    secret, admin = new_secret(), new_token("admin")
    files = ["--jwt-secret-file", secret_file(bed, "jwt", secret)]
    files += ["--admin-token-file", secret_file(bed, "admin", admin)]
    for broker in bed:
        broker.extra += [*files, "--jwt-allow", f"pub:tenants/{{sub}},{PROBE}", "--jwt-rate", f"{USER_RATE}/s"]
    secret_file(bed, "fast", signed(secret, "fast"))
    bed.show_token(admin)
    return bed


def add_tenants(bed: Testbed) -> None:
    bed.wait_for_level()
    client = bed.wait_for_leader().client
    ask(client, "PUT", "/v1/topics/tenants/*", {"quota": {"bytes": f"{QUOTA_MIB}MiB", "tenant": 2}})
    ask(client, "PUT", "/v1/tokens/ops", {"allow": ["admin"]})  # the first stored token must be one
    for name, allow in (("others", ["pub:tenants/*", PROBE, "metrics"]), ("full", ["pub:tenants/full", PROBE])):
        token = ask(client, "PUT", f"/v1/tokens/{name}", {"allow": allow, "rate": "100000/s"}).json()["token"]
        secret_file(bed, name, token)
    for _ in range(QUOTA_MIB):
        client.request("POST", "/v1/events/tenants/full", b"x" * MIB)  # offend() checks that the quota is used up
    os.sync()


def publisher(bed: Testbed, token: str, load: str, seconds: float) -> list[object]:
    times = f"--seconds {seconds} --warm-up {bed.trial.options.warm_up}"
    return [*bed.command(f"pub --protocol http --clients 100 {load} {times}"), "--token-file", bed.folder / token]


def offend(bed: Testbed, tenant: str, problem: str) -> Figures:
    """Ignores Retry-After. It runs at the lowest priority, because in real life it runs on another machine."""
    options = bed.trial.options
    seconds = options.seconds + 0.5  # it outlasts the others
    command = publisher(bed, tenant, f"--rate {USER_RATE * TIMES} --topic tenants/{tenant}", seconds)
    run = generate(bed.trial, ["nice", "-n", 19, *command], seconds)
    if set(run["problems"]) != {problem}:
        raise Failed(f"the tenant {tenant} should get {problem}, and got {run['problems']}")
    return {f"its {name}/s": run["totals"][name] / (seconds + options.warm_up) for name in ("refused", "stored")}


def measure_beside(bed: Testbed, row: str) -> Figures:
    options = bed.trial.options
    command = publisher(bed, "others", f"--rate {options.rate} --topic tenants --topics {OTHERS}", options.seconds)
    with ThreadPoolExecutor(1) as pool:
        offender = pool.submit(offend, bed, *OFFENDERS[row]) if row in OFFENDERS else None
        figures = figures_of(generate(bed.trial, command, options.seconds))
        return {name: figures[name] for name in (P50, P99)} | (offender.result() if offender else {})


def measure(trial: Trial) -> Rows:
    with with_sign_in(Testbed(trial)) as bed, Pauses() as pauses:
        add_tenants(bed)
        for row in in_turn(trial.rows, trial.round_number):
            began = time.monotonic()
            yield row, measure_beside(bed, row) | pauses.figure(began)


def tables(_: Namespace) -> list[Table]:
    return [Table("tenants", "beside", [Step([ALONE, *OFFENDERS], measure)], relative=[P99])]


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--rate", type=float, default=500, help="publishes per second of all other tenants")


TENANTS = Benchmark("tenants", "latency beside clients over their limits", tables, add_options, 6, 8, warm_up=1)

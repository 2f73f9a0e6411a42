"""The rounds, arithmetic, tables and charts of bench/run, on runs that never ran."""

import contextlib
import io
import json
import os
import shlex
import sys
import tempfile
import threading
import unittest
import xml.dom.minidom
from pathlib import Path
from unittest import mock

ROOT = Path(__file__).resolve().parent.parent.parent
sys.path[:0] = [str(ROOT / "bench"), str(ROOT / "tests" / "support")]

from suite import chart, delays, figures, main, packages, pauses, peers, programs, published, start, tables, timeline
from suite.plan import Failed, Place, Ratio, Table, Trial, single
from suite.testbed import CPU, P99, RATE, Testbed, disk_bytes, figures_of, meanwhile

TOTALS = {"refused": 0, "unanswered": 0}
RUN = {
    "events_per_s": 500_000,
    "acknowledged": 1_000_000,
    "duplicates": 0,
    "totals": TOTALS,
    "problems": {},
    "publish_us": {"p50": 900.0, "p99": 12_000.0},
    "nodes": [{"cpu_s": 1.0}, {"cpu_s": 2.0}],
}
NOTES = {"a < b": "on disk?", "weir": "yes", "peer, R3": "no"}
TABLE = Table("t", "a < b", [single("weir", None), single("peer, R3", None)], (RATE, CPU), notes=NOTES)


def rounds(*rates):
    return {str(number): {RATE: rate, CPU: 1e6 / rate} for number, rate in enumerate(rates) if rate}


SAMPLES = {"weir": rounds(400_000, 200_000, 300_000), "peer, R3": rounds(40_000, 50_000, 10_000)}


def cells(text):
    return [[cell.strip() for cell in line.split("|")[1:-1]] for line in text.splitlines()[2:]]


def plan(*words):
    options = main.parse(words)
    chosen = (main.selected(table, options.only) for table in options.benchmark.tables(options))
    return {table.name: table.rows for table in chosen if table.steps}


class Runs(unittest.TestCase):
    def test_processor_time_is_that_of_all_nodes(self):
        self.assertEqual(figures_of(RUN)[CPU], 3)

    def test_where_there_are_readers_deliveries_count(self):
        read = {"readers": 3, "delivered": 3_000_000, "deliveries_per_s": 7, "delivery_us": {"p50": 1, "p99": 2000}}
        self.assertEqual([figures_of(RUN | read)[name] for name in (RATE, CPU, P99)], [7, 1, 2])

    def test_a_run_whose_rate_means_nothing_has_no_figures(self):
        for broken in (
            {"totals": TOTALS | {"refused": 1}},
            {"totals": TOTALS | {"unanswered": 1}},
            {"acknowledged": 0},
            {"duplicates": 1},
            {"nodes": [{"cpu_s": 1.0}, {}]},
        ):
            with self.assertRaises(Failed, msg=broken):
                figures_of(RUN | broken)
        self.assertEqual(figures_of(RUN | {"duplicates": 1, "repeats": 0.1})[RATE], 500_000)

    def test_a_client_in_the_background_that_fails_spoils_the_run(self):
        failing = threading.Event()
        with self.assertRaises(ZeroDivisionError), meanwhile(lambda: (failing.set(), 1 / 0), 0):
            self.assertTrue(failing.wait(30))


class Rounds(unittest.TestCase):
    def test_rows_and_binaries_change_places_and_a_failure_ends_only_its_step(self):
        order = []

        def measure(trial):
            order.append(f"{trial.rows[0]}{trial.weir}")
            if len(order) == 2:
                raise Failed("told to")
            return {RATE: len(order)}

        table = Table("t", "t", [single("a", measure), single("b", measure)])
        session = main.Session(main.parse(["standard"]), [table], ["1", "2"])
        with contextlib.redirect_stderr(io.StringIO()):
            session.measure_round(0)
            session.measure_round(1)
        self.assertEqual(order, ["a1", "a2", "b1", "b2", "b2", "b1", "a2", "a1"])
        self.assertRegex(session.text(), r"\| a +\| events/s +\| 4.50 \[1-8\] +\| 7 +\| 1.14 +\|(?s:.*)Failed.*told to")

    def test_only_keeps_the_row_that_others_are_compared_with(self):
        self.assertEqual(plan("costs", "--only", "two flushes"), {"durability": ["one flush", "two flushes"]})
        self.assertEqual(plan("costs", "--only", "duplicates"), {"duplicates": ["none", "10 %"]})
        self.assertEqual(plan("standard", "--only", "HTTP"), {"work": ["HTTP, 64 clients"]})

    def test_an_unknown_peer_is_named(self):
        with self.assertRaisesRegex(Failed, "kafka"):
            plan("compare", "--peers", "nats,kafka")

    def test_live_runs_only_the_chosen_systems(self):
        chosen = plan("live", "--systems", "weir,nchan", "--only", "a2", "--only", "c1")
        self.assertEqual(chosen, {"a2": ["weir"], "c1": ["weir", "nchan"]})
        with self.assertRaisesRegex(Failed, "redis"):
            plan("live", "--systems", "weir,redis")

    def test_a_missing_program_is_named_before_anything_is_measured(self):
        def run(*words):
            options = main.parse(words)
            main.run(options.benchmark, options)

        self.enterContext(mock.patch.dict(os.environ, PATH=""))
        self.enterContext(mock.patch.object(main, "check_machine"))
        session = self.enterContext(mock.patch.object(main, "Session"))
        for words in (["sustained"], ["sustained", "--only", "Kafka, ids"], ["flood"]):
            self.assertRaisesRegex(Failed, "needs kcat", run, *words)
        session.assert_not_called()
        run("flood", "--only", "binary")
        session.assert_called_once()

    def test_both_binaries_get_their_load_from_the_first(self):
        bed = mock.Mock(trial=Trial(main.parse(["standard", "--weir", "/new"]), Path("/old"), 0, []), connect=[])
        self.assertEqual(Testbed.command(bed, "pub")[:3], ["/new", "bench", "pub"])

    def test_memory_is_told_from_a_disk_by_the_nearest_mount(self):
        mounts = "d / ext4 rw 0 0\nt /tmp tmpfs rw 0 0\nd /tmp/disk ext4 rw 0 0\n"
        cases = {"/var/x": False, "/tmp/x": True, "/tmp/disk/x": False, "/tmpx": False}
        self.assertEqual({path: main.is_in_memory(Path(path), mounts) for path in cases}, cases)

    def test_the_manual_names_every_benchmark(self):
        manual = (ROOT / "bench" / "README.md").read_text()
        self.assertEqual([one.name for one in main.BENCHMARKS if f"| `{one.name}` |" not in manual], [])


class Tables(unittest.TestCase):
    def test_ratios_are_taken_within_a_round(self):
        # Of the medians, the ratio would be 0.13.
        expected = ["peer, R3", "no", "40,000 [10,000-50,000]", "0.10 [0.033-0.25]"]
        self.assertEqual(cells(tables.text(TABLE, SAMPLES))[1][:4], expected)

    def test_a_round_that_one_side_lacks_gives_no_ratio(self):
        text = tables.side_by_side(TABLE, {"weir": rounds(100, 900, 300)}, {"weir": rounds(100, None, 150)})
        expected = ["weir", RATE, "300 [100-900]", "125 [100-150]", "1.50 [1.00-2.00]", "0.017 to 116"]
        self.assertEqual(cells(text)[0], expected)

    def test_the_interval_of_the_mean_shows_a_loss_that_the_range_hides(self):
        self.assertEqual(tables.interval_of_mean([0.9] * 8 + [0.8, 1.05]), "0.86 to 0.95")
        self.assertEqual(tables.interval_of_mean([0.5, 2.0] * 5), "0.59 to 1.69")
        self.assertEqual([tables.interval_of_mean(few) for few in ([], [1.2], [0, 1.2])], [""] * 3)

    def test_both_binaries_are_compared_with_one_floor_and_with_each_other(self):
        ours = {"t": {"weir": rounds(300, 800), "floor": rounds(100, 200)}}
        theirs = {"t": {"weir": rounds(600, 1600)}}
        weir = Place("t", "weir", RATE)
        wanted = [
            Ratio(weir, "floor", Place("t", "floor", RATE)),
            Ratio(weir),
            Ratio(Place("unmeasured", "weir", RATE)),
        ]
        self.assertEqual(
            [line[2:] for line in cells(tables.ratios(wanted, [ours, theirs], {"floor"}))],
            [["floor", "3.50 [3.00-4.00]", "7.00 [6.00-8.00]"], ["--against", "0.50", ""]],
        )

    def test_bars_are_as_long_as_the_rates_and_coloured_by_durability(self):
        document = xml.dom.minidom.parseString(chart.bars(TABLE, SAMPLES))
        bars = [one for one in document.getElementsByTagName("rect") if float(one.getAttribute("height")) == chart.BAR]
        widths = [float(one.getAttribute("width")) for one in bars]
        self.assertAlmostEqual(widths[0] / widths[1], 300_000 / 40_000, places=1)
        self.assertEqual([one.getAttribute("fill") for one in bars], [chart.ON_DISK, chart.NOT_ON_DISK])


class Verdicts(unittest.TestCase):
    def test_an_id_costs_what_table_and_runs_take(self):
        metrics = {"weir_ids": 1000, "weir_ids_bytes": 16_000, "weir_position": 4000, "weir_id_runs_ids": 3000}
        metrics |= {"weir_id_runs_bytes": 48_000, "weir_id_runs_memory_bytes": 9_000}
        self.assertEqual(list(start.id_costs(metrics, 40_000, 4000).values())[1:], [10, 6.25, 16])
        with self.assertRaises(Failed):
            start.id_costs(metrics | {"weir_ids": 999}, 40_000, 4000)

    def test_duplicates_name_their_originals_and_new_events_follow(self):
        sent = [None, 7, None, 3]
        right = [{"offset": offset, "duplicate": offset < 100} for offset in (100, 7, 101, 3)]
        self.assertEqual(start.check_results(sent, right, 100), 102)
        for number, wrong in enumerate(({"offset": 101}, {"duplicate": False}, {"duplicate": True}, {"offset": 4})):
            with self.assertRaises(Failed, msg=wrong):
                start.check_results(sent, [*right[:number], right[number] | wrong, *right[number + 1 :]], 100)
        with self.assertRaises(Failed):
            start.check_results(sent, right[:3], 100)

    def test_each_delayed_event_comes_once_in_order_and_not_early(self):
        plan = delays.Plan(main.parse(["delays", "--events", "300", "--seconds", "0.1"]))
        every = [json.loads(plan.event(number)) for number in range(plan.count)]
        every = [event | {"time": event["deliver_at"]} for event in every]
        right = [event for number, event in enumerate(every) if number not in (100, 300)]
        delays.check_delivered(plan, right)
        for words, wrong in {
            "1 events are lost": right[1:],
            "twice": [*right, right[-1]],
            "cancelled": every,
            "early": [right[0], right[1] | {"time": right[0]["time"]}, *right[2:]],
            "due later": [right[1], right[0], *right[2:]],
            "changed": [right[0] | {"id": "other"}, *right[1:]],
        }.items():
            with self.assertRaisesRegex(Failed, words):
                delays.check_delivered(plan, wrong)


class OverTime(unittest.TestCase):
    @staticmethod
    def of(rates, backlog=lambda second: 0, packed=lambda second: second):
        """A sample a second; `rates` are those between them."""
        seconds = range(len(rates) + 1)
        samples = [timeline.Sample(s, sum(rates[:s]), needed_backlog=backlog(s), packed=packed(s)) for s in seconds]
        return timeline.Timeline(samples)

    def test_it_is_steady_once_packs_are_built_and_the_backlog_no_longer_grows(self):
        rates = [1000] * 30  # 200,000 bytes a second
        self.assertTrue(timeline.is_steady(self.of(rates, lambda second: second % 5 * 200_000).samples))
        self.assertTrue(timeline.is_steady(self.of(rates, lambda second: second * 8_000).samples))
        self.assertFalse(timeline.is_steady(self.of(rates, lambda second: second * 12_000).samples))
        self.assertFalse(timeline.is_steady(self.of(rates, packed=lambda second: 0).samples))

    def test_the_lowest_window_may_begin_at_any_sample_after_the_warm_up(self):
        dips = self.of([0] * 5 + [100] * 12 + [40] * 5 + [100] * 12)
        self.assertEqual(dips.lowest_rate(5, 10), 70)
        self.assertEqual(dips.lowest_rate(0, 10), 50)
        self.assertEqual(timeline.rate(dips.between(24.2)), 100)
        with self.assertRaises(Failed):
            dips.lowest_rate(30, 10)

    def test_each_run_is_a_line_in_the_colour_of_its_binary(self):
        runs = [{"row": "weir", "weir": name, "timeline": self.of([5, 9]).curves()} for name in ("new", "old")]
        lines = xml.dom.minidom.parseString(chart.timelines(TABLE, runs, "new")).getElementsByTagName("polyline")
        self.assertEqual([line.getAttribute("stroke") for line in lines], [chart.TEXT, *chart.COLORS] * 3)
        self.assertTrue(lines[1].getAttribute("points").endswith(f"{chart.WIDTH - chart.PANEL_LEFT}.0,72.0"))


def watch_a_noisy_host(_, found):
    found.send(None)
    for when in range(10_000):
        found.send((when, when / 1000))


class HostPauses(unittest.TestCase):
    def test_watchers_do_not_wait_until_somebody_asks(self):
        with mock.patch.object(pauses, "watch", watch_a_noisy_host), pauses.Pauses() as host:
            for watcher, _ in host.watchers:
                watcher.join(30)
                self.assertEqual(watcher.exitcode, 0)
        self.assertAlmostEqual(host.longest_ms(since=0), 9999)


class Servers(unittest.TestCase):
    def test_what_was_started_ends_whatever_happens(self):
        with self.assertRaises(KeyError), peers.Servers(None, ROOT) as servers:
            servers.start("one", ["sh", "-c", "echo up; exec tail -f /dev/null"])
            servers.wait_for((servers.folder / "one.log").read_text)
            raise KeyError
        self.assertFalse(servers.folder.exists())
        with self.assertRaises(ProcessLookupError):
            os.kill(servers.processes[0].pid, 0)


class AnyFigures(dict):
    """Has every figure."""

    def __contains__(self, _):
        return True

    def get(self, figure, _=None):
        return self[figure]

    def __missing__(self, _):
        return self["any"]


class Published(unittest.TestCase):
    def results(self):
        """Each row that the parts would measure, and no other."""
        rounds = {"0.0": AnyFigures(any=1234.5), "1.0": AnyFigures(any=2345.6)}
        samples = {
            name: {table: dict.fromkeys(rows, rounds) for table, rows in plan(*shlex.split(words)).items()}
            for name, words in published.PARTS.items()
        }
        names = ("month", "build", "machine", "system", "NATS", "Redis", "etcd", "Nchan")
        return published.Results(samples, {name: f"<{name}>" for name in names})

    def test_every_table_is_in_one_page_and_its_rows_are_measured(self):
        pages = "".join(page.read_text() for page in figures.PAGES)
        self.assertCountEqual([found[2] for found in figures.BLOCK.finditer(pages)], published.BLOCKS)
        filled = figures.filled(pages, self.results())
        self.assertIn("| 1,790 [1,230-2,350] |", filled)
        self.assertIn("NATS JetStream <NATS>, R3, `sync_interval: always`", filled)
        self.assertEqual(figures.BLOCK.sub("", filled), figures.BLOCK.sub("", pages), "the text around them stays")
        self.assertEqual(figures.filled(filled, self.results()), filled)

    def test_what_is_unknown_or_would_not_last_is_not_published(self):
        results = self.results()
        with self.assertRaisesRegex(Failed, "no figures are called 'x'"):
            figures.filled("<!-- figures: x -->\n<!-- end -->", results)
        results.samples["rates"]["work"].clear()
        self.assertRaisesRegex(Failed, "was not measured", published.bursts, results)
        results.samples["flood"]["protocols"]["binary"] = {"0.0": AnyFigures({"any": 1, "steady at the end": 0})}
        self.assertRaisesRegex(Failed, "would not last", published.lasting, results)

    def test_a_part_is_measured_again_if_it_has_failed_or_the_build_is_another(self):
        def run(_, options):
            options.out.mkdir()
            return mock.Mock(failures=failures.pop(0))

        failures = [["told to"], [], []]
        with tempfile.TemporaryDirectory() as out, mock.patch.object(figures, "run", run):
            options = mock.Mock(weir=ROOT, dir=ROOT, out=Path(out))
            with contextlib.redirect_stdout(io.StringIO()):
                seen = [(figures.measure_part("memory", options, {"build": one}), len(failures)) for one in "aaab"]
        self.assertEqual(seen, [(False, 2), (True, 1), (True, 1), (True, 0)])

    def test_the_report_of_failovers_becomes_figures(self):
        said = "2 kills -9 of the leader\nlongest publish gap: median 228 ms, p99 288 ms\nsubscriber: 1 resumes\n"
        with mock.patch.object(programs, "run", return_value=said):
            got = programs.kill_leaders(mock.Mock())
        self.assertEqual(got, {"longest publish gap, median ms": 228, "longest publish gap, p99 ms": 288})

    def test_the_page_is_short(self):
        self.assertLessEqual(len((ROOT / "bench" / "README.md").read_text().split()), 4000)


class Packages(unittest.TestCase):
    def test_only_the_group_is_read(self):
        self.assertEqual(packages.names("# x\n[build]\na\n[compare]\nb\n\n# c\nd\n[check]\ne\n"), ["b", "d"])

    def test_the_list_has_the_peers(self):
        listed = packages.names((packages.ROOT / ".ci" / "packages.txt").read_text())
        self.assertLessEqual({"redis-server", "etcd-server"}, set(listed))

    def test_the_version_is_that_of_upstream(self):
        with tempfile.TemporaryDirectory() as name:
            (Path(name) / "archives").mkdir()
            for file in ("a_5%3a7.0.15-1~deb12u10_amd64.deb", "a-b_1%3a1.3.6+dfsg-2_amd64.deb"):
                (Path(name) / "archives" / file).touch()
            self.assertEqual([packages.version(Path(name), one) for one in ("a", "a-b")], ["7.0.15", "1.3.6"])

    def test_a_path_with_a_version_is_found_if_there_is_one(self):
        with tempfile.TemporaryDirectory() as name:
            root = Path(name)
            with self.assertRaises(Failed):
                packages.only(root, "erts-*")
            (root / "erts-1").mkdir()
            self.assertEqual(packages.only(root, "erts-*"), root / "erts-1")
            (root / "erts-2").mkdir()
            with self.assertRaises(Failed):
                packages.only(root, "erts-*")


class DiskUse(unittest.TestCase):
    def test_a_file_that_was_renamed_after_the_listing_is_left_out(self):
        with tempfile.TemporaryDirectory() as name:
            kept = Path(name) / "checkpoint-1"
            kept.write_bytes(os.urandom(8192))
            self.assertEqual(disk_bytes([Path(name) / "checkpoint.new", kept]), kept.stat().st_blocks * 512)


if __name__ == "__main__":
    unittest.main()

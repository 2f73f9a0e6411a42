"""What tests/tidy.py --self-test reads: BAD holds (rule, path, text) that the rule must catch, CLEAN holds (path, text)
that no rule may accuse, FAULT_TABLES holds (rows, texts of files, offences in it), LINKS holds (path, text, pages that
there are, offences in it), SPREAD holds (sources that define the same two classes, offences in them), MANUALS holds
(words of each file, the complaint about them)."""

HEADER = "// Values only: no thread rule.\n#pragma once\n"


def function_of(lines):
    body = "".join(f"  work({number});\n" for number in range(lines - 2))
    return "void long_one() {\n" + body + "}\n"


def class_of(fields):
    """A class with this many fields, and much that is none."""
    return (
        HEADER
        + """template <class T>
class A final : public B<T> {
 public:
  using Done = std::function<void(int)>;
  static constexpr int kMax = 3;
  struct Inner { int x; int y; };
  enum class Stage : int { one, two };
  explicit A(int a) : B<T>(a), list_{a, 1}, done_{} { run(); }
  bool operator==(const A&) const = default;
  [[nodiscard]] int size() const { int sum = 0; return sum; }
  void run(std::function<void(int)> done = {}, int times = 1);

 private:
  std::map<int, std::function<void(int)>> done_ = {{1, {}}, {2, {}}};
  std::vector<int> list_{1, 2};
"""
        + "  int x = f();\n" * (fields - 2)
        + "};\n"
    )


BAD = [
    ("include_direction", "raft/log.cpp", '#include "wire/frame.hpp"\n'),
    ("include_direction", "wire/frame.cpp", '#include "storage/schema.hpp"\n'),
    ("include_direction", "storage/schema.cpp", '#include "wire/frame.hpp"\n'),
    ("include_direction", "storage/schema.cpp", '#include "broker/replica.hpp"\n'),
    ("include_direction", "clients/cpp/client.cpp", '#include "raft/types.hpp"\n'),
    ("include_direction", "clients/cli/events/pub.cpp", '#include "broker/config/config.hpp"\n'),
    ("include_direction", "broker/app/app.cpp", '#include "clients/cli/cli.hpp"\n'),
    ("include_direction", "raft/log.cpp", '#include "log.hpp"\n'),
    ("include_direction", "wire/frame.cpp", "#include <raft/types.hpp>\n"),
    ("protocols_stay_apart", "broker/service/read/cursor.cpp", '#include "broker/http/inputs/query.hpp"\n'),
    ("protocols_stay_apart", "broker/peers/peer_port.cpp", '#include "broker/http/server.hpp"\n'),
    ("protocols_stay_apart", "tests/broker/line_protocol.cpp", '#include "broker/http/api/problem.hpp"\n'),
    ("includes_go_down", "broker/core/state/apply/a.cpp", '#include "broker/core/history/shelf/shelf.hpp"\n'),
    ("includes_go_down", "broker/core/state/tables/a.cpp", '#include "broker/core/state/query/b.hpp"\n'),
    ("includes_go_down", "broker/core/history/read/a.cpp", '#include "broker/core/history/packer/b.hpp"\n'),
    ("includes_go_down", "broker/core/ports/a.cpp", '#include "broker/core/node.hpp"\n'),
    ("includes_go_down", "broker/http/api/answers.cpp", '#include "broker/http/routes/route.hpp"\n'),
    ("includes_go_down", "broker/service/quota/fair_pool.cpp", '#include "broker/service/service.hpp"\n'),
    ("includes_go_down", "broker/service/loose.cpp", "int x;\n"),
    ("features_plug_in", "broker/core/node.cpp", '#include "broker/core/features/kafka/kafka.hpp"\n'),
    ("features_plug_in", "broker/core/features/delays/a.cpp", '#include "broker/core/features/kafka/b.hpp"\n'),
    ("writes_take_one_way", "broker/http/session.cpp", "void f() { gateway.post(&Node::write, request); }\n"),
    ("writes_take_one_way", "broker/watch/view.cpp", "void f() { node_.write(request); }\n"),
    ("writes_take_one_way", "broker/http/session.cpp", "void f() { thread->lane().write(request); }\n"),
    ("inputs_are_declared", "broker/http/routes/a.cpp", "bool f() { return request->query.empty(); }\n"),
    ("inputs_are_declared", "broker/http/api/a.cpp", "auto f() { return split_query(target); }\n"),
    ("raft_is_pure", "raft/raft.cpp", "#include <chrono>\n"),
    ("raft_is_pure", "raft/raft.cpp", "#include <random>\n"),
    ("raft_is_pure", "raft/raft.cpp", "#include <mutex>\n"),
    ("raft_is_pure", "raft/raft.cpp", "#include <unordered_map>\n"),
    ("raft_is_pure", "raft/raft.cpp", "#include <spdlog/spdlog.h>\n"),
    ("raft_is_pure", "raft/raft.cpp", "#include <boost/asio.hpp>\n"),
    ("raft_is_pure", "raft/log.cpp", "#include <cstdio>\n"),
    ("raft_is_pure", "raft/raft.cpp", "auto now() { return time(nullptr); }\n"),
    ("core_has_no_shell", "broker/core/node.cpp", "#include <boost/asio/post.hpp>\n"),
    ("core_has_no_shell", "broker/core/node.cpp", "#include <thread>\n"),
    ("tasks_have_one_shape", "broker/core/node.cpp", "auto f = [self = std::weak_ptr(self_)] {};\n"),
    ("tasks_have_one_shape", "broker/core/node.cpp", "std::shared_ptr<Node*> self_;\n"),
    ("tasks_have_one_shape", "broker/core/node.cpp", "auto alive = std::make_shared<const bool>(true);\n"),
    ("tasks_have_one_shape", "broker/core/node.cpp", "std::weak_ptr<void> alive;\n"),
    ("tasks_have_one_shape", "broker/core/node.cpp", "auto f = [self = weak_from_this()] {};\n"),
    ("tasks_have_one_shape", "broker/core/node.cpp", "void f() { disk_.work(lane, step, done); }\n"),
    ("deletions_are_listed", "storage/scrub.cpp", "void f() { unlink(path); }\n"),
    ("deletions_are_listed", "broker/core/node.cpp", "void f() { bucket.remove(key); }\n"),
    ("raw_clocks_are_listed", "broker/core/node.cpp", "void f() { entry.time_ms = clock_.wall_ms(); }\n"),
    ("raw_clocks_are_listed", "broker/http/routes/token_routes.cpp", "auto asked_ms = machine_clock_ms();\n"),
    ("raw_clocks_are_listed", "broker/kafka/server.cpp", "auto now = std::chrono::system_clock::now();\n"),
    ("lmdb_has_one_includer", "storage/log_store.cpp", "#include <lmdb.h>\n"),
    ("lmdb_has_one_includer", "broker/env.cpp", "#include <lmdb.h>\n"),
    ("generated_headers_stay_in_wire", "wire/publish_entry.hpp", HEADER + '#include "wire/entry_generated.h"\n'),
    ("generated_headers_stay_in_wire", "broker/replica.cpp", '#include "wire/entry_generated.h"\n'),
    ("file_length", "raft/raft.cpp", "int x;\n" * 401),
    ("file_length", "broker/replica.cpp", "int x;\n" * 501),
    ("file_length", "tests/raft/paper_test.cpp", "int x;\n" * 801),
    ("function_length", "broker/replica.cpp", function_of(71)),
    ("function_length", "broker/replica.cpp", "namespace weir {\n" + function_of(71) + "}\n"),
    ("function_length", "broker/a.cpp", "A::A() : a_{1}, b_(2) {\n" + "  work();\n" * 70 + "}\n"),
    ("function_length", "broker/a.cpp", "class A : public B {\n public:\n" + function_of(71) + "};\n"),
    ("function_length", "tests/long_test.cpp", function_of(90).replace("void long_one()", "TEST(A, B)")),
    ("function_length", "tests/long_test.py", "def long_one():\n" + "    work()\n" * 70),
    ("class_fields", "broker/a.hpp", class_of(26)),
    ("class_fields", "storage/a.cpp", "namespace {\nstruct A::B {\n" + "  const int& x;  // why\n" * 26 + "};\n}\n"),
    ("file_name", "raft/LogStore.cpp", "int x;\n"),
    ("file_name", "docs/example-log.sh", "echo\n"),
    ("file_name", "broker/utils.cpp", "int x;\n"),
    ("file_name", "broker/topic_manager.hpp", HEADER),
    ("file_name", "broker/common/topic.hpp", HEADER),
    ("raft_words", "raft/election.cpp", "int epoch = 0;\n"),
    ("raft_words", "raft/election.cpp", "// The Master decides.\n"),
    ("open_ends", "broker/replica.cpp", "// TODO: later\n"),
    ("open_ends", "tests/x_test.py", "# FIXME\n"),
    ("commented_out_code", "broker/replica.cpp", "// return replica_.propose(entry);\n"),
    ("commented_out_code", "broker/replica.cpp", "  // next_index = last_index + 1;\n"),
    ("commented_out_code", "broker/replica.cpp", "  // send(message);\n"),
    ("sleeping_tests", "tests/broker/x_test.cpp", "std::this_thread::sleep_for(1s);\n"),
    ("sleeping_tests", "tests/cluster/x_test.py", "import time\ntime.sleep(1)\n"),
    ("sleeping_tests", "tests/cluster/x_test.py", "import threading\nthreading.Event().wait(0.5)\n"),
    ("sleeping_tests", "tests/support/cluster.py", "import time\n\n\ndef start():\n    time.sleep(1)\n"),
    ("sleeping_tests", "tests/clients_js/x_test.js", "setTimeout(() => control.abort(), 20);\n"),
    ("sleeping_tests", "tests/clients_js/cluster.js", "function waitUntil() {\n}\nsetInterval(beat, 100);\n"),
    ("sleeping_tests", "tests/e2e/x.mjs", "await page.waitForTimeout(500);\n"),
    ("sleeping_tests", "tests/e2e/x.mjs", 'import {setTimeout as rest} from "node:timers/promises";\n'),
    ("sleeping_tests", "tests/e2e/x.sh", "sleep 1\n"),
    ("tests_import_no_tests", "tests/cluster/x_test.py", "from y_test import weir\n"),
    ("silent_skips", "tests/cluster/x_test.py", "self.skipTest('no root')\n"),
    ("silent_skips", "tests/cluster/x_test.py", "needs_root = unittest.skipUnless(is_root, 'no root')\n"),
    ("silent_skips", "tests/e2e/x.py", "raise unittest.SkipTest('no npm')\n"),
    ("silent_skips", "tests/clients_js/x_test.js", 'test("a", {skip: !isRoot}, () => {});\n'),
    ("silent_skips", "tests/e2e/x.mjs", 't.skip("no root");\n'),
    ("silent_skips", "tests/core/x_test.cpp", "TEST(A, DISABLED_B) {}\n"),
    ("machine_paths", "docs/design.md", "see /home/me/weir\n"),
    ("machine_paths", "tests/x_test.py", "PATH = '/root/weir'\n"),
    ("text_only", "docs/picture.png", b"\x89PNG\0\n"),
    ("text_only", "docs/latin.md", b"caf\xe9\n"),
    ("text_only", "docs/cut.md", "no line end"),
    ("text_only", "docs/large.md", "x" * (512 * 1024) + "\n"),
    ("header_opens_with_a_sentence", "broker/topic.hpp", "#include <string>\n#pragma once\n"),
    ("header_opens_with_a_sentence", "broker/topic.hpp", "// Values only.\nint x;\n"),
    ("python_parses", "tests/x_test.py", "def (:\n"),
]

CLEAN = [
    ("broker/http/routes/a.cpp", "auto f() { return request->inputs[kLimit] + asked.query.count; }\n"),
    ("wire/entry.fbs", "table A {}\n" * 501),
    ("broker/core/feature_list.cpp", '#include "broker/core/features/kafka/kafka.hpp"\n'),
    ("broker/core/features/archive/tier/a.cpp", '#include "broker/core/features/archive/b.hpp"\n'),
    ("broker/kafka/apis/a.cpp", '#include "broker/core/features/kafka/kafka.hpp"\n'),
    ("broker/main.cpp", '#include "broker/app/app.hpp"\n#include "clients/cli/cli.hpp"\n'),
    (
        "broker/replica.cpp",
        '#include "raft/raft.hpp"\n#include "storage/log_store.hpp"\n#include "wire/publish_entry.hpp"\n',
    ),
    ("broker/core/node.cpp", "#include <boost/json/value.hpp>\n#include <functional>\n"),
    ("broker/core/node.cpp", "std::weak_ptr<const Shelf> seen;\n"),
    ("broker/core/tasks/scope.cpp", "auto life = std::make_shared<bool>();\nvoid f() { disk.work(lane, step); }\n"),
    ("broker/service/gateway.cpp", "#include <boost/asio/post.hpp>\n#include <thread>\n"),
    ("tests/sim/cluster.cpp", '#include "broker/replica.hpp"\n#include "clients/cpp/client.hpp"\n'),
    ("storage/lmdb/env.cpp", '#include "storage/lmdb/env.hpp"\n\n#include <lmdb.h>\n'),
    ("wire/entry.cpp", '#include "wire/entry_generated.h"\n'),
    ("raft/check.cpp", "#include <cstdio>\n#include <cstdlib>\n"),
    ("raft/raft.cpp", '#include <map>\n\n#include "raft/raft.hpp"\nTerm at(Index time) { return terms_.at(time); }\n'),
    ("raft/log.cpp", "int x;\n" * 400),
    ("broker/a.cpp", function_of(70)),
    ("broker/a.cpp", "namespace a {\n" + function_of(60) + function_of(60) + "}\n"),
    ("wire/a.cpp", 'const char* k = "{{{";  // {\nstruct A {\n  int a{1};\n' + "  int b = 2;\n" * 90 + "};\n"),
    ("broker/a.cpp", "const std::map<int, int> k = {\n" + "    {1, f(2)},\n" * 90 + "};\n"),
    ("broker/a.cpp", "enum class E {\n" + "  a,\n" * 90 + "};\nint f() { return 1'000; }\nchar c() { return '{'; }\n"),
    ("broker/a.cpp", "A::A() : a_{1}, b_{2} {}\n" + "int x;\n" * 90 + "void g() {}\n"),
    ("broker/a.cpp", "// TODO(#12): drop when groups come.\n// It stops heartbeats (see above);\n// then it waits.\n"),
    ("broker/a.hpp", HEADER),
    ("broker/a.hpp", class_of(25)),
    ("tests/clients_js/cluster.js", "export async function waitUntil(holds) {\n  setTimeout(holds, 10);\n}\n"),
    ("tests/support/cluster.py", "import time\n\n\ndef wait_until(condition):\n    time.sleep(0.01)\n"),
    ("tests/cluster/load/soak.py", "import threading\n\n\ndef pause():\n    threading.Event().wait(1)\n"),
    ("tests/cluster/x_test.py", "skips.skip('no root')\n"),
    ("docs/design/one_copy.md", "# One copy\n\nSee `docs/work/` and $HOME/x.\n"),
]

SPREAD = [
    (["broker/a.cpp", "broker/b.cpp", "broker/c/d.cpp", "storage/a.cpp"], 0),
    (["broker/a.cpp", "broker/b.cpp", "broker/c/d.cpp", "broker/c/e.cpp"], 2),
]

FULL_MANUAL = {
    **{f"docs/use/{number}.md": 1_800 for number in range(24)},
    "docs/designing.md": 800,
    "docs/design.md": 3_000,
    "docs/design/log.md": 20_000,
}
UNCOUNTED = """docs/api.md docs/api/a.md docs/configuration.md docs/reference/b.md docs/examples/c.py README.md
    raft/docs/d.md""".split()
MANUALS = [
    ({**FULL_MANUAL, **dict.fromkeys(UNCOUNTED, 2_000)}, []),
    ({"docs/a.md": 1_801}, [("docs/a.md", "1801 words, 1800 at most: give a subject its own page")]),
    (
        {**FULL_MANUAL, "docs/guides/a.md": 1},
        [
            (
                "docs/README.md",
                "44001 words in user pages, 44000 at most; "
                "the largest are docs/use/0.md (1800), docs/use/1.md (1800), docs/use/2.md (1800)",
            )
        ],
    ),
    (
        {**FULL_MANUAL, "docs/design/a.md": 1},
        [
            (
                "docs/design.md",
                "23001 words in design pages, 23000 at most; "
                "the largest are docs/design/log.md (20000), docs/design.md (3000), docs/design/a.md (1)",
            )
        ],
    ),
]

FAULT_TABLES = [
    ("| 5 | Figure 8 |", {"tests/raft/paper_test.cpp": "TEST(Paper, Fault005)"}, 0),
    ("| 4 | a power cut |\n| 5 | Figure 8 |", {"tests/raft/paper_test.cpp": "// FAULTS 4 and 5"}, 0),
    ("| 5 | Figure 8 |", {}, 1),
    ("| 5 | Figure 8 |", {"raft/log.cpp": "// FAULTS 5"}, 1),
    ("| 5 | Figure 8 |", {"tests/raft/paper_test.cpp": "// FAULTS 5, 55"}, 1),
]

PAGE = "# Log\n\n## Files, and `state.mdb`\n\n```sh\n# no heading\n```\n\n## Cost\n\n### Cost\n"
LINKS = [
    ("README.md", "[log](docs/log.md), [web](https://a.b/c.md#d)", {"docs/log.md": PAGE}, 0),
    ("README.md", "[files](docs/log.md#files-and-statemdb)", {"docs/log.md": PAGE}, 0),
    (
        "docs/design/log.md",
        "[up](../log.md#cost-1), [here](#log)",
        {"docs/log.md": PAGE, "docs/design/log.md": PAGE},
        0,
    ),
    ("docs/log.md", "`[code](gone.md)`\n\n```\n[code](gone.md)\n```\n[folder](design/)", {"docs/design": ""}, 0),
    ("README.md", "[log](docs/log.md)\n![curve](docs/curve.svg)", {}, 2),
    ("README.md", "[log][1]\n\n[1]: docs/gone.md", {}, 1),
    ("README.md", "[log](docs/log.md#no-heading)", {"docs/log.md": PAGE}, 1),
    ("README.md", "[log](docs/log.md#cost-2)", {"docs/log.md": PAGE}, 1),
    ("raft/log.hpp", "// Why: docs/log.md#cost. Bytes: storage/README.md.\n", {"docs/log.md": PAGE}, 0),
    ("raft/log.hpp", "// See docs/gone.md.\n", {}, 1),
    ("broker/config/config.cpp", 'const char* k = "[to](gone.md#x)";  // says a page of docs/\n', {}, 0),
    ("raft/log.hpp", "// (docs/log.md#gone; wire/README.md#gone)\n", {"docs/log.md": PAGE, "wire/README.md": PAGE}, 2),
]


def self_test():
    from tidy import RULES, Source, dead_links, fault_catalogue, manual_length, offences, spread_classes

    failures = []
    for rule_name, path, text in BAD:
        found = {rule for _, rule, _ in offences(Source(path, text if isinstance(text, bytes) else text.encode()))}
        if rule_name not in found:
            failures.append(f"{rule_name} did not see its offence in {path}: found {sorted(found)}")
    for path, text in CLEAN:
        for line, rule, what in offences(Source(path, text.encode())):
            failures.append(f"clean {path}:{line} was accused: [{rule}] {what}")
    for row, texts, wanted in FAULT_TABLES:
        if (found := len(list(fault_catalogue(row, texts)))) != wanted:
            failures.append(f"fault_catalogue found {found} offences, not {wanted}, in {row}")
    for path, text, pages, wanted in LINKS:
        if (found := len(list(dead_links(path, text, pages.get)))) != wanted:
            failures.append(f"dead_links found {found} offences, not {wanted}, in {path}: {text}")
    for paths, wanted in SPREAD:
        read = [Source(path, b"void A::run() {}\nint A::Part::size() const { return B::size(); }\n") for path in paths]
        if (found := len(list(spread_classes(read)))) != wanted:
            failures.append(f"spread_classes found {found} offences, not {wanted}, in {paths}")
    for pages, wanted in MANUALS:
        found = list(manual_length([Source(path, b"word\n" * words) for path, words in pages.items()]))
        if found != wanted:
            failures.append(f"manual_length said {found!r}, not {wanted!r}, of {pages}")
    for rule in RULES:
        if rule.__name__ not in {name for name, _, _ in BAD}:
            failures.append(f"rule {rule.__name__} has no case that breaks it")
    for failure in failures:
        print(failure)
    print(f"tidy: self-test, {len(BAD)} bad and {len(CLEAN)} clean snippets, {len(failures)} failures")
    return 1 if failures else 0

#!/usr/bin/env python3
"""Keeps the rules of the house that a compiler does not: who may include whom, how long, how named.

    tests/tidy.py [ROOT]        prints `path:line: [rule] what` for each offence; exit 1 if there is one
    tests/tidy.py --self-test   shows that every rule catches its offence and lets clean code pass

Python's standard library only. One rule is one function that yields (line, text); RULES names them all.
"""

import ast
import os
import re
import shutil
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path, PurePosixPath
from urllib.parse import unquote

from sim.mutants.weave import DELIVERY_TABLE, TABLE, copy_of

EARLIEST_CLOCK = "broker/runtime/clock.hpp"
SKIPPED_FOLDERS = {".git", "build", ".cache", "node_modules", "__pycache__"}
CPP = {".cpp", ".hpp", ".h"}
CODE = CPP | {".py", ".sh", ".js", ".fbs"}
NAMES_PAGES = CODE | {".md", ".txt", ".yaml", ".toml"}

# Arrows of docs/design.md#layers: a folder includes itself and what stands here. wire/ and storage/ never meet.
MAY_INCLUDE = {
    "values": set(),
    "tls": {"values"},
    "raft": {"values"},
    "wire": {"values", "raft"},
    "storage": {"values", "raft"},
    "broker": {"values", "tls", "raft", "wire", "storage"},
    "clients": {"values", "tls"},
    "bench": {"values", "tls", "raft", "wire", "storage", "broker", "clients"},
    "tests": {"values", "tls", "raft", "wire", "storage", "broker", "clients", "bench"},
}
# One binary holds server and client commands and the bench, so its main() knows them.
# The codecs of the binary messages and of a backup exist once: clients share those files with the broker.
INCLUDE_EXCEPTIONS = {
    ("broker/main.cpp", "clients/cli/cli.hpp"),
    ("broker/main.cpp", "bench/command.hpp"),
    ("broker/main.cpp", "clients/dev/dev.hpp"),
    ("clients/cpp/batch_publisher.cpp", "wire/client_message.hpp"),
    ("clients/cli/cluster/backup.cpp", "wire/backup_stream.hpp"),
}

# Protocols stand on the service and know nothing of each other. The app puts them together.
PROTOCOLS = ("broker/http/", "broker/kafka/", "broker/peers/", "tests/broker/line_protocol.")
BELOW_PROTOCOLS = ("broker/service/", "broker/core/", "broker/runtime/", "broker/watch/", "broker/process/")
# The layers of a directory from the top, by how their files' paths begin. No include goes up.
LAYERS = {
    "broker/core/": "node feature_list features/ feature,kernel writing/ reading/ applying/ history/ members/"
    " consensus/ state/ tasks/ ports/ names/",
    "broker/core/history/": "packing repair/ erase/ packer/ checkpoints/ read/ objects/ shelf/",
    "broker/core/state/": "apply/ query/ entries/log_time tables/ saving/ entries/",
    "broker/service/": "service,listener groups/ read/ session/ thread/ metrics/ quota/ access/ kafka_queries"
    " gateway,certificates write/ failure,limits",
    "broker/http/": "server,session,admission,call_once,request_audit,route_table,router documents/ websocket/ routes/"
    " connection/ api/ message/ inputs/ text/",
    "broker/kafka/": "server,api_table apis/ connection,newest_connections records/ protocol/",
}
FEATURES = "broker/core/features/"
FEATURE_LIST = "broker/core/feature_list.cpp"
# Clients' writes take one way: ClientSession, its thread's lane, the node.
WRITE_CALLS = {
    r"\bnode_?(\.|->)write\(|&Node::write\b|(\.|&Kafka::)produce\b": "broker/service/write/publish_lane.cpp",
    r"\blane(\(\))?(\.|->)write\(": "broker/service/session/client_session.cpp",
}

# raft/ is pure: no clock, thread, lock, logger, socket, file, or order that differs between runs.
RAW_QUERY = re.compile(r"(?<![.>\w])request\w*(\(\))?(\.|->)query\b|\b(QueryParameter|split_query|query_text)\b")
# The last two repeat a query whole, and give no parameter a meaning.
QUERY_READERS = tuple(
    f"broker/http/{name}" for name in ("inputs/", "message/", "request_audit.", "connection/recent_calls.")
)

RAFT_HEADERS = set(
    """algorithm array bit bitset charconv cinttypes climits compare concepts cstddef cstdint cstring deque exception
    expected functional initializer_list iosfwd iterator limits list map memory new numeric optional ostream queue
    ranges set source_location span sstream stdexcept string string_view tuple type_traits utility variant
    vector""".split()
)
# A broken invariant prints its values and aborts; nothing else in raft/ may do either.
RAFT_CHECK_HEADERS = RAFT_HEADERS | {"cstdio", "cstdlib"}
IMPURE_CALLS = re.compile(
    r"\bstd::(chrono|this_thread|random_device|thread|mutex|atomic|cout|cerr)\b"
    r"|(?<![\w.>:])(rand|srand|time|clock|getenv|usleep|sleep|open|fopen)\("
)

# What decides is told apart from what touches threads, sockets and files: the simulator runs broker/core/ as it is.
SHELL_HEADERS = re.compile(r"boost/(asio|beast)|spdlog/|(thread|mutex|condition_variable|fstream|filesystem|iostream)$")
# What broker/core/tasks/ does for the whole core. A weak pointer to data, such as a shelf, is no lifetime guard.
OWN_TASK_WAYS = {
    r"\bweak_ptr\s*[({]|\b(weak|shared)_from_this\b"
    r"|\b(weak_ptr|shared_ptr|make_shared)<(const )?(bool|char|int|[\w:]+\s*\*)>"
    r"|\bweak_ptr<(const )?void>": "a lifetime guard of its own: use Scope",
    r"(\.|->)work\(": "work gets onto a lane with in_lane()",
}

# The sources whose deletions docs/design/deletions.md accounts for.
DELETION = re.compile(r"\b(unlink|rmdir|remove_all|(fs|filesystem)::remove|bucket_?(\.|->)remove)\(")
DELETING_SOURCES = set(
    """bucket_probe checkpoint_file env folder id_run id_run_files pack_files restore sealed_object segment_files
    segment_open segment_seal sweep""".split()
)

# A machine's clock may be wrong. Only these read it; all else goes by LogTime or by wall_clock_ms().
RAW_CLOCK = re.compile(
    r"\b(system_clock|machine_clock_ms|CLOCK_REALTIME|gettimeofday)\b|\btime\((nullptr|NULL|0)\)" r"|(\.|->)wall_ms\(\)"
)
GIVEN_TO_LOG_TIME = re.compile(r"\blog_time_?\.(next|now)\(\s*[\w.]+$")
RAW_CLOCK_SOURCES = {
    "broker/core/state/entries/log_time": "it outvotes the clock",
    "broker/runtime/clock": "it is the clock",
    "broker/runtime/wall_clock": "it outvotes the clock",
    "broker/runtime/reloaded_credential": "TLS checks certificates by it",
    "broker/http/routes/cluster_routes": "the same",
    "broker/http/message/response": "the header Date",
    "broker/s3/key_renewal": "requests are signed with it",
    "broker/s3/transport": "the same",
    "broker/service/metrics/process_metrics": "it reports the clock",
    "broker/watch/view": "it shows what happened on this machine",
}

LINES_MAX_RAFT = 400
LINES_MAX = 500
LINES_MAX_TESTS = 800
FUNCTION_LINES_MAX = 70
# For these folders: a class with more has more than one job.
CLASS_FOLDERS = {"broker", "storage"}
CLASS_FIELDS_MAX = 25
CLASS_SOURCES_MAX = 3
FILE_BYTES_MAX = 512 * 1024
# For the pages under docs/, so that the manual can still be read. A user's page is read in ten minutes.
USER_WORDS_MAX = 44_000
USER_PAGE_WORDS_MAX = 1_800
DESIGN_WORDS_MAX = 23_000
DESIGN_PAGES = ("docs/design.md", "docs/design/")
# People look things up in these, so they are as long as the interface is and have no budget.
REFERENCE_PAGES = ("docs/api.md", "docs/api/", "docs/configuration.md", "docs/reference/")

BANNED_NAMES = {"util", "utils", "helper", "helpers", "common", "misc", "manager"}
FREE_NAMES = {"CMakeLists.txt", "CMakePresets.json", "Dockerfile", "Makefile", "LICENSE"}
SNAKE_CASE = re.compile(r"[a-z0-9_]+(\.[a-z0-9_]+)*")

# The only places in tests/ that may pause: polls of a condition, with a bound.
BOUNDED_POLLS = {
    ("tests/support/cluster.py", "wait_until"),
    ("tests/clients_js/cluster.js", "waitUntil"),
    ("tests/e2e/broken_cluster.mjs", "until"),
}
# These wait for no result: the time that passes is the fault that they inject.
INJECTED_DELAYS = {
    ("tests/cluster/groups/transform_test.py", "kill_one"),
    ("tests/cluster/load/soak.py", "pause"),
    ("tests/cluster/operating/surroundings_test.py", "test_members_that_were_all_suspended_go_on"),
    ("tests/support/s3_stand_in_server.py", "serve"),
}
# It makes a broker's system calls slow, and waits for nothing.
SLOW_ON_PURPOSE = "tests/support/slow_machine.cpp"


class Source:
    """One file, read once. `code` is C++ with comments and literals blanked out, of the same shape as `text`."""

    def __init__(self, path, data):
        self.path = PurePosixPath(path)
        self.data = data
        self.folder = self.path.parts[0] if len(self.path.parts) > 1 else ""
        self.suffix = self.path.suffix
        self.text = data.decode("utf-8", errors="replace")
        self.lines = self.text.split("\n")
        self.is_cpp = self.suffix in CPP
        self.code = blank(self.text) if self.is_cpp else self.text

    def python_tree(self):
        if self.suffix != ".py":
            return None
        try:
            return ast.parse(self.text)
        except SyntaxError:
            return None


TOKEN = re.compile(
    r"""//[^\n]*|/\*.*?\*/|R"([^\s()\\]{0,16})\(.*?\)\1"|"(?:\\.|[^"\\\n])*"|(?<![0-9A-Fa-f])'(?:\\.|[^'\\\n])+'""",
    re.S,
)


def blank(text, keeps=""):
    """Comments and literals become spaces, but for those that begin with `keeps`, and include lines stay as they are;
    line numbers do not move."""

    def replace(match):
        token = match.group(0)
        line_start = text.rfind("\n", 0, match.start()) + 1
        if token[0] == keeps or token[0] == '"' and re.match(r"\s*#\s*include", text[line_start : match.start()]):
            return token
        return re.sub(r"[^\n]", " ", token)

    return TOKEN.sub(replace, text)


def line_of(text, offset):
    return text.count("\n", 0, offset) + 1


INCLUDE = re.compile(r'^\s*#\s*include\s*([<"])([^>"]+)[>"]', re.M)


def includes(source):
    if source.is_cpp:
        for match in INCLUDE.finditer(source.code):
            yield line_of(source.code, match.start(1)), match.group(1), match.group(2)


def include_direction(source):
    folder = source.folder
    if folder not in MAY_INCLUDE:
        return
    for line, quote, target in includes(source):
        other = target.split("/")[0]
        if other not in MAY_INCLUDE:
            if quote == '"':
                yield line, f'"{target}": paths start at the root, as in "raft/log.hpp"'
        elif other != folder and other not in MAY_INCLUDE[folder]:
            if (str(source.path), target) not in INCLUDE_EXCEPTIONS:
                yield line, f"{folder}/ may not include {target}"
        elif quote == "<":
            yield line, f'<{target}>: own headers are included with "…"'


def protocols_stay_apart(source):
    path = str(source.path)
    if path.startswith(PROTOCOLS + BELOW_PROTOCOLS):
        for line, _, target in includes(source):
            if any(target.startswith(protocol) and not path.startswith(protocol) for protocol in PROTOCOLS):
                yield line, f"{target} belongs to a protocol: what others need of it belongs in broker/service/"


def layer_of(path, directory):
    """Its number from the top; None if LAYERS does not name it."""
    name = path.removeprefix(directory)
    layers = enumerate(LAYERS[directory].split())
    return next((number for number, starts in layers if name.startswith(tuple(starts.split(",")))), None)


def includes_go_down(source):
    for directory in LAYERS if source.is_cpp else ():
        if not str(source.path).startswith(directory):
            continue
        own = layer_of(str(source.path), directory)
        if own is None:
            yield 1, "this file lies in no layer (LAYERS in tests/tidy.py)"
            continue
        for line, _, target in includes(source):
            if target.startswith(directory) and (other := layer_of(target, directory)) is not None and other < own:
                yield line, f"{target} lies in a layer above this file"


def features_plug_in(source):
    """In the core, only the list includes a feature. The shell and the tests call features, and may include them."""
    path = str(source.path)
    if path.startswith("broker/core/") and path != FEATURE_LIST:
        for line, _, target in includes(source):
            feature = FEATURES + target.removeprefix(FEATURES).split("/")[0] + "/"
            if target.startswith(FEATURES) and not path.startswith(feature):
                yield line, f"{target} belongs to a feature: give Feature a hook, or move what is shared to the kernel"


def writes_take_one_way(source):
    if source.folder == "broker" and source.is_cpp and source.path.parts[1] != "core":
        for call, only in WRITE_CALLS.items():
            for match in re.finditer(call, source.code) if str(source.path) != only else ():
                yield line_of(source.code, match.start()), "a client's write goes through ClientSession::write()"


def inputs_are_declared(source: Source) -> Iterator[tuple[int, str]]:
    path = str(source.path)
    if path.startswith("broker/http/") and source.is_cpp and not path.startswith(QUERY_READERS):
        for match in RAW_QUERY.finditer(source.code):
            yield line_of(
                source.code, match.start()
            ), "declare the parameter as an input (broker/http/inputs/input.hpp)"


def raft_is_pure(source):
    if source.folder != "raft" or not source.is_cpp:
        return
    allowed = RAFT_CHECK_HEADERS if source.path.stem == "check" else RAFT_HEADERS
    for line, quote, target in includes(source):
        if quote == "<" and target not in allowed:
            yield line, f"<{target}> in raft/: only what keeps it deterministic (RAFT_HEADERS in tests/tidy.py)"
    for match in IMPURE_CALLS.finditer(source.code):
        yield line_of(source.code, match.start()), f"{match.group(0)} in raft/: no clock, chance, thread or file"


def core_has_no_shell(source):
    if source.path.parts[:2] == ("broker", "core"):
        for line, _, target in includes(source):
            if SHELL_HEADERS.match(target):
                yield line, f"{target} in broker/core/: threads, sockets, files and logs belong to the shell around it"


def tasks_have_one_shape(source):
    if source.is_cpp and source.path.parts[:2] == ("broker", "core") and source.path.parts[2] != "tasks":
        for way, text in OWN_TASK_WAYS.items():
            for match in re.finditer(way, source.code):
                yield line_of(source.code, match.start()), f"{text} (docs/design.md#background-tasks)"


def deletions_are_listed(source):
    if source.is_cpp and source.folder in ("broker", "storage") and source.path.stem not in DELETING_SOURCES:
        for match in DELETION.finditer(source.code):
            yield line_of(source.code, match.start()), "list it in docs/design/deletions.md and in DELETING_SOURCES"


def raw_clocks_are_listed(source):
    if source.is_cpp and source.folder == "broker" and str(source.path.with_suffix("")) not in RAW_CLOCK_SOURCES:
        for match in RAW_CLOCK.finditer(source.code):
            if not GIVEN_TO_LOG_TIME.search(source.code, max(0, match.start() - 80), match.start()):
                yield line_of(source.code, match.start()), "this machine's clock: use LogTime or wall_clock_ms()"


def lmdb_has_one_includer(source):
    for line, _, target in includes(source):
        if target == "lmdb.h" and not (source.folder == "storage" and source.path.stem == "env"):
            yield line, "lmdb.h is included by storage/lmdb/env.* alone"


def generated_headers_stay_in_wire(source):
    for line, _, target in includes(source):
        # The tables of the state write their own rows: a struct for each in wire/ would only repeat the schema.
        if (str(source.path), target) == ("broker/core/state/saving/schema_row.hpp", "wire/state_generated.h"):
            continue
        if target.endswith("_generated.h") and not (source.folder == "wire" and source.suffix == ".cpp"):
            yield line, f"{target} is included by wire/*.cpp alone: nobody else sees FlatBuffers' types"


def file_length(source):
    if source.suffix not in CODE - {".fbs"}:  # a schema is one format, and only grows
        return
    limit = {"raft": LINES_MAX_RAFT, "tests": LINES_MAX_TESTS}.get(source.folder, LINES_MAX)
    count = source.text.count("\n")
    if count > limit:
        yield count, f"{count} lines, {limit} at most: split it by concept"


TYPE_OR_NAMESPACE = re.compile(
    r"^(inline\s+)?namespace\b|^extern\s*$|^(template\s*<.*>\s*)?(class|struct|union|enum)\b"
)
CONSTRUCTOR_LIST = re.compile(r"\)\s*(noexcept)?\s*:[^:]")


def cpp_functions(code):
    """(first line, last line) of each function body at namespace or class level. A brace matcher, not a parser: what
    follows the last `;`, `{` or `}` decides what a brace opens."""
    stack = []  # (kind, offset where its header starts)
    header_start = 0
    for match in re.finditer(r"[{};]|^[ \t]*#[^\n]*(?:\\\n[^\n]*)*|^[ \t]*(?:public|private|protected):", code, re.M):
        mark = match.group(0)
        inside = bool(stack) and stack[-1][0] in ("function", "block")
        if mark == "{":
            header = " ".join(code[header_start : match.start()].split())
            before = code[match.start() - 1 : match.start()]
            if inside:
                kind = "block"
            elif CONSTRUCTOR_LIST.search(header) and re.match(r"[\w>]", before):
                kind = "initializer"
            elif TYPE_OR_NAMESPACE.search(header) or not header:
                kind = "scope"
            else:
                kind = "function" if ")" in header else "initializer"
            stack.append((kind, header_start))
        elif mark == "}" and stack:
            kind, start = stack.pop()
            if kind == "function":
                first = start + len(code[start:]) - len(code[start:].lstrip())
                yield line_of(code, first), line_of(code, match.start())
            if kind == "initializer":
                continue
        if not inside or mark == "}":
            header_start = match.end()


def function_length(source):
    spans = []
    if source.is_cpp:
        spans = cpp_functions(source.code)
    elif tree := source.python_tree():
        spans = (
            (node.lineno, node.end_lineno)
            for node in ast.walk(tree)
            if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef))
        )
    for first, last in spans:
        if last - first + 1 > FUNCTION_LINES_MAX:
            yield first, f"a function of {last - first + 1} lines, {FUNCTION_LINES_MAX} at most"


CLASS_HEAD = re.compile(r".*\b(?:class|struct)\s+([\w:]+)[^;{}@()]*$", re.S)
CLASS_HEAD_BYTES = 400
NO_FIELD = re.compile(r"(using|friend|static|constexpr|enum|class|struct|union|template)\b|.*(#|\boperator\b)", re.S)


def folded(pattern, fold, text):
    """Replaces every match, the innermost first, until none is left."""
    while (shorter := re.sub(pattern, fold, text)) != text:
        text = shorter
    return text


def count_fields(members):
    """Of a class in whose text each inner block is an `@`. What follows the last of them is the declaration."""
    members = re.sub(r"\b(public|private|protected)\s*:", "", members)
    members = folded(r"<[^<>;]*>", "", folded(r"\([^()]*\)", "#", members))
    declarations = [one.rstrip("@ \n").split("@")[-1].split("=")[0].strip() for one in members.split(";")[:-1]]
    return sum(1 for declaration in declarations if declaration and not NO_FIELD.match(declaration))


def class_fields(source):
    if source.folder not in CLASS_FOLDERS or not source.is_cpp:
        return
    found = []

    def fold(block):
        code, start = block.string, block.start()
        head = CLASS_HEAD.match(code, max(0, start - CLASS_HEAD_BYTES), start)
        if head and (count := count_fields(block.group(1))) > CLASS_FIELDS_MAX:
            found.append((line_of(code, start), f"{head.group(1)} has {count} fields, {CLASS_FIELDS_MAX} at most"))
        return "@" + "\n" * block.group(0).count("\n")

    folded(r"\{([^{}]*)\}", fold, source.code)
    yield from found


MEMBER_FUNCTION = re.compile(r"^(?!\s)[^\n;{}=]*?\b((?:[A-Z]\w*::)+)~?\w+\(", re.M)


def spread_classes(sources_read):
    """Classes whose functions are defined in too many sources."""
    places = {}
    for source in sources_read:
        if source.folder in CLASS_FOLDERS and source.suffix == ".cpp":
            for name in MEMBER_FUNCTION.findall(source.code):
                places.setdefault((source.folder, name[:-2]), set()).add(str(source.path))
    for (_, name), paths in places.items():
        if len(paths) > CLASS_SOURCES_MAX:
            yield min(paths), f"{name} is spread over {len(paths)} sources, {CLASS_SOURCES_MAX} at most"


def file_name(source):
    name = source.path.name
    words = set(re.split(r"[._]", "/".join(source.path.parts).replace("/", "_")))
    if source.suffix in CODE and name not in FREE_NAMES and not SNAKE_CASE.fullmatch(name):
        yield 1, f"{name}: file names are snake_case"
    for word in sorted(BANNED_NAMES & words):
        yield 1, f"'{word}' says nothing about what is inside"


def raft_words(source):
    if source.folder == "raft":
        for number, line in enumerate(source.lines, 1):
            if match := re.search(r"\b(epoch|ballot|master)s?\b", line, re.I):
                yield number, f"'{match.group(0)}' in raft/: use Figure 2's words"


def open_ends(source):
    if source.suffix in CODE or source.path.name == "CMakeLists.txt":
        for number, line in enumerate(source.lines, 1):
            if re.search(r"\b(TODO|FIXME|XXX|HACK)\b(?!\(#\d+\))", line):
                yield number, "an open end needs an issue: TODO(#12)"


DEAD_CODE = re.compile(
    r"^\s*//\s*(?:(?:return|break|continue|throw|delete|using|auto|const|if|for|while)\b(?:\s*\S+){0,6};"
    r"|[\w:<>&*]+(?:\s+[\w:<>&*]+)?\s=\s[^.]+;|[\w:>.\-]+\([^()]*\);|\}|#\s*include\s.*)\s*$"
)


def commented_out_code(source):
    if source.is_cpp:
        for number, line in enumerate(source.lines, 1):
            if DEAD_CODE.match(line):
                yield number, "commented-out code: git remembers it"


SLEEP = re.compile(
    r"\b(sleep_for|sleep_until|usleep|nanosleep)\b|\btime\.sleep\b|(?<![\w.])sleep\(|^\s*sleep \d"
    r"|^\s*(threading\.)?Event\(\)\.wait\([^)]"
)
JS_SLEEP = re.compile(r"\b(setTimeout|setInterval|waitForTimeout|AbortSignal\.timeout|sleep)\(|timers/promises")
JS_FUNCTION = re.compile(r"^(?:export )?(?:async )?function (\w+)\(.*?^\}", re.M | re.S)


def sleeping_tests(source):
    is_js = source.suffix in {".js", ".mjs"}
    if source.folder != "tests" or not (is_js or source.suffix in CODE) or str(source.path) == SLOW_ON_PURPOSE:
        return
    allowed = set()
    if tree := source.python_tree():
        for node in ast.walk(tree):
            if isinstance(node, ast.FunctionDef) and (str(source.path), node.name) in BOUNDED_POLLS | INJECTED_DELAYS:
                allowed.update(range(node.lineno, node.end_lineno + 1))
    for function in JS_FUNCTION.finditer(source.text) if is_js else ():
        if (str(source.path), function[1]) in BOUNDED_POLLS:
            first = source.text.count("\n", 0, function.start()) + 1
            allowed.update(range(first, first + function[0].count("\n") + 1))
    for number, line in enumerate(source.code.split("\n"), 1):
        if (JS_SLEEP if is_js else SLEEP).search(line) and number not in allowed:
            yield number, "a test that sleeps is slow or flaky: wait for a condition, with a bound"


OWN_SKIPS = {
    ".py": (
        r"\b(skipTest|skipIf|skipUnless|unittest\.skip|expectedFailure)\b|\braise .*SkipTest",
        "tests/support/skips.py",
    ),
    ".js": (
        r"\{ *(skip|todo) *[:,}]|, *(skip|todo) *:|\b(t|test|it|describe)\.(skip|todo)\(",
        "tests/clients_js/skips.js",
    ),
    ".cpp": (r"\bDISABLED_", "GTEST_SKIP()"),
}


def silent_skips(source):
    pattern, way = OWN_SKIPS.get(".js" if source.suffix == ".mjs" else source.suffix, (None, None))
    if source.folder == "tests" and pattern and str(source.path) != way:
        for match in re.finditer(pattern, source.code):
            yield line_of(source.code, match.start()), f"ctest would not show this skip: use {way} (tests/README.md)"


def tests_import_no_tests(source):
    if source.folder == "tests" and source.suffix == ".py":
        for match in re.finditer(r"^ *(?:from|import) (\w+_test)\b", source.text, re.M):
            yield line_of(source.text, match.start()), f"move what is shared with {match[1]}.py to tests/support/"


MACHINE_PATH = re.compile(r"(?<![\w.~$}/-])/(work|root|home|farm|Users)/")


def machine_paths(source):
    for number, line in enumerate(source.lines, 1):
        if MACHINE_PATH.search(line):
            yield number, "a path of one machine"


def text_only(source):
    if len(source.data) > FILE_BYTES_MAX:
        yield 1, f"{len(source.data)} bytes, {FILE_BYTES_MAX} at most: generate it instead"
    if source.path.match("docs/images/*.png"):  # what the README shows
        return
    try:
        source.data.decode("utf-8")
        binary = b"\0" in source.data
    except UnicodeDecodeError:
        binary = True
    if binary:
        yield 1, "not a text file"
    elif source.data and not source.data.endswith(b"\n"):
        yield len(source.lines), "no line end at the end of the file"


def header_opens_with_a_sentence(source):
    if source.suffix == ".hpp":
        if not source.text.startswith("//") and not source.text.startswith("#pragma once\n\n"):
            yield 1, "a header says what it is and who may call it, or is nothing but `#pragma once` and its types"
        if "#pragma once\n" not in source.text:
            yield 1, "no #pragma once"


def python_parses(source):
    if source.suffix == ".py" and source.python_tree() is None:
        yield 1, "Python cannot read this file"


RULES = [
    include_direction,
    protocols_stay_apart,
    includes_go_down,
    features_plug_in,
    writes_take_one_way,
    inputs_are_declared,
    raft_is_pure,
    core_has_no_shell,
    tasks_have_one_shape,
    deletions_are_listed,
    raw_clocks_are_listed,
    lmdb_has_one_includer,
    generated_headers_stay_in_wire,
    file_length,
    function_length,
    class_fields,
    file_name,
    raft_words,
    open_ends,
    commented_out_code,
    sleeping_tests,
    silent_skips,
    tests_import_no_tests,
    machine_paths,
    text_only,
    header_opens_with_a_sentence,
    python_parses,
]
# This file quotes the offences it looks for.
QUOTES_OFFENCES = {"tests/tidy.py", "tests/tidy_cases.py"}
NOT_ON_QUOTES = {open_ends, machine_paths, sleeping_tests, silent_skips}


def offences(source):
    for rule in RULES:
        if str(source.path) in QUOTES_OFFENCES and rule in NOT_ON_QUOTES:
            continue
        for line, text in rule(source):
            yield line, rule.__name__, text


def sources(root):
    for path in sorted(root.rglob("*")):
        relative = path.relative_to(root)
        if not SKIPPED_FOLDERS.intersection(relative.parts) and path.is_file() and not path.is_symlink():
            yield Source(relative.as_posix(), path.read_bytes())


FAULTS = "tests/faults.md"
CITES_FAULTS = re.compile(r"(?:FAULTS ?|Fault)((?:\d+(?:, | and |/|-)?)+)")


def fault_catalogue(catalogue, texts):
    """Rows of the catalogue that no test cites, and citations of rows that it lacks. `texts` is {path: text}."""
    rows = {int(row[1]): line_of(catalogue, row.start()) for row in re.finditer(r"^\| (\d+) \|", catalogue, re.M)}
    tested = set()
    for path, text in texts.items():
        for citation in CITES_FAULTS.finditer(text):
            for number in map(int, re.findall(r"\d+", citation[1])):
                if number not in rows:
                    yield path, line_of(text, citation.start()), f"{FAULTS} has no fault {number}"
                elif path.startswith("tests/"):
                    tested.add(number)
    for number in sorted(rows.keys() - tested):
        yield FAULTS, rows[number], f"no test cites fault {number}"


FENCED = re.compile(r"^ *(```|~~~).*?^ *\1[`~]*$", re.M | re.S)
LINK = re.compile(r"\]\(([^)\s]+)|^ *\[[^\]]+\]: +(\S+)", re.M)
PAGE = re.compile(r"(?<![\w./#-])((?:[\w-]+/)*[\w.-]+\.md)(#[\w-]+)?(?![\w/])")


def without_code(text):
    """Markdown without fenced and inline code; line numbers do not move."""
    fenced = FENCED.sub(lambda match: "\n" * match.group(0).count("\n"), text)
    return re.sub(r"`[^`\n]*`", "", fenced)


def anchors(page):
    """What can stand behind `#` in a link to this page, as GitHub makes it of headings."""
    found = {}
    for heading in re.findall(r"^#+ +(.*?) *$", FENCED.sub("", page), re.M):
        words = re.sub(r"[^\w\- ]", "", re.sub(r"\]\([^)]*\)", "", heading).lower()).replace(" ", "-")
        found[words] = found.get(words, -1) + 1
        yield f"{words}-{found[words]}" if found[words] else words


def dead_links(path, text, page_of):
    """Relative Markdown links that lead nowhere, and pages under docs/ or headings of any page that a source names in a
    comment and that do not exist. `page_of` gives a file's text, "" for a folder, None for what is not there."""
    path = PurePosixPath(path)
    if path.suffix in CPP:
        text = blank(text, keeps="/")
    named = [(match.start(), match.group(1), match.group(2) or "") for match in PAGE.finditer(text)]
    links = [(start, page, anchor) for start, page, anchor in named if page.startswith("docs/") or anchor]
    if path.suffix == ".md":
        links = []
        for match in LINK.finditer(prose := without_code(text)):
            target, _, anchor = (match.group(1) or match.group(2)).partition("#")
            if not re.match(r"[a-z][a-z0-9+.-]*:|/", target):
                place = os.path.normpath(path.parent / unquote(target)) if target else str(path)
                links.append((match.start(), place, anchor and "#" + unquote(anchor)))
        text = prose
    for start, target, anchor in links:
        page = page_of(target)
        if page is None:
            yield line_of(text, start), f"there is no {target}"
        elif anchor and target.endswith(".md") and anchor[1:] not in set(anchors(page)):
            yield line_of(text, start), f"{target} has no heading for {anchor}"


def manual_length(sources_read: list[Source]) -> Iterator[tuple[str, str]]:
    """Each page or part of the manual that is too long. As for `wc -w`, a word is what stands between white space."""
    for_users, on_design = Counter[str](), Counter[str]()
    for source in sources_read:
        path = str(source.path)
        if source.folder == "docs" and source.suffix == ".md" and not path.startswith(REFERENCE_PAGES):
            (on_design if path.startswith(DESIGN_PAGES) else for_users)[path] = len(source.text.split())
    for path, count in for_users.items():
        if count > USER_PAGE_WORDS_MAX:
            yield path, f"{count} words, {USER_PAGE_WORDS_MAX} at most: give a subject its own page"
    for index, kind, words, most in (
        ("docs/README.md", "user", for_users, USER_WORDS_MAX),
        ("docs/design.md", "design", on_design, DESIGN_WORDS_MAX),
    ):
        if words.total() > most:
            largest = ", ".join(f"{path} ({count})" for path, count in words.most_common(3))
            yield index, f"{words.total()} words in {kind} pages, {most} at most; the largest are {largest}"


def page_text(root, path):
    place = root / path
    return place.read_text(errors="replace") if place.is_file() else "" if place.is_dir() else None


def stale_earliest_clock(root):
    """A clock before kEarliestWallMs counts as not set. That must refuse no right clock, and move on with the years."""
    if not (root / EARLIEST_CLOCK).is_file() or not (root / ".git").exists() or not shutil.which("git"):
        return
    committed = subprocess.run(["git", "-C", root, "log", "-1", "--format=%ct"], capture_output=True, text=True).stdout
    stated = re.search(r"kEarliestWallMs = ([\d']+)", (root / EARLIEST_CLOCK).read_text())
    if not stated:
        yield "kEarliestWallMs is not here"
    elif committed and not 180 <= (int(committed) - int(stated[1].replace("'", "")) / 1000) / 86_400 <= 730:
        yield "set kEarliestWallMs to a day that is half a year to two years before the last commit"


def check(root):
    count = files = 0
    read = list(sources(root))
    for source in read:
        files += 1
        for line, rule, text in offences(source):
            count += 1
            print(f"{source.path}:{line}: [{rule}] {text}")
        if str(source.path) not in QUOTES_OFFENCES and source.suffix in NAMES_PAGES | {""}:
            for line, text in dead_links(source.path, source.text, lambda path: page_text(root, path)):
                count += 1
                print(f"{source.path}:{line}: [dead_links] {text}")
    for path, text in spread_classes(read):
        count += 1
        print(f"{path}:1: [spread_classes] {text}")
    for path, text in manual_length(read):
        count += 1
        print(f"{path}:1: [manual_length] {text}")
    citing = {str(one.path): one.text for one in read if one.suffix != ".md" and str(one.path) not in QUOTES_OFFENCES}
    for path, line, text in fault_catalogue((root / FAULTS).read_text(), citing) if (root / FAULTS).is_file() else ():
        count += 1
        print(f"{path}:{line}: [fault_catalogue] {text}")
    for table in (TABLE, DELIVERY_TABLE):
        for line, text in copy_of(root, table)[1] if (root / table).is_file() else ():
            count += 1
            print(f"{table}:{line}: [deliberate_mistakes] {text}")
    for text in stale_earliest_clock(root):
        count += 1
        print(f"{EARLIEST_CLOCK}:1: [stale_earliest_clock] {text}")
    if not files:
        print(f"tidy: nothing to read under {root}")
        return 1
    print(f"tidy: {files} files, {len(RULES)} rules, {count} offences")
    return 1 if count else 0


def main(arguments):
    if arguments == ["--self-test"]:
        from tidy_cases import self_test

        return self_test()
    if len(arguments) > 1 or any(argument.startswith("-") for argument in arguments):
        print(__doc__)
        return 2
    return check(Path(arguments[0]) if arguments else Path(__file__).resolve().parent.parent)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))

"""A Kafka client that builds each request byte by byte, in any version. Its descriptions follow the protocol guide and
share nothing with the broker's. A response must end with its last field, and be null only where the guide allows it."""

import contextlib
import functools
import itertools
import re
import socket
import struct
from collections import namedtuple

import kafka_cluster  # noqa: F401
from cluster import LOOPBACK, TIME_FACTOR

OFFSET_OUT_OF_RANGE, CORRUPT_MESSAGE, UNKNOWN_TOPIC, LEADER_NOT_AVAILABLE, NOT_LEADER = 1, 2, 3, 5, 6
MESSAGE_TOO_LARGE, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR, NOT_ENOUGH_REPLICAS = 10, 15, 16, 19
INVALID_REQUIRED_ACKS, ILLEGAL_GENERATION, UNKNOWN_MEMBER, REBALANCE_IN_PROGRESS = 21, 22, 25, 27
TOPIC_DENIED, GROUP_DENIED, CLUSTER_DENIED, UNSUPPORTED_MECHANISM, ILLEGAL_SASL_STATE = 29, 30, 31, 33, 34
UNSUPPORTED_VERSION, NOT_CONTROLLER, UNSUPPORTED_FORMAT, OUT_OF_ORDER, OLD_EPOCH = 35, 41, 43, 45, 47
TRANSACTION_DENIED, SECURITY_DISABLED, SASL_FAILED, UNKNOWN_PRODUCER, UNSUPPORTED_CODEC = 53, 54, 58, 59, 76
MEMBER_ID_REQUIRED, FENCED_INSTANCE, INVALID_RECORD, UNKNOWN_TOPIC_ID = 79, 82, 87, 100
LOADING, INVALID_GROUP, INVALID_REQUEST, POLICY_VIOLATION, INVALID_TXN_STATE, WRONG_PRODUCER = 14, 24, 42, 44, 48, 49
FENCED = 90
INVALID_TXN_TIMEOUT, CONCURRENT, NOT_ATTEMPTED, OFFSET_NOT_AVAILABLE, UNSTABLE, NO_SUCH_TXN = 50, 51, 55, 78, 88, 105
TRANSACTIONAL, CONTROL = 0x10, 0x20
GZIP, SNAPPY, LZ4, ZSTD = 1, 2, 3, 4
NEVER = 99
# From this version on, a fetch names topics by their ids.
FETCH_BY_IDS = 13

# name: (key, first flexible version, newest version described, request, response)
# A field is NAME:TYPE, then `?` if it may be null, `=DEFAULT`, and `@FIRST-LAST` for its versions. `[…]` is an array.
GUIDE = {
    "Produce": (
        (0, 9, 9),
        "transaction:str?@3- acks:i16=-1 timeout:i32=5000 topics:[name:str partitions:[index:i32 records:bytes?]]",
        """topics:[name:str partitions:[index:i32 error:i16 offset:i64 time:i64@2- start:i64@5-
           faults:[index:i32 text:str?]@8- text:str?@8-]] throttle:i32@1-""",
    ),
    "Fetch": (
        (1, 12, 17),
        """replica:i32=-1@0-14 wait:i32 least:i32=1 most:i32=1048576 isolation:i8 session:i32@7- epoch:i32=-1@7-
           topics:[name:str@0-12 id:uuid@13- partitions:[index:i32 epoch:i32=-1@9- offset:i64 last_epoch:i32=-1@12-
           start:i64=-1@5- most:i32=1048576]] forgotten:[name:str@0-12 id:uuid@13- partitions:[i32]]@7- rack:str@11-""",
        """throttle:i32 error:i16@7- session:i32@7- topics:[name:str@0-12 id:uuid@13- partitions:[index:i32 error:i16
           end:i64 stable:i64 start:i64@5- aborted:[producer:i64 offset:i64]? replica:i32@11- records:bytes?]]""",
    ),
    "ListOffsets": (
        (2, 6, 7),
        "replica:i32=-1 isolation:i8@2- topics:[name:str partitions:[index:i32 epoch:i32=-1@4- time:i64=-1]]",
        "throttle:i32@2- topics:[name:str partitions:[index:i32 error:i16 time:i64 offset:i64 epoch:i32@4-]]",
    ),
    "Metadata": (
        (3, 9, 12),
        "topics:[id:uuid@10- name:str?]? create:bool@4- cluster_operations:bool@8-10 topic_operations:bool@8-",
        """throttle:i32@3- brokers:[id:i32 host:str port:i32 rack:str?@1-] cluster:str?@2- controller:i32@1-
           topics:[error:i16 name:str@0-11 name:str?@12- id:uuid@10- internal:bool@1- partitions:[error:i16 index:i32
           leader:i32 epoch:i32@7- replicas:[i32] in_sync:[i32] offline:[i32]@5-] operations:i32@8-]
           operations:i32@8-10""",
    ),
    "OffsetCommit": (
        (8, 8, 8),
        """group:str generation:i32=-1@1- member:str@1- instance:str?@7- retention:i64=-1@2-4
           topics:[name:str partitions:[index:i32 offset:i64 epoch:i32=-1@6- time:i64=-1@1-1 metadata:str?]]""",
        "throttle:i32@3- topics:[name:str partitions:[index:i32 error:i16]]",
    ),
    "OffsetFetch": (
        (9, 6, 8),
        """group:str@0-7 topics:[name:str partitions:[i32]]?@0-7
           groups:[group:str topics:[name:str partitions:[i32]]?]@8- stable:bool@7-""",
        """throttle:i32@3- topics:[name:str partitions:[index:i32 offset:i64 epoch:i32@5- metadata:str? error:i16]]@0-7
           error:i16@2-7 groups:[group:str topics:[name:str partitions:[index:i32 offset:i64 epoch:i32 metadata:str?
           error:i16]] error:i16]@8-""",
    ),
    "FindCoordinator": (
        (10, 3, 4),
        "key:str@0-3 kind:i8@1- keys:[str]@4-",
        """throttle:i32@1- error:i16@0-3 text:str?@1-3 id:i32@0-3 host:str@0-3 port:i32@0-3
           found:[key:str id:i32 host:str port:i32 error:i16 text:str?]@4-""",
    ),
    "JoinGroup": (
        (11, 6, 9),
        """group:str session:i32=120000 rebalance:i32=120000@1- member:str instance:str?@5- type:str
           protocols:[name:str metadata:bytes] reason:str?@8-""",
        """throttle:i32@2- error:i16 generation:i32 type:str?@7- protocol:str@0-6 protocol:str?@7- leader:str
           skip:bool@9- member:str members:[member:str instance:str?@5- metadata:bytes]""",
    ),
    "Heartbeat": ((12, 4, 4), "group:str generation:i32 member:str instance:str?@3-", "throttle:i32@1- error:i16"),
    "LeaveGroup": (
        (13, 4, 5),
        "group:str member:str@0-2 members:[member:str instance:str? reason:str?@5-]@3-",
        "throttle:i32@1- error:i16 members:[member:str instance:str? error:i16]@3-",
    ),
    "SyncGroup": (
        (14, 4, 5),
        """group:str generation:i32 member:str instance:str?@3- type:str?@5- protocol:str?@5-
           assignments:[member:str assignment:bytes]""",
        "throttle:i32@1- error:i16 type:str?@5- protocol:str?@5- assignment:bytes",
    ),
    "DescribeGroups": (
        (15, 5, 5),
        "groups:[str] operations:bool@3-",
        """throttle:i32@1- groups:[error:i16 group:str state:str type:str protocol:str members:[member:str
           instance:str?@4- client:str host:str metadata:bytes assignment:bytes] operations:i32@3-]""",
    ),
    "ListGroups": (
        (16, 3, 4),
        "states:[str]@4-",
        "throttle:i32@1- error:i16 groups:[group:str type:str state:str@4-]",
    ),
    "SaslHandshake": ((17, NEVER, 1), "mechanism:str", "error:i16 mechanisms:[str]"),
    "ApiVersions": (
        (18, 3, 3),
        "software:str@3- release:str@3-",
        "error:i16 apis:[key:i16 oldest:i16 newest:i16] throttle:i32@1-",
    ),
    "CreateTopics": (
        (19, 5, 7),
        """topics:[name:str count:i32=-1 replicas:i16=-1 assignments:[index:i32 brokers:[i32]]
           configs:[name:str value:str?]] timeout:i32=5000 validate:bool""",
        """throttle:i32 topics:[name:str id:uuid@7- error:i16 text:str? count:i32@5- replicas:i16@5-
           configs:[name:str value:str? fixed:bool source:i8 sensitive:bool]?@5-]""",
    ),
    "DeleteTopics": (
        (20, 4, 6),
        "topics:[name:str? id:uuid]@6- names:[str]@0-5 timeout:i32=5000",
        "throttle:i32 topics:[name:str@0-5 name:str?@6- id:uuid@6- error:i16 text:str?@5-]",
    ),
    "DeleteRecords": (
        (21, 2, 2),
        "topics:[name:str partitions:[index:i32 offset:i64]] timeout:i32=5000",
        "throttle:i32 topics:[name:str partitions:[index:i32 start:i64 error:i16]]",
    ),
    "InitProducerId": (
        (22, 2, 4),
        "transaction:str? timeout:i32 producer:i64=-1@3- epoch:i16=-1@3-",
        "throttle:i32 error:i16 producer:i64 epoch:i16",
    ),
    "AddPartitionsToTxn": (
        (24, 3, 3),
        "transaction:str producer:i64 epoch:i16 topics:[name:str partitions:[i32]]",
        "throttle:i32 topics:[name:str partitions:[index:i32 error:i16]]",
    ),
    "AddOffsetsToTxn": ((25, 3, 3), "transaction:str producer:i64 epoch:i16 group:str", "throttle:i32 error:i16"),
    "EndTxn": ((26, 3, 3), "transaction:str producer:i64 epoch:i16 commit:bool", "throttle:i32 error:i16"),
    "TxnOffsetCommit": (
        (28, 3, 3),
        """transaction:str group:str producer:i64 epoch:i16 generation:i32=-1@3- member:str@3- instance:str?@3-
           topics:[name:str partitions:[index:i32 offset:i64 epoch:i32=-1@2- metadata:str?]]""",
        "throttle:i32 topics:[name:str partitions:[index:i32 error:i16]]",
    ),
    "DescribeAcls": (
        (29, 2, 3),
        "kind:i8=1 name:str? pattern:i8=1 principal:str? host:str? operation:i8=1 permission:i8=1",
        """throttle:i32 error:i16 text:str?
           resources:[kind:i8 name:str pattern:i8 acls:[principal:str host:str operation:i8 permission:i8]]""",
    ),
    "DescribeConfigs": (
        (32, 4, 4),
        "resources:[kind:i8=2 name:str keys:[str]?] synonyms:bool@1- documentation:bool@3-",
        """throttle:i32 resources:[error:i16 text:str? kind:i8 name:str configs:[name:str value:str? fixed:bool
           default:bool@0-0 source:i8@1- sensitive:bool synonyms:[name:str value:str? source:i8]@1- type:i8@3-
           documentation:str?@3-]]""",
    ),
    "AlterConfigs": (
        (33, 2, 2),
        "resources:[kind:i8=2 name:str configs:[name:str value:str?]] validate:bool",
        "throttle:i32 resources:[error:i16 text:str? kind:i8 name:str]",
    ),
    "DescribeLogDirs": (
        (35, 2, 4),
        "topics:[name:str partitions:[i32]]?",
        """throttle:i32 error:i16@3- directories:[error:i16 path:str
           topics:[name:str partitions:[index:i32 size:i64 lag:i64 future:bool]] total:i64@4- usable:i64@4-]""",
    ),
    "SaslAuthenticate": ((36, 2, 2), "message:bytes", "error:i16 text:str? message:bytes lifetime:i64@1-"),
    "CreatePartitions": (
        (37, 2, 3),
        "topics:[name:str count:i32 assignments:[brokers:[i32]]?] timeout:i32=5000 validate:bool",
        "throttle:i32 topics:[name:str error:i16 text:str?]",
    ),
    "DeleteGroups": ((42, 2, 2), "groups:[str]", "throttle:i32 groups:[group:str error:i16]"),
    "IncrementalAlterConfigs": (
        (44, 1, 1),
        "resources:[kind:i8=2 name:str configs:[name:str operation:i8 value:str?]] validate:bool",
        "throttle:i32 resources:[error:i16 text:str? kind:i8 name:str]",
    ),
    "OffsetDelete": (
        (47, NEVER, 0),
        "group:str topics:[name:str partitions:[index:i32]]",
        "error:i16 throttle:i32 topics:[name:str partitions:[index:i32 error:i16]]",
    ),
    "DescribeCluster": (
        (60, 0, 1),
        "operations:bool endpoints:i8=1@1-",
        """throttle:i32 error:i16 text:str? endpoints:i8@1- cluster:str controller:i32
           brokers:[id:i32 host:str port:i32 rack:str?] operations:i32""",
    ),
    "DescribeTransactions": (
        (65, 0, 0),
        "ids:[str]",
        """throttle:i32 transactions:[error:i16 id:str state:str timeout:i32 began:i64 producer:i64 epoch:i16
           topics:[name:str partitions:[i32]]]""",
    ),
    "ListTransactions": (
        (66, 0, 1),
        "states:[str] producers:[i64] older:i64=-1@1-",
        "throttle:i32 error:i16 unknown:[str] transactions:[id:str producer:i64 state:str]",
    ),
    "ConsumerGroupHeartbeat": (
        (68, 0, 1),
        """group:str member:str epoch:i32 instance:str? rack:str? rebalance:i32=-1 topics:[str]? regex:str?@1-
           assignor:str? owned:[id:uuid partitions:[i32]]?""",
        "throttle:i32 error:i16 text:str? member:str? epoch:i32 interval:i32 assignment:i8",
    ),
}
# transactions_test.py has their versions and their rights.
OF_TRANSACTIONS = {name for name in GUIDE if "Txn" in name or "Transactions" in name}

NUMBERS = {"bool": ">?", "i8": ">b", "i16": ">h", "i32": ">i", "i64": ">q", "uuid": "16s"}
EMPTY = {"str": "", "bytes": b"", "uuid": bytes(16), "array": ()}
# `of`: the type of an array's elements, which is a list of fields for a structure.
Field = namedtuple("Field", "name type of nullable default versions")
Api = namedtuple("Api", "key flexible newest request response")
WORD = re.compile(r"(\w+):(\[)(?=\w+:)|(?:(\w+):(\w+|\[\w+\])|\])(\?)?(?:=(-?\d+))?(?:@(\d+)-(\d*))?")


def described(text):
    assert not WORD.sub("", text).strip(), text
    names, levels = [], [[]]
    for opened, _, name, kind, nullable, default, first, last in WORD.findall(text):
        if opened:
            names.append(opened)
            levels.append([])
            continue
        of = None
        if not name:
            name, kind, of = names.pop(), "array", levels.pop()
        elif kind.startswith("["):
            kind, of = "array", kind[1:-1]
        default = None if nullable else EMPTY.get(kind, int(default or 0))
        levels[-1].append(
            Field(name, kind, of, bool(nullable), default, range(int(first or 0), int(last or NEVER) + 1))
        )
    (fields,) = levels
    return fields


APIS = {name: Api(*head, described(request), described(response)) for name, (head, request, response) in GUIDE.items()}


def uvarint(value):
    return bytes([value]) if value < 0x80 else bytes([value & 0x7F | 0x80]) + uvarint(value >> 7)


def varint(value):
    return uvarint(value << 1 ^ value >> 63)


class Claimed(int):
    """Stands for an array, a text or bytes: only this length is written."""


class Writer:
    def __init__(self, version, flexible, tags=b"\0"):
        self.version, self.flexible, self.tags = version, flexible, tags if flexible else b""

    def structure(self, fields, values):
        unknown = set(values) - {field.name for field in fields}
        assert not unknown, f"there are no fields {unknown}"
        present = (field for field in fields if self.version in field.versions)
        return b"".join(self.value(f.type, values.get(f.name, f.default), f.of) for f in present) + self.tags

    def value(self, kind, value, of=None):
        if isinstance(kind, list):
            return self.structure(kind, value)
        if kind in NUMBERS:
            return struct.pack(NUMBERS[kind], value)
        if value is None or isinstance(value, Claimed):
            return self.length(kind, -1 if value is None else value)
        if kind == "array":
            return self.length(kind, len(value)) + b"".join(self.value(of, each) for each in value)
        data = value.encode() if kind == "str" else value
        return self.length(kind, len(data)) + data

    def length(self, kind, count):
        return uvarint(count + 1) if self.flexible else struct.pack(">h" if kind == "str" else ">i", count)


class Reader:
    def __init__(self, data, version=0, flexible=False):
        self.data, self.at, self.version, self.flexible = data, 0, version, flexible

    def take(self, size):
        assert 0 <= size <= self.left(), f"{size} bytes at {self.at} of {self.data[:300]!r}"
        self.at += size
        return self.data[self.at - size : self.at]

    def left(self):
        return len(self.data) - self.at

    def unpack(self, form):
        return struct.unpack(form, self.take(struct.calcsize(form)))

    def uvarint(self):
        (byte,) = self.take(1)
        return byte if byte < 0x80 else byte & 0x7F | self.uvarint() << 7

    def varint(self):
        value = self.uvarint()
        return value >> 1 ^ -(value & 1)

    def sized(self):
        size = self.varint()
        return None if size == -1 else self.take(size)

    def tags(self):
        for _ in range(self.uvarint() if self.flexible else 0):
            self.uvarint()
            self.take(self.uvarint())

    def structure(self, fields):
        values = {f.name: self.value(f.type, f.of, f.nullable) for f in fields if self.version in f.versions}
        self.tags()
        return values

    def value(self, kind, of=None, nullable=False):
        if isinstance(kind, list):
            return self.structure(kind)
        if kind in NUMBERS:
            return self.unpack(NUMBERS[kind])[0]
        count = self.uvarint() - 1 if self.flexible else self.value("i16" if kind == "str" else "i32")
        assert count >= (-1 if nullable else 0), f"the length {count} before {self.at} of {self.data[:300]!r}"
        if count == -1:
            return None
        if kind == "array":
            return [self.value(of) for _ in range(count)]
        return self.take(count).decode() if kind == "str" else self.take(count)


def usual_version(name):
    """The newest in which topics have names."""
    return FETCH_BY_IDS - 1 if name == "Fetch" else APIS[name].newest


def framed(data):
    return struct.pack(">i", len(data)) + data


def request(name, version=None, /, correlation=1, tags=b"\0", **fields):
    """Returns a frame. Fields that the version lacks are left out. `tags` ends each flexible structure."""
    api = APIS[name]
    version = usual_version(name) if version is None else version
    writer = Writer(version, version >= api.flexible, tags)
    head = struct.pack(">hhih", api.key, version, correlation, 3) + b"raw" + writer.tags
    return framed(head + writer.structure(api.request, fields))


def response(frame, name, version=None, correlation=1):
    api = APIS[name]
    version = usual_version(name) if version is None else version
    reader = Reader(frame, version, version >= api.flexible)
    assert reader.value("i32") == correlation, "the response to another request"
    if name != "ApiVersions":
        reader.tags()
    values = reader.structure(api.response)
    assert not reader.left(), f"{reader.left()} bytes follow the response to {name} {version}: {values}"
    return values


def all_of(key, values):
    """Returns every value with this name, at any depth."""
    if isinstance(values, list):
        return [found for each in values for found in all_of(key, each)]
    if not isinstance(values, dict):
        return []
    return ([values[key]] if key in values else []) + all_of(key, list(values.values()))


def errors(values):
    return set(all_of("error", values)) - {0}


# --- record batches

CRC_TABLE = [functools.reduce(lambda c, _: c >> 1 ^ (0x82F63B78 if c & 1 else 0), range(8), n) for n in range(256)]
# From the attributes to the count of records.
BATCH_HEAD = ">hiqqqhii"


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc = CRC_TABLE[(crc ^ byte) & 0xFF] ^ crc >> 8
    return crc ^ 0xFFFFFFFF


def sized(data):
    return varint(-1) if data is None else varint(len(data)) + data


def records(values, keys=None):
    pairs = zip(keys or itertools.repeat(None), values)
    return b"".join(sized(b"\0\0" + varint(n) + sized(k) + sized(v) + b"\0") for n, (k, v) in enumerate(pairs))


def sealed(body, count, attributes=0, producer=-1, epoch=-1, sequence=-1):
    """Returns a batch with the right size and checksum, whatever `body` is."""
    checked = struct.pack(BATCH_HEAD, attributes, count - 1, 1000, 1000, producer, epoch, sequence, count) + body
    return struct.pack(">q", 0) + framed(struct.pack(">ibI", -1, 2, crc32c(checked)) + checked)


def batch(*values, **head):
    return sealed(records(values), len(values), **head)


def values_in(batches):
    """Returns [(offset, value)] of the records of a fetch."""
    found, reader = [], Reader(batches or b"")
    while reader.left():
        first, size, _, magic, crc = reader.unpack(">qiibI")
        one = Reader(reader.take(size - 9))
        assert (magic, crc) == (2, crc32c(one.data))
        for _ in range(one.unpack(BATCH_HEAD)[-1]):
            record = Reader(one.sized())
            _, _, delta, _, value = record.take(1), record.varint(), record.varint(), record.sized(), record.sized()
            found.append((first + delta, value))
        assert not one.left()
    return found


def one_partition(topic, **fields):
    """The `topics` of most requests."""
    return [{"name": topic, "partitions": [fields]}]


def example(name, topic, group):
    """Returns the fields of a request, for all its versions, about partition 0 of `topic` and about `group`."""
    numbers = [{"name": topic, "partitions": [0]}]
    member = {"group": group, "member": "nobody"}
    configured = {"resources": [{"name": topic, "configs": [{"name": "retention.ms", "value": "7654321"}]}]}
    return {
        "Produce": {"topics": one_partition(topic, records=batch(b"example"))},
        "Fetch": {"topics": one_partition(topic, offset=0)},
        "ListOffsets": {"topics": one_partition(topic)},
        "Metadata": {"topics": [{"name": topic}]},
        "OffsetCommit": {"group": group, "topics": one_partition(topic, offset=2, metadata="example")},
        "OffsetFetch": {"group": group, "topics": numbers, "groups": [{"group": group, "topics": numbers}]},
        "FindCoordinator": {"key": group, "keys": [group]},
        "JoinGroup": {"group": group, "type": "consumer", "protocols": [{"name": "range", "metadata": b"wishes"}]},
        "Heartbeat": member,
        "LeaveGroup": {**member, "members": [{"member": "nobody"}]},
        "SyncGroup": member,
        "DescribeGroups": {"groups": [group]},
        "ListGroups": {},
        "SaslHandshake": {"mechanism": "PLAIN"},
        "ApiVersions": {"software": "raw", "release": "1"},
        "CreateTopics": {
            "topics": [{"name": f"{topic}-new", "count": 3, "configs": [{"name": "segment.ms", "value": "5"}]}]
        },
        "DeleteTopics": {"names": [topic], "topics": [{"name": topic}]},
        "DeleteRecords": {"topics": one_partition(topic, offset=1)},
        "InitProducerId": {},
        "AddPartitionsToTxn": {"transaction": group, "topics": numbers},
        "AddOffsetsToTxn": {"transaction": group, "group": group},
        "EndTxn": {"transaction": group},
        "TxnOffsetCommit": {"transaction": group, "group": group, "topics": one_partition(topic, offset=2)},
        "DescribeTransactions": {"ids": [group]},
        "ListTransactions": {},
        "DescribeAcls": {},
        "DescribeConfigs": {"resources": [{"name": topic}]},
        "AlterConfigs": configured,
        "DescribeLogDirs": {"topics": numbers},
        "SaslAuthenticate": {"message": b"\0user\0wrong"},
        "CreatePartitions": {"topics": [{"name": topic, "count": 4}]},
        "DeleteGroups": {"groups": [group]},
        "IncrementalAlterConfigs": configured,
        "OffsetDelete": {"group": group, "topics": one_partition(topic)},
        "DescribeCluster": {},
        "ConsumerGroupHeartbeat": {"group": group},
    }[name]


class Closed(Exception):
    """The broker has closed the connection."""


class Client:
    """One connection. With `token`, it authenticates by SASL PLAIN. `window` limits what the kernel takes unread."""

    def __init__(self, port, token=None, host=LOOPBACK, window=None):
        self.socket = socket.socket()
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if window:
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, window)
        # Below the broker's timeout for a body, so that a refusal is told from that.
        self.socket.settimeout(20 * TIME_FACTOR)
        try:
            self.socket.connect((host, port))
        except OSError:
            self.close()
            raise
        if token:
            signed_in = self.sign_in(token)
            assert not errors(signed_in), signed_in

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.socket.close()

    def send(self, data):
        """That the broker has closed shows in the next read."""
        with contextlib.suppress(ConnectionError):
            self.socket.sendall(data)

    def read(self, size):
        data = bytearray()
        with contextlib.suppress(ConnectionError):
            while len(data) < size and (piece := self.socket.recv(min(size - len(data), 1 << 20))):
                data += piece
        if len(data) < size:
            raise Closed()
        return bytes(data)

    def frame(self):
        return self.read(struct.unpack(">i", self.read(4))[0])

    def is_closed(self):
        """Waits for the end of the connection. False if a byte comes instead."""
        try:
            return not self.read(1)
        except Closed:
            return True

    def ask(self, name, version=None, **fields):
        if name == "Fetch" and (version or 0) >= FETCH_BY_IDS:
            fields["topics"] = [
                each if "id" in each else {"id": self.id_of(each["name"]), **each} for each in fields["topics"]
            ]
        self.send(request(name, version, **fields))
        return response(self.frame(), name, version)

    def id_of(self, topic):
        """Zeros for a topic that this client cannot see."""
        return self.ask("Metadata", topics=[{"name": topic}])["topics"][0]["id"]

    def offered(self):
        """Returns {name: versions} of what the broker serves; a key that is not described here is an error."""
        names = {api.key: name for name, api in APIS.items()}
        return {names[api["key"]]: range(api["oldest"], api["newest"] + 1) for api in self.ask("ApiVersions")["apis"]}

    def sign_in(self, token):
        assert not errors(self.ask("SaslHandshake", mechanism="PLAIN"))
        return self.ask("SaslAuthenticate", message=b"\0user\0" + token.encode())

    def partition(self, name, topic, version=None, **fields):
        return self.ask(name, version, topics=one_partition(topic, **fields))["topics"][0]["partitions"][0]

    def produce(self, topic, data, index=0):
        """Returns (error, offset)."""
        result = self.partition("Produce", topic, index=index, records=data)
        return result["error"], result["offset"]

    def values(self, topic, index=0):
        result = self.partition("Fetch", topic, index=index, offset=0)
        assert not errors(result), result
        return [value for _, value in values_in(result["records"])]

    def commit(self, group, topic, offset, index=0, **member):
        topics = one_partition(topic, index=index, offset=offset)
        return all_of("error", self.ask("OffsetCommit", group=group, topics=topics, **member))[0]

    def committed(self, group, topic, index=0):
        result = self.ask("OffsetFetch", 7, group=group, topics=[{"name": topic, "partitions": [index]}])
        assert not errors(result), result
        return all_of("offset", result)[0]

    def create(self, topic, count=1):
        result = self.ask("CreateTopics", topics=[{"name": topic, "count": count}])
        assert not errors(result), result

    def prepare(self, topic, group):
        """Makes what example() is about: two records, of which the group has committed one."""
        self.create(topic)
        assert self.produce(topic, batch(b"first", b"second")) == (0, 0)
        assert self.commit(group, topic, 1) == 0

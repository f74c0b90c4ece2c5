"""Generated calls, which find the mistakes that a stage's fixed calls miss.

A revision in a step is relative to the store's revision, so that the step stays valid when a case is shrunk.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from random import Random

from kubesim.labs import Run, Step, Workload

from .checked import CheckedStore
from .memory import traced_value
from .model import CompactedError, ConflictError

# They are prefixes of each other, sort differently by length or case, and have characters that patterns or a log
# format treat specially.
KEYS = (
    "/pods/web", "/pods/web-2", "/pods/web-10", "/pods/web/log", "/pods/db", "/pods/Web", "/pods/", "/pods0",
    "/pods/~é", "/pods/\U00020000", "/pods/a.b", "/pods/a-b", "/pods/[a] b,c:d=e|f", "/nodes/node-1",
    "/nodes/pods/x", "leader",
)  # fmt: skip
PREFIXES = ("", "/pods/", "/pods/", "/pods", "/pods/web", "/pods/a.", "/pods/[", "/nodes/", "/secrets/")
VALUES = ("", "", "a", "a", "None", "null", "0", " a b ", "a,b:c=d|e;f", "a\tb\nc\n", '{"é": "\\"}')
KEY_COUNT = 5
CALL_COUNT = 80
CASE_COUNT = 5
SHRINK_RUNS = 70


class Call(Step):
    """A step of this lab."""

    def apply(self, store: CheckedStore) -> None:
        """Makes the call, and compares it with the model."""
        raise NotImplementedError


@dataclass(frozen=True)
class Past:
    """The revision that the store had some writes ago."""

    writes: int

    def __str__(self) -> str:
        return f"the current revision - {self.writes}".removesuffix(" - 0")

    def resolve(self, store: CheckedStore, _key: str = "") -> int:
        """The number, which is at least that of the empty store."""
        return max(1, store.model.revision - self.writes)

    def simpler(self) -> list[Past]:
        """More recent revisions, which need fewer writes."""
        return [Past(writes) for writes in sorted({0, self.writes // 2, self.writes - 1}) if 0 <= writes < self.writes]


@dataclass(frozen=True)
class OfKey:
    """The revision of the key's entry."""

    def __str__(self) -> str:
        return "the key's revision"

    def resolve(self, store: CheckedStore, key: str) -> int:
        """The number, which is 0 if the key does not exist."""
        return store.model.revision_of(key)


def call_text(method: str, *texts: str | None, revision: object = None) -> str:
    """A call as Python, with its revision in words."""
    arguments = [repr(each) for each in texts if each is not None]
    if revision is not None:
        arguments.append(str(revision))
    return f"{method}({', '.join(arguments)})"


@dataclass(frozen=True)
class Write(Call):
    """`put`, or `delete` if the value is None."""

    key: str
    value: str | None
    expected: Past | OfKey | int | None = None

    def __str__(self) -> str:
        return call_text("delete" if self.value is None else "put", self.key, self.value, revision=self.expected)

    def simpler(self) -> Iterator[Step]:
        """Without the condition, or with a plain value."""
        if self.expected is not None:
            yield replace(self, expected=None)
        if self.value in VALUES and self.value != "a":
            yield replace(self, value="a")

    def apply(self, store: CheckedStore) -> None:
        """Writes."""
        expected = self.expected.resolve(store, self.key) if isinstance(self.expected, Past | OfKey) else self.expected
        store.write(self.key, self.value, expected)


@dataclass(frozen=True)
class Get(Call):
    """`get`."""

    key: str

    def __str__(self) -> str:
        return call_text("get", self.key)

    def apply(self, store: CheckedStore) -> None:
        """Reads the key."""
        store.get(self.key)


@dataclass(frozen=True)
class CurrentRevision(Call):
    """`current_revision`."""

    def __str__(self) -> str:
        return call_text("current_revision")

    def apply(self, store: CheckedStore) -> None:
        """Reads the revision."""
        store.current_revision()


@dataclass(frozen=True)
class PrefixCall(Call):
    """A call with a prefix and an optional revision."""

    prefix: str
    revision: Past | None = None

    def simpler(self) -> Iterator[Step]:
        """Without the revision, or with a more recent one."""
        for revision in () if self.revision is None else (None, *self.revision.simpler()):
            yield replace(self, revision=revision)


class List(PrefixCall):
    """`list`."""

    def __str__(self) -> str:
        return call_text("list", self.prefix, revision=self.revision)

    def apply(self, store: CheckedStore) -> None:
        """Lists the current or an earlier state."""
        store.entries(self.prefix, None if self.revision is None else self.revision.resolve(store))


class Watch(PrefixCall):
    """`watch`."""

    def __str__(self) -> str:
        after = "" if self.revision is None else f", {self.revision}"
        return f"watch({self.prefix!r}, send{after})"

    def apply(self, store: CheckedStore) -> None:
        """Cancels an older watch on the prefix first: only the last stage has two."""
        Cancel(self.prefix).apply(store)
        store.watch(self.prefix, None if self.revision is None else self.revision.resolve(store))


@dataclass(frozen=True)
class Cancel(Call):
    """The function that `watch` has returned."""

    prefix: str

    def __str__(self) -> str:
        return f"cancel the watch on {self.prefix!r}"

    def apply(self, store: CheckedStore) -> None:
        """Does nothing if there is no such watch."""
        for watch in [each for each in store.watches if each.prefix == self.prefix]:
            store.cancel(watch)


@dataclass(frozen=True)
class Compact(Call):
    """`compact`."""

    revision: Past

    def __str__(self) -> str:
        return call_text("compact", revision=self.revision)

    def simpler(self) -> Iterator[Step]:
        """With a more recent revision."""
        return map(Compact, self.revision.simpler())

    def apply(self, store: CheckedStore) -> None:
        """Compacts to a revision that may be compacted already."""
        store.compact(self.revision.resolve(store))


@dataclass(frozen=True)
class Restart(Call):
    """A new store on the same disk."""

    def __str__(self) -> str:
        return "restart your store"

    def apply(self, store: CheckedStore) -> None:
        """Also checks its revision and its entries."""
        store.restart()


class RandomCalls:
    """Each public method draws one call. A case has few keys and prefixes, so that its calls affect each other."""

    def __init__(self, random: Random) -> None:
        self._random = random
        self._keys = random.sample(KEYS, KEY_COUNT)
        self._prefixes = [*random.sample(PREFIXES, 3), random.choice(self._keys)]
        self._value_count = 0

    def write(self) -> Write:
        """A put or a delete."""
        self._value_count += 1
        value = self._random.choice([None, self._random.choice(VALUES), traced_value(self._value_count)])
        return Write(self._random.choice(self._keys), value)

    def read(self) -> Call:
        """A get, or the current revision."""
        return self._random.choice([CurrentRevision(), *map(Get, self._keys)])

    def compare_and_swap(self) -> Call:
        """A write with the right revision or another one."""
        choices: list[Past | OfKey | int] = [OfKey(), OfKey(), 0, self._past()]
        return replace(self.write(), expected=self._random.choice(choices))

    def list_entries(self) -> Call:
        """A list of the current or an earlier state."""
        return List(self._random.choice(self._prefixes), self._random.choice([None, self._past(), self._past()]))

    def watch(self) -> Call:
        """Starts or cancels a watch."""
        prefix = self._random.choice(self._prefixes)
        return self._random.choice([Watch(prefix), Cancel(prefix)])

    def resume(self) -> Call:
        """A watch from an earlier revision."""
        return Watch(self._random.choice(self._prefixes), self._past())

    def compact(self) -> Call:
        """A compaction."""
        return Compact(self._past())

    def restart(self) -> Call:
        """A restart."""
        return Restart()

    def _past(self) -> Past:
        return Past(self._random.randrange(self._random.choice([3, 8, 20])))


Draw = Callable[[RandomCalls], Call]


def workload(*draws: Draw) -> Workload:
    """Mixes these kinds of calls with reads and writes. The last kind, which the stage introduces, is more frequent."""

    def generate(random: Random) -> list[Call]:
        calls = RandomCalls(random)
        kinds: list[Draw] = [RandomCalls.write] * 3
        kinds += [RandomCalls.read, *draws, *draws[-1:]]
        return [random.choice(kinds)(calls) for _ in range(CALL_COUNT)]

    script = partial(run_case, is_durable=RandomCalls.restart in draws)
    return Workload(generate, script, cases=CASE_COUNT, shrink_runs=SHRINK_RUNS)


async def run_case(run: Run, calls: Sequence[Call], *, is_durable: bool) -> None:
    """Makes the calls on an empty store."""
    store = CheckedStore(run, is_durable=is_durable)
    for call in calls:
        with suppress(ConflictError, CompactedError):
            call.apply(store)

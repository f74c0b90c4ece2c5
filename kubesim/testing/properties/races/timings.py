"""What can be late in a test, and the timings with which it is tried."""

from collections.abc import Collection, Mapping
from contextvars import ContextVar
from typing import TYPE_CHECKING

from kubesim.sim import Chance
from kubesim.sim.fault_targets import NETWORK_AGENTS
from kubesim.sim.latencies import WRITES, Subject
from kubesim.sim.trace import HEARTBEAT_REQUESTS

if TYPE_CHECKING:
    from kubesim.cluster import SimCluster

Timing = Mapping[Subject, float]  # In seconds. Everything else is on time.

WATCH_SECONDS = (0.01, 0.1, 1)
WRITE_SECONDS = (0.01, 0.05)  # 0.05 s is the rate limit of 20 requests per second.
MIXTURE_ODDS = 9  # Each of these values has a chance of one in nine, so most messages are on time.
SINGLES_MAX = 20
MIXTURES_MAX = 20
NODES_MAX = 10
# During the first search: the subjects of the examples that have passed.
SUBJECTS: ContextVar[set[Subject] | None] = ContextVar("kubesim_subjects", default=None)


def subjects_of(cluster: SimCluster) -> set[Subject]:
    """The watches that have had something to deliver since the boot, and the writes of their components."""
    requests = {each.request for each in cluster.sim.trace.origins.values() if each.time_ns >= cluster.booted_ns}
    changes = (request for request in requests if not request.endswith(HEARTBEAT_REQUESTS))
    kinds = {request.partition(" ")[2].partition("/")[0] for request in changes} - {"events"}
    nodes = [node.name for node in cluster.nodes]
    processes = set(cluster.faults.targets()).difference(f"kubelet/{node}" for node in nodes[NODES_MAX:])
    subjects: set[Subject] = set()
    for name, kind in cluster.sim.network.latencies.watches:
        if kind in kinds and name in NETWORK_AGENTS:
            subjects.update((f"{name}/{node}", kind) for node in nodes[:NODES_MAX])
        elif kind in kinds and name in processes and name.partition("/")[0] not in NETWORK_AGENTS:
            subjects.update([(name, kind), (name, WRITES)])
    return subjects


def levels_of(subject: Subject) -> tuple[float, ...]:
    """The latencies that a subject can have, from the shortest."""
    return WRITE_SECONDS if subject[1] == WRITES else WATCH_SECONDS


def timings_to_try(subjects: Collection[Subject], count_max: int, seed: int) -> list[Timing]:
    """Each watch alone with the longest latency, and then random mixtures. Their number does not depend on `seed`."""
    singles = single_timings(subjects, min(SINGLES_MAX, (count_max + 1) // 2))
    mixtures = range(min(MIXTURES_MAX, count_max - len(singles)))
    return [*singles, *(_mixture(sorted(subjects), seed, number) for number in mixtures)]


def single_timings(subjects: Collection[Subject], count_max: int = SINGLES_MAX) -> list[Timing]:
    """The longest latency for each watch, on all nodes at once. With too many watches, a timing has several."""
    watches: dict[tuple[str, str], list[Subject]] = {}
    for name, kind in sorted(subjects):
        if kind != WRITES:
            watches.setdefault((name.partition("/")[0], kind), []).append((name, kind))
    groups = list(watches.values())
    count = min(count_max, len(groups))
    return [{each: WATCH_SECONDS[-1] for group in groups[first::count] for each in group} for first in range(count)]


def _mixture(subjects: list[Subject], seed: int, number: int) -> Timing:
    stream = Chance(seed).stream(f"timing/{number}")
    levels = {subject: stream.randrange(MIXTURE_ODDS) for subject in subjects}
    return {each: levels_of(each)[level] for each, level in levels.items() if level < len(levels_of(each))}

"""Reads the earlier moment that a rewound dashboard asks about: {"seconds", "revision"}."""

from collections.abc import Mapping
from typing import Any

from kubesim.api.errors import BadRequestError
from kubesim.cluster import SimCluster
from kubesim.why import ClusterHistory

ROUNDING_NS = 500  # A page has some times in microseconds.


def history_at(cluster: SimCluster, body: Mapping[str, Any]) -> ClusterHistory:
    """The history up to a time. With a revision, it lacks the later writes of that instant."""
    seconds = body["seconds"]
    revision = body.get("revision")
    if not (isinstance(seconds, int | float) and seconds >= 0 and isinstance(revision, int | None)):
        raise BadRequestError('"seconds" must be a number that is not negative, and "revision" an integer')
    until_ns = round(min(seconds * 1_000_000_000 + ROUNDING_NS, cluster.sim.clock.now_ns()))
    return ClusterHistory(cluster, until_ns, revision)

"""The real side of a random comparison. It uses a replay's session, so the same safety rules and clean-up apply."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from kubesim.api.errors import TransportError
from kubesim.api.meta import field
from kubesim.api.quantity import value
from kubesim.api.stored import Object
from kubesim.interop.random_comparison.case import HOSTNAME, IMAGE, Nodes
from kubesim.interop.random_comparison.prediction import Prediction, StepResult
from kubesim.interop.random_comparison.running import UnsettledError, run_predicted
from kubesim.interop.realcluster.errors import RealClusterError
from kubesim.interop.realcluster.fitting import CpuFit, RealNode, node_spec
from kubesim.interop.realcluster.session import Session
from kubesim.lessons.scenario import Loaded


class RealNodes(NamedTuple):
    """The nodes of the real cluster, as a scenario file describes them and as the strategies may use them."""

    specs: list[Object]
    choices: Nodes


async def inspect_nodes(session: Session) -> RealNodes:
    """Cleans up after earlier runs and reads the nodes. Raises RealClusterError if one is NotReady or cordoned."""
    await session.clean_leftovers()
    nodes = await session.read_nodes()
    if unavailable := [node.name for node in nodes if not node.is_available]:
        raise RealClusterError(f"node {unavailable[0]} is NotReady or cordoned; start or uncordon it, and try again")
    usable = tuple(node.name for node in nodes if node.is_schedulable and _hostname(node) == node.name)
    if not usable:
        raise RealClusterError(f"the cluster has no node without taints whose label {HOSTNAME} is its name")
    choices = Nodes(usable)
    if session.options.allow_disruption:
        choices = Nodes(usable, usable, tuple(node.name for node in nodes if _is_empty(node)))
    return RealNodes([node_spec(node, node.name, CpuFit(), [IMAGE]) for node in nodes], choices)


def _hostname(node: RealNode) -> str | None:
    labels: dict[str, str] = field(node.object, "metadata.labels") or {}
    return labels.get(HOSTNAME)


def _is_empty(node: RealNode) -> bool:
    return node.free_pods == value(field(node.object, "status.allocatable.pods") or 0)


async def run_case(
    session: Session, loaded: Loaded, predictions: Sequence[Prediction], *, careful: bool
) -> list[StepResult]:
    """Runs the predicted steps in a new namespace; see `run_predicted`."""
    plan = await session.plan(loaded)
    await session.check(plan)
    try:
        return await session.run(
            loaded, plan, lambda stage, _: run_predicted(stage, loaded, predictions, careful=careful)
        )
    except (TransportError, UnsettledError) as error:
        raise RealClusterError(f"the real cluster: {error}") from None

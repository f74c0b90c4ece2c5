"""Collects what the simulated runs of an example need from a real cluster, and plans a real run as a replay."""

from pathlib import Path

import msgspec

from kubesim.api import yaml_writer
from kubesim.api.meta import field
from kubesim.api.quantity import milli
from kubesim.api.resources import NODES, Resource
from kubesim.api.stored import Object
from kubesim.compare.real_cluster.drivers import Operation
from kubesim.compare.real_cluster.drivers.driver import CONTROL_PLANE
from kubesim.compare.real_cluster.errors import RealClusterError
from kubesim.compare.real_cluster.new_cluster import NewCluster
from kubesim.compare.real_cluster.plan import LARGE_MILLI_CPU, NOT_MARKED, Plan, why_not_replayable
from kubesim.compare.real_cluster.safety import check_permissions
from kubesim.compare.real_cluster.session import Session
from kubesim.flags.extra_config import DEFAULTS
from kubesim.kubectl.manifests import parse_manifests
from kubesim.kubelet import NodeConfig
from kubesim.phrases import pluralize
from kubesim.scenario import Loaded
from kubesim.scenario.spec.schema import Fault, Scenario
from kubesim.sim.latencies import Subject
from kubesim.testing.properties.counterexamples.scenario import (
    InexpressibleError,
    NoScenarioError,
    cluster_section,
    uses_host_path_storage,
)
from kubesim.testing.repeating.rehearsal import Rehearsal

SECONDS_MAX = 3600
CRON_PERIOD = "60s"


class Needs:
    """The union of what some rehearsals have used. `name` becomes part of the real namespace."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.seconds = 0.0
        self.nodes: tuple[NodeConfig, ...] = ()
        self.folder = Path()
        self.flags = DEFAULTS
        self.kinds: dict[Resource, None] = {}
        self.custom_kinds: dict[Resource, None] = {}
        self.faults: dict[Operation, Fault] = {}
        self.insufficient: set[str] = set()
        self.has_cron_jobs = False
        self.pulled_images: set[str] = set()
        self.subjects: set[Subject] = set()
        self._images: dict[str, None] = {}
        self._cluster: Object = {}
        self._milli_cpu_per_node = 0  # Only if the Pods fill the nodes.
        self._writes_cluster_wide = False
        self._uses_storage = False

    def add(self, rehearsal: Rehearsal) -> None:
        """Adds a finished run, or raises RealClusterError. The first run must have the test's own nodes."""
        activity = rehearsal.activity
        if not rehearsal.setting.loads:
            self._add_cluster(rehearsal)
        elif activity.insufficient:
            raise RealClusterError(f"the real nodes have too little free {min(activity.insufficient)} for its Pods")
        self.seconds = max(self.seconds, activity.seconds)
        self.kinds |= rehearsal.kinds
        self.custom_kinds |= dict.fromkeys(kind for kind in rehearsal.simulated.observer.resources if kind.custom)
        self.faults |= rehearsal.faults
        self.insufficient |= activity.insufficient
        self.has_cron_jobs |= activity.has_cron_jobs
        self.pulled_images |= activity.images.keys() - activity.missing_images
        self.subjects |= rehearsal.subjects
        self._images |= activity.images
        self._uses_storage |= uses_host_path_storage(rehearsal.simulated)
        self._writes_cluster_wide |= rehearsal.writes_cluster_wide
        if reason := self._why_impossible():
            raise RealClusterError(reason)

    @property
    def fills_nodes(self) -> bool:
        """Whether the real nodes must be fitted to the simulated ones, instead of the other way round."""
        return bool(self._milli_cpu_per_node)

    def as_scenario(self) -> Loaded:
        """A scenario with the test's cluster and faults. Its commands are checked when they run."""
        faults = [fault.model_dump(mode="json", by_alias=True, exclude_defaults=True) for fault in self.faults.values()]
        replay: Object = {"minNodes": max(len(self.nodes), 1)}
        if self._milli_cpu_per_node:
            replay["freeCpu"] = f"{self._milli_cpu_per_node * len(self.nodes)}m"
        if self._uses_storage:
            replay["hostPathStorage"] = True
        if self.has_cron_jobs:
            replay["clockPeriod"] = CRON_PERIOD
        steps = [{"at": "0s", "fault": fault} for fault in faults] or [{"say": "The test injects no fault."}]
        spec = {"title": self.name, "cluster": self._cluster, "replay": replay, "until": "1h", "steps": steps}
        data = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": self.name}, "spec": spec}
        return Loaded(Scenario.model_validate(data), Path(), parse_manifests(yaml_writer.dump(data))[0])

    async def plan(self, session: Session) -> Plan:
        """Raises RealClusterError if the session's cluster cannot run the test, or may not."""
        plan = await session.plan(self.as_scenario())
        wanted = len(self.nodes)
        present = len(await session.read_nodes())
        if present > wanted:  # Even a cordoned node is a topology domain.
            advice = NewCluster(session.access.context, wanted).advice
            plan.lacks.append(f"needs exactly {pluralize(wanted, 'node')}, and the cluster has {present}; {advice}")
        if plan.cpu.percent < 100:  # A replay would scale the requests, but the test can read them.
            plan.lacks.append(f"fills the simulated nodes, so it needs {self._milli_cpu_per_node}m of free CPU on each")
        impossible = [why for step in plan.steps for why in step.impossible]
        if impossible and not plan.too_few_nodes:
            raise RealClusterError(impossible[0])
        await session.check(plan)
        if self._writes_cluster_wide:
            await check_permissions(session.client, session.access, cluster_wide=True)
        return msgspec.structs.replace(plan, images=list(self._images), pulled_by_kubesim=self.pulled_images)

    def _add_cluster(self, rehearsal: Rehearsal) -> None:
        cluster = rehearsal.simulated
        self.nodes = cluster.nodes
        self.folder = cluster.kubectl.folder
        self.flags = cluster.extra_config
        if "cpu" in rehearsal.activity.insufficient or rehearsal.activity.largest_milli_cpu >= LARGE_MILLI_CPU:
            sizes = (milli(field(node.object, "status.allocatable.cpu")) for node in cluster.all(NODES))
            self._milli_cpu_per_node = max(sizes, default=0)
        try:
            self._cluster = cluster_section(cluster)
        except InexpressibleError as reason:
            raise RealClusterError(f"a real cluster does not have {reason.feature}") from None
        except NoScenarioError as reason:
            raise RealClusterError(str(reason)) from None

    def _why_impossible(self) -> str:
        if self.seconds > SECONDS_MAX:
            return f"a real run would take {self.seconds / 3600:.1f} hours, and the limit is one"
        known = {CONTROL_PLANE, *(node.name for node in self.nodes)}
        if unknown := [operation for operation in self.faults if operation.node not in known]:
            return f"the fault {unknown[0].text} has no node as its target"
        if others := sorted(self.insufficient - {"cpu"}):
            return f"its Pods need more {others[0]} than the simulated nodes have, and real nodes have other sizes"
        reason = why_not_replayable(self.as_scenario())
        return "" if reason == NOT_MARKED else reason

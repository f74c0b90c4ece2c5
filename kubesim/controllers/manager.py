"""The controller manager: runs all controllers in one process, under leader election.

A cluster can have several replicas of kube-controller-manager. The one that holds the Lease
kube-system/kube-controller-manager runs the controllers, and the others stand by until the Lease expires. The
controllers share one set of informers, but each has its own ServiceAccount and RBAC permissions.

Left out: the flags that select controllers, and most of those that tune them.
Upstream: cmd/kube-controller-manager/app.
"""

from collections.abc import Callable, Sequence

from kubesim.api.tokens import Trust, virtual_trust
from kubesim.client.client import Client
from kubesim.client.events import EventRecorder
from kubesim.client.informer import Informers
from kubesim.client.leader_election import LeaderElector
from kubesim.client.workqueue import WorkQueue
from kubesim.controllers.admission_policy_status import ValidatingAdmissionPolicyStatusController
from kubesim.controllers.certificates import (
    CertificateSigningController,
    PodCertificateRequestCleaner,
    RootCACertificatePublisher,
)
from kubesim.controllers.cluster_role_aggregation import ClusterRoleAggregationController
from kubesim.controllers.controller import CheckPolicy, Controller, ControllerContext
from kubesim.controllers.cron_job import CronJobController
from kubesim.controllers.daemon_set import DaemonSetController
from kubesim.controllers.deployment import DeploymentController
from kubesim.controllers.disruption import DisruptionController
from kubesim.controllers.endpoints import EndpointsController, EndpointSliceController, EndpointSliceMirroringController
from kubesim.controllers.garbage_collector import GarbageCollector
from kubesim.controllers.horizontal_pod_autoscaler import HorizontalPodAutoscalerController
from kubesim.controllers.job import JobController
from kubesim.controllers.namespace import NamespaceController
from kubesim.controllers.node_ipam import NodeIpamController
from kubesim.controllers.node_lifecycle import NodeLifecycleController
from kubesim.controllers.node_ttl import TTLController
from kubesim.controllers.pod_gc import PodGarbageCollector
from kubesim.controllers.replica_set import ReplicaSetController
from kubesim.controllers.replication_controller import ReplicationControllerController
from kubesim.controllers.resource_quota import ResourceQuotaController
from kubesim.controllers.service_account import ServiceAccountController, TokensController
from kubesim.controllers.service_cidr import ServiceCidrController
from kubesim.controllers.stateful_set import StatefulSetController
from kubesim.controllers.taint_eviction import TaintEvictionController
from kubesim.controllers.ttl_after_finished import TTLAfterFinishedController
from kubesim.controllers.volume import (
    AttachDetachController,
    AttributesClassProtectionController,
    ClaimProtectionController,
    EphemeralVolumeController,
    ExpandController,
    PersistentVolumeBinder,
    VolumeProtectionController,
)
from kubesim.flags.configuration import ControllerManagerConfiguration
from kubesim.sim import Simulation, Tasks

ALL_CONTROLLERS: tuple[type[Controller], ...] = (
    EndpointsController,
    EndpointSliceController,
    EndpointSliceMirroringController,
    ReplicationControllerController,
    PodGarbageCollector,
    ResourceQuotaController,
    NamespaceController,
    ServiceAccountController,
    RootCACertificatePublisher,
    GarbageCollector,
    JobController,
    DaemonSetController,
    DeploymentController,
    ReplicaSetController,
    DisruptionController,
    StatefulSetController,
    NodeLifecycleController,
    PersistentVolumeBinder,
    TaintEvictionController,
    ClaimProtectionController,
    VolumeProtectionController,
    AttributesClassProtectionController,
    TokensController,
    CertificateSigningController,
    ClusterRoleAggregationController,
    HorizontalPodAutoscalerController,
    CronJobController,
    TTLAfterFinishedController,
    ValidatingAdmissionPolicyStatusController,
    AttachDetachController,
    ExpandController,
    EphemeralVolumeController,
    TTLController,
    ServiceCidrController,
    PodCertificateRequestCleaner,
)
# With --allocate-node-cidrs.
ALLOCATING_CONTROLLERS: tuple[type[Controller], ...] = (*ALL_CONTROLLERS, NodeIpamController)

NAME = "kube-controller-manager"
OWN_IDENTITY = ""  # For `client_for`: the manager itself, not one of its controllers.


class ControllerManager:
    """One replica of kube-controller-manager.

    `client_for(name)` returns a client that authenticates as the ServiceAccount `name` in kube-system. For
    `OWN_IDENTITY`, it returns the manager's own client, which is used for the informers and for leader election.
    """

    def __init__(
        self,
        sim: Simulation,
        client_for: Callable[[str], Client],
        *,
        controllers: Sequence[type[Controller]] = ALL_CONTROLLERS,
        leader_elect: bool = True,
        releases_lease: bool = False,
        host: str = "control-plane",
        trust: Trust | None = None,
        check_policy: CheckPolicy | None = None,
        config: ControllerManagerConfiguration | None = None,
    ) -> None:
        self.sim = sim
        self.controllers: tuple[Controller, ...] = ()  # Empty until this replica becomes the leader.
        self._client = client_for(OWN_IDENTITY)
        self.informers = Informers(sim, self._client)  # Replaced each time this replica becomes the leader.
        self._client_for = client_for
        self._controller_classes = tuple(controllers)
        self._config = config or ControllerManagerConfiguration()
        self._leader_elect = leader_elect and self._config.leader_election.leader_elect
        self._releases_lease = releases_lease
        self._check_policy = check_policy
        self._trust = trust or virtual_trust(sim.chance.seed)
        self._identity = f"{host}_{sim.chance.uid()}"

    async def run(self) -> None:
        """Takes part in leader election until cancelled, and runs the controllers while this replica is the leader."""
        if not self._leader_elect:
            await self._run_controllers()
            return
        recorder = EventRecorder(self.sim, self._client, NAME)
        election = self._config.leader_election
        elector = LeaderElector(
            self.sim,
            self._client,
            name=NAME,
            identity=self._identity,
            lease_seconds=election.lease_duration,
            renew_deadline_seconds=election.renew_deadline,
            retry_seconds=election.retry_period,
            recorder=recorder,
            releases=self._releases_lease,
        )
        async with Tasks(NAME) as tasks:
            tasks.spawn(recorder.run(), "events")
            await elector.run(self._run_controllers)

    async def _run_controllers(self) -> None:
        informers = self.informers = Informers(self.sim, self._client)
        queues: list[WorkQueue[str]] = []
        contexts = [self._create_context(each, informers, queues) for each in self._controller_classes]
        self.controllers = tuple(
            controller_class(context)
            for controller_class, context in zip(self._controller_classes, contexts, strict=True)
        )
        async with Tasks(f"{NAME}/leading") as tasks:
            tasks.spawn(informers.run(), "informers")
            for controller, context in zip(self.controllers, contexts, strict=True):
                tasks.spawn(context.recorder.run(), f"{controller.name}/events")
                tasks.spawn(controller.run(), controller.name)
            await self.sim.loop.create_future()  # Until cancelled.

    def _create_context(
        self, controller_class: type[Controller], informers: Informers, queues: list[WorkQueue[str]]
    ) -> ControllerContext:
        client = self._client_for(controller_class.service_account or controller_class.name)
        recorder = EventRecorder(self.sim, client, controller_class.event_source or controller_class.name)
        return ControllerContext(
            self.sim, client, informers, recorder, self._trust, self._check_policy, queues, self._config
        )

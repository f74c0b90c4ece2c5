"""Takes the checkpoint of a cluster, and boots a new cluster from it."""

import asyncio
from contextlib import suppress

from kubesim.addons import Addons
from kubesim.api.errors import ApiError
from kubesim.api.extension import METRICS_SERVER
from kubesim.cluster import NotReachedError, SimCluster
from kubesim.defaults import STORAGE_ADDONS
from kubesim.flags.delays import extra_delays
from kubesim.flags.extra_config import DEFAULTS
from kubesim.serve.checkpoint.faults import active_faults, inject_again, may_prevent_boot, stops_its_target, targets_of
from kubesim.serve.checkpoint.files import load_folder, save_folder
from kubesim.serve.checkpoint.local_volumes import create_local_directories
from kubesim.serve.checkpoint.lost_containers import restore_lost_containers
from kubesim.serve.checkpoint.nodes import SavedNode, load_node, save_node
from kubesim.serve.checkpoint.state import Checkpoint, SavedExercise
from kubesim.serve.control.components import ELECTED, lease_seconds
from kubesim.serve.daemon.description import TAKE_OVER_SECONDS, Description

TAKE_OVER_SECONDS_MAX = 240  # With a longer Lease, the cluster is served while its components still wait.
DOUBTED_PODS_MAX = 1000  # A CronJob can add one every minute.


def take_checkpoint(
    cluster: SimCluster, described: Description, nodes: dict[str, SavedNode] | None = None, *, suspends: bool
) -> Checkpoint:
    """Returns the current state, without changing the run. Pass `nodes` if they have already been saved.

    If it `suspends`, containers and faults continue after the restart. Otherwise the restart is like a reboot.
    """
    if nodes is None:
        nodes = {node.name: save_node(cluster.runtimes[node.name], suspends=suspends) for node in cluster.nodes}
    pods = described.control_plane
    doubts = cluster.sim.trace.doubts
    return Checkpoint(
        epoch_ns=_epoch_ns(cluster),
        nodes=nodes,
        disks={name: save_folder(files) for name, files in cluster.network_disks.items()},
        local_images=tuple(sorted(cluster.registries.local_images)),
        used_images=tuple(sorted(cluster.registries.used_images)),
        addons=tuple(cluster.enabled_addons),
        metric_resolution=cluster.extra_config.metrics_server.resolution,
        faults=tuple(active_faults(cluster)) if suspends else (),
        removed_manifests=pods.removed() if pods and suspends else (),
        etcd_directory=pods.restored_directory if pods else "",
        exercise=described.exercise.save() if described.exercise else SavedExercise(),
        doubts={uid: tuple(doubts.of_pod(uid)) for uid in doubts.pods()[-DOUBTED_PODS_MAX:]},
    )


class Restart:
    """Restores a checkpoint in a new cluster, whose etcd already has the stored objects.

    A fault applies from the first moment, because a healthy cluster could repair its effects. Only faults of the API
    servers and of etcd wait for `finish`.
    """

    def __init__(self, cluster: SimCluster, described: Description, saved: Checkpoint) -> None:
        self._cluster = cluster
        self._described = described
        self._saved = saved
        self.notes: list[str] = []  # Messages for the user.
        self._late_faults = [fault for fault in saved.faults if may_prevent_boot(cluster, fault)]

    async def boot(self) -> None:
        """Starts the cluster, and returns when it has new leaders. Its nodes need not become Ready."""
        cluster = self._cluster
        self._load_disks()
        for uid, doubts in self._saved.doubts.items():
            for doubt in doubts:
                cluster.sim.trace.doubts.add(doubt, uid)
        addons = Addons(cluster)
        await addons.restore(self._enabled_addons(), as_they_are=True)
        early = [fault for fault in self._saved.faults if fault not in self._late_faults]
        stops = [fault for fault in early if stops_its_target(fault)]
        for fault in early:
            if fault not in stops:
                await inject_again(cluster, fault)
        with suppress(NotReachedError):
            off = [*self._stays_off(), *(targets_of(fault)[0] for fault in stops)]
            await cluster.start(off=off, prepare=None if self._saved.nodes else self._replace_lost_directories)
        for fault in stops:  # Their targets are already off; `why` and the figures read the trace.
            await inject_again(cluster, fault)
        if self._described.kube_proxy is not None:
            await self._described.kube_proxy.relabel_nodes()
        installations = [(name, addons.create_missing_objects) for name in self._new_addons()]
        if self._has_new_metric_resolution():
            installations.append((METRICS_SERVER, addons.apply_objects))
        for name, install in installations:
            try:
                await install(name)
            except ApiError as error:  # The user can only remove a webhook or a quota once the cluster is served.
                self.notes.append(f"The addon {name} is incomplete ({error}); fix that, and enable it again.")
        await asyncio.sleep(max(0, _take_over_seconds(cluster) - cluster.sim.clock.now()))

    async def finish(self) -> None:
        """Restores the faults with which the cluster could not have booted."""
        for fault in self._late_faults:
            await inject_again(self._cluster, fault)
        if self._described.control_plane is not None:
            self._described.control_plane.is_booting = False
            self._described.control_plane.stop_components_without_containers()

    def _load_disks(self) -> None:
        cluster = self._cluster
        saved = self._saved
        cluster.network_disks.update({name: load_folder(files) for name, files in saved.disks.items()})
        cluster.registries.local_images.update(saved.local_images)
        cluster.registries.used_images.update(saved.used_images)
        for name, runtime in cluster.runtimes.items():
            if name in saved.nodes:
                load_node(runtime, saved.nodes[name], saved.epoch_ns - _epoch_ns(cluster))
        restore_lost_containers(cluster)
        if (pods := self._described.control_plane) is not None:
            pods.restored_directory = saved.etcd_directory
            pods.is_booting = True
            pods.apply_edited_flags()
            for component in saved.removed_manifests:
                pods.switch(component, is_on=False)

    async def _replace_lost_directories(self) -> None:
        create_local_directories(self._cluster)

    def _stays_off(self) -> list[str]:
        """The powered-off nodes, and the components that wait for the container of their edited manifest."""
        off = self._described.settings.off
        pods = self._described.control_plane
        if pods is None:
            return list(off)
        nodes = [name for name in off if not pods.runs_on(name)]
        return [*nodes, *(component for component in pods.edited() if component != "apiserver")]

    def _enabled_addons(self) -> tuple[str, ...]:
        """The addons of the settings, and the default storage and a scenario's, which only the checkpoint lists."""
        scenario = self._described.scenario
        implied = (*STORAGE_ADDONS, *(scenario.scenario.spec.cluster.addons if scenario else ()))
        kept = (name for name in implied if name in self._saved.addons)
        return tuple(dict.fromkeys((*self._described.settings.addons, *kept)))

    def _new_addons(self) -> list[str]:
        """The addons that `kubesim start --addons` has added, or all if an earlier release stored the cluster."""
        exercise = self._described.exercise
        installed = self._saved.addons
        if exercise is not None and exercise.start is not None:  # It may have deleted their objects on purpose.
            installed += tuple(exercise.start.scenario.spec.cluster.addons)
        return [name for name in self._cluster.enabled_addons if name not in installed]

    def _has_new_metric_resolution(self) -> bool:
        """Whether `--extra-config` has changed the argument of an enabled metrics-server."""
        resolution = self._cluster.extra_config.metrics_server.resolution
        return METRICS_SERVER in self._cluster.enabled_addons and resolution != self._saved.metric_resolution


def _take_over_seconds(cluster: SimCluster) -> float:
    """The time from the boot until there are new leaders. The stored Leases may date from other flags."""
    stored = max(lease_seconds(cluster, component) for component in ELECTED) - DEFAULTS.scheduler.lease_duration
    extra = max(stored, extra_delays(cluster.extra_config).take_over)
    return min(TAKE_OVER_SECONDS + extra, TAKE_OVER_SECONDS_MAX)


def _epoch_ns(cluster: SimCluster) -> int:
    return cluster.sim.clock.unix_ns() - cluster.sim.clock.now_ns()

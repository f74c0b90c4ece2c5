"""Writes the files of `clusterTrustBundle` and `podCertificate` sources, and keeps them up to date.

A changed bundle or a renewed certificate reaches the files at the Pod's next periodic sync. kubesim has no timer for
that sync, so a change schedules it.

Upstream: collectData in pkg/volume/projected. Left out: a failed update is reported once, not at every sync.
"""

import asyncio
from collections.abc import Awaitable, Callable, Mapping

from kubesim.api.stored import Object, Stored
from kubesim.client.client import Client
from kubesim.client.informer import Informers
from kubesim.kubelet.pod_events import PodEvents
from kubesim.kubelet.pod_state import PodState
from kubesim.kubelet.volume.certificates.pod_certificates import PodCertificateManager
from kubesim.kubelet.volume.certificates.trust_bundles import ClusterTrustBundleManager
from kubesim.kubelet.volume.mounted_files import SYNC_SECONDS, MountedFiles, source_key
from kubesim.sim import Simulation, Tasks


class CertificateSources:
    """The certificate sources of one node's Pods. `remount` sets up a Pod's volumes again."""

    def __init__(
        self,
        sim: Simulation,
        client: Client,
        informers: Informers,
        tasks: Tasks,
        events: PodEvents,
        files: MountedFiles,
        pods: Mapping[str, PodState],
        remount: Callable[[PodState], Awaitable[None]],
    ) -> None:
        self._clock = sim.clock
        self._tasks = tasks
        self._files = files
        self._pods = pods
        self._remount = remount
        self._bundles = ClusterTrustBundleManager(informers, self._schedule_sync)
        self._certificates = PodCertificateManager(sim, client, informers, tasks, events, self._schedule_sync)
        self._synced_at: dict[str, float] = {}  # By Pod UID.
        self._next_syncs: dict[str, asyncio.Task[None]] = {}

    async def set_up(self, pod: Stored, volume: str, index: int, source: Object) -> None:
        """Writes the files of one source of a projected volume. Raises MountError if they are not available."""
        if pod.uid not in self._pods:
            return  # It was deleted during an update of its volumes.
        self._synced_at[pod.uid] = self._clock.now()
        if bundle := source.get("clusterTrustBundle"):
            files = {bundle["path"]: await self._bundles.get_trust_anchors(pod.uid, bundle)}
        else:
            wanted = source["podCertificate"]
            key, chain = self._certificates.get_credential_bundle(self._pods[pod.uid], (volume, index), wanted)
            contents = {"credentialBundlePath": key + chain, "keyPath": key, "certificateChainPath": chain}
            files = {wanted[name]: content for name, content in contents.items() if wanted.get(name)}
        self._files.write(source_key(pod.uid, volume, index), files)

    def forget(self, pod_uid: str) -> None:
        """Stops updating the files of a terminated Pod."""
        self._bundles.forget_pod(pod_uid)
        self._certificates.forget_pod(pod_uid)
        self._synced_at.pop(pod_uid, None)
        if task := self._next_syncs.pop(pod_uid, None):
            task.cancel()

    def _schedule_sync(self, pod_uid: str) -> None:
        if pod_uid in self._synced_at and pod_uid not in self._next_syncs:
            self._next_syncs[pod_uid] = self._tasks.spawn(self._sync_later(pod_uid), f"certificate-files/{pod_uid}")

    async def _sync_later(self, pod_uid: str) -> None:
        await asyncio.sleep(SYNC_SECONDS - (self._clock.now() - self._synced_at[pod_uid]) % SYNC_SECONDS)
        del self._next_syncs[pod_uid]
        if pod := self._pods.get(pod_uid):
            await self._remount(pod)

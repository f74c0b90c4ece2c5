"""Selects ClusterTrustBundles for a Pod, and joins their certificates into one file.

Upstream: pkg/kubelet/clustertrustbundle. Left out: upstream shuffles the certificates, and caches the result.
"""

import asyncio
from collections.abc import Callable, Iterable
from functools import cached_property, partial

from kubesim.api.pem import pem_blocks, pem_encode
from kubesim.api.resources import CLUSTER_TRUST_BUNDLES
from kubesim.api.selectors import label_selector
from kubesim.api.stored import Object, Stored
from kubesim.client.informer import Informer, Informers
from kubesim.kubelet.volume.errors import MountError
from kubesim.sim import Effect, Rule

SYNC_TIMEOUT_SECONDS = 10.0
NO_MATCH = "combination of signerName and labelSelector matched zero ClusterTrustBundles"


class ClusterTrustBundleManager:
    """Watches all bundles once a Pod needs one. After a change, it calls `on_change` with the UID of each such Pod."""

    def __init__(self, informers: Informers, on_change: Callable[[str], None]) -> None:
        self._informers = informers
        self._on_change = on_change
        self._pod_uids: dict[str, None] = {}

    @cached_property
    def _bundles(self) -> Informer:
        informer = self._informers.of(CLUSTER_TRUST_BUNDLES)
        informer.add_handler(on_add=self._changed, on_update=lambda _, new: self._changed(new), on_delete=self._changed)
        return informer

    async def get_trust_anchors(self, pod_uid: str, source: Object) -> bytes:
        """The content of a `clusterTrustBundle` source's file. Raises MountError if a required bundle is missing."""
        try:
            async with asyncio.timeout(SYNC_TIMEOUT_SECONDS):
                await self._bundles.wait_synced()
        except TimeoutError:
            raise MountError("ClusterTrustBundle informer has not yet synced") from None
        self._pod_uids[pod_uid] = None
        selected = select_bundles(self._bundles, source)
        if not selected and not source.get("optional"):
            raise _missing_bundle_error(source)
        return normalize_trust_anchors(selected)

    def forget_pod(self, pod_uid: str) -> None:
        """Stops reporting changes for a Pod."""
        self._pod_uids.pop(pod_uid, None)

    def _changed(self, _bundle: Stored) -> None:
        for uid in self._pod_uids:
            self._on_change(uid)


def select_bundles(bundles: Informer, source: Object) -> list[Stored]:
    """The bundle with the source's name, or those of its signer that match its selector. No selector matches none."""
    if name := source.get("name"):
        bundle = bundles.get(name)
        return [] if bundle is None else [bundle]
    selector = label_selector(source.get("labelSelector"))
    of_signer = (bundle for bundle in bundles.list() if bundle.object["spec"].get("signerName") == source["signerName"])
    return [bundle for bundle in of_signer if selector.matches(bundle.metadata.labels)]


def normalize_trust_anchors(bundles: Iterable[Stored]) -> bytes:
    """The distinct certificates of the bundles as PEM, without any text between them."""
    texts = (bundle.object["spec"]["trustBundle"].encode(errors="replace") for bundle in bundles)
    anchors = {block.content for text in texts for block in pem_blocks(text)}
    return b"".join(pem_encode("CERTIFICATE", anchor) for anchor in sorted(anchors))


def _missing_bundle_error(source: Object) -> MountError:
    if name := source.get("name"):
        message = f'while getting ClusterTrustBundle: clustertrustbundle.certificates.k8s.io "{name}" not found'
        return MountError(message, [f"ClusterTrustBundle {name}"], explain=partial(NO_TRUST_BUNDLE, wanted=name))
    wanted = f"of signer {source['signerName']} that matches its labelSelector"
    return MountError(NO_MATCH, explain=partial(NO_TRUST_BUNDLE, wanted=wanted))


NO_TRUST_BUNDLE = Rule(
    "kubelet.volume.no-trust-bundle",
    Effect.WAITS,
    brief="volume {part} needs a ClusterTrustBundle: retry in {wait}",
    text="No container of Pod {name} can start, because volume {part} finds no ClusterTrustBundle {wanted}. "
    "The kubelet retries in {wait}.",
    remedy="Create the bundle, or set `optional: true`. With a signerName, `labelSelector: {{}}` selects all of the "
    "signer's bundles, and no labelSelector selects none.",
    controlled_by="spec.volumes[].projected.sources[].clusterTrustBundle",
)

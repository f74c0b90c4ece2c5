"""Records an Event for each Pod whose HTTP probes always pass, because kubesim does not run its program.

It replaces the API server's warning, which fails a real `kubectl --warnings-as-errors`. Upstream has no counterpart.
"""

from collections.abc import Awaitable

from kubesim.api.meta import field
from kubesim.api.resources import PODS
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import MODIFIED, ClientCertificate
from kubesim.apiserver.omissions.probes import probed_unknown_images
from kubesim.client.events import NORMAL, NOTICE_SOURCE, EventRecorder
from kubesim.client.observer import Change
from kubesim.cluster import SimCluster
from kubesim.cluster.unknown_servers import is_unknown_server_in
from kubesim.containers.unknown_program import probe_warning
from kubesim.sim import because

REASON = "NotSimulated"


async def record_probe_events(cluster: SimCluster, *, after: Awaitable[None] | None = None) -> None:
    """Records the Events of the Pods that start later, until cancelled. `after` is a lesson, which must not change."""
    if after is not None:
        await after
    credential = ClientCertificate(NOTICE_SOURCE, ("system:masters",))
    client = cluster.client_for(NOTICE_SOURCE, credential, is_built_in=True)
    recorder = EventRecorder(cluster.sim, client, NOTICE_SOURCE)

    def on_change(change: Change) -> None:
        if change.resource is not PODS or change.verb != MODIFIED or change.old is None:
            return
        if images := _images_to_report(cluster, change.old, change.new):
            with because(change.revision):  # A write without a cause would count as a user's.
                recorder.event(change.new, NORMAL, REASON, ". ".join(map(probe_warning, images)))

    unsubscribe = cluster.observer.listen(on_change, needs_heartbeats=False)
    try:
        await recorder.run()
    finally:
        unsubscribe()


def _is_first_start(old: Object, new: Object) -> bool:
    """After a node's restart, a Pod can be Pending again, but then all its containers restart."""
    if (field(old, "status.phase"), field(new, "status.phase")) != ("Pending", "Running"):
        return False
    return any(not each.get("restartCount") for each in field(new, "status.containerStatuses") or ())


def _images_to_report(cluster: SimCluster, old: Stored, new: Stored) -> list[str]:
    """Those of a Pod that runs for the first time, or those that an update gives a running Pod."""

    def images_of(pod: Stored) -> list[str]:
        return probed_unknown_images(pod.object, lambda spec, _: is_unknown_server_in(cluster, pod, spec))

    if _is_first_start(old.object, new.object):
        return images_of(new)
    if field(new.object, "status.phase") != "Running" or old.object["spec"] == new.object["spec"]:
        return []
    earlier = images_of(old)
    return [image for image in images_of(new) if image not in earlier]

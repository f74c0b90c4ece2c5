"""Creates the API server's own objects again after they are deleted, such as the `kubernetes` Service.

Upstream has a controller for each, most of which poll. Here a deletion schedules only the next poll, so an idle cluster
has no timers. As upstream, the bootstrap roles and the built-in APIServices return only at the next start.

Upstream: pkg/controlplane/controller/{kubernetesservice,defaultservicecidr,clusterauthenticationtrust},
pkg/registry/flowcontrol/ensurer. Left out: undoing changes.
"""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress

from kubesim.api.errors import ApiError
from kubesim.api.resources import (
    CONFIG_MAPS,
    ENDPOINT_SLICES,
    ENDPOINTS,
    FLOW_SCHEMAS,
    PRIORITY_LEVELS,
    SERVICE_CIDRS,
    SERVICES,
    Resource,
)
from kubesim.api.stored import Object, Stored
from kubesim.apiserver.boot import boot_objects, create_missing, system_objects, write_missing
from kubesim.apiserver.host import ServerInterface
from kubesim.etcd.errors import EtcdError
from kubesim.sim import Tasks

POLL_SECONDS = {
    SERVICES.kind: 10,
    ENDPOINTS.kind: 10,
    ENDPOINT_SLICES.kind: 10,
    SERVICE_CIDRS.kind: 10,
    FLOW_SCHEMAS.kind: 60,
    PRIORITY_LEVELS.kind: 60,
    CONFIG_MAPS.kind: 1,  # Upstream watches these.
}

Store = Callable[[ServerInterface, Resource, Object], Awaitable[object]]


def keep_boot_objects(server: ServerInterface, tasks: Tasks, address: str, *, writes_policy: bool) -> None:
    """Starts watching for the deletion of the objects that `store_boot_objects` has created."""
    for resource, obj in boot_objects(address):
        _keep(server, tasks, resource, obj, create_missing)
    if writes_policy:
        for resource, obj in system_objects(server.sim.clock.timestamp(), server.authority):
            _keep(server, tasks, resource, obj, write_missing)


def _keep(server: ServerInterface, tasks: Tasks, resource: Resource, obj: Object, store: Store) -> None:
    registry = server.registries.get((resource.group, resource.plural))
    poll_seconds = POLL_SECONDS.get(resource.kind)
    if registry is None or poll_seconds is None:
        return
    own_key = Stored(0, obj).key

    async def recreate() -> None:
        await asyncio.sleep(poll_seconds - server.sim.clock.now() % poll_seconds)
        while True:
            with suppress(ApiError, EtcdError):
                await store(server, resource, obj)
                return
            await asyncio.sleep(poll_seconds)

    def check() -> None:
        if own_key not in registry.cache.state:
            tasks.spawn(recreate(), f"recreate/{resource.plural}/{own_key}")

    def on_change(key: str, _stored: Stored | None) -> None:
        if key == own_key:
            check()

    registry.cache.subscribe(on_change, check)

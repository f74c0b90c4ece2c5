"""Reconciles CRDs: accepts their names, serves their resources, and deletes those resources with the CRD.

Upstream runs separate naming, establishing and finalizer controllers inside the API server. Here one worker reconciles
one CRD at a time, triggered by the watch cache. A second API server on the same etcd, or a restarted one, therefore
serves the same resources.

Upstream: pkg/controller/{status,establish,finalizer} and pkg/apiserver/customresource_handler.go in
k8s.io/apiextensions-apiserver.
"""

import asyncio
import copy
from collections.abc import Callable, Sequence

from kubesim.api.custom_resources import (
    ESTABLISHED,
    NAMES_ACCEPTED,
    TERMINATING,
    has_invalid_ca_bundle,
    is_true,
    storage_row,
)
from kubesim.api.errors import ApiError, ConflictError, NotFoundError
from kubesim.api.meta import with_fields
from kubesim.api.resources import CUSTOM_RESOURCE_DEFINITIONS, Resource
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import Request, Response
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.admission.chain import AdmissionChain
from kubesim.apiserver.auth.users import API_SERVER
from kubesim.apiserver.crd.catalogue import Catalogue
from kubesim.apiserver.crd.conditions import mark_established, with_accepted_names, with_approval, with_condition
from kubesim.apiserver.host import ServerInterface
from kubesim.apiserver.kinds.apiextensions import CLEANUP
from kubesim.apiserver.registry.delete import delete_collection
from kubesim.apiserver.registry.update import before_status_update, before_update, guaranteed_update, replace_with
from kubesim.etcd.errors import EtcdError
from kubesim.sim import Tasks

NAME = "kube-apiserver"
RETRY_SECONDS = 1.0
CHECK_SECONDS = 5.0  # The finalizer polls for remaining objects at this interval, for at most a minute.
CHECKS_MAX = 12
BACKGROUND: Object = {"kind": "DeleteOptions", "apiVersion": "v1", "propagationPolicy": "Background"}


class CrdController:
    """The CRD controller of one API server."""

    def __init__(self, server: ServerInterface, catalogue: Catalogue, tasks: Tasks) -> None:
        self._server = server
        self._catalogue = catalogue
        self._tasks = tasks
        self._waiting: dict[str, None] = {}  # The work queue: CRD names in order.
        self._names: dict[str, None] = {}  # The existing CRDs, to find those that a relist has removed.
        self._is_working = False
        self._finalizing: dict[str, None] = {}

    async def start(self) -> None:
        """Serves the established CRDs, then watches for changes."""
        registry = self._server.registries.get((CUSTOM_RESOURCE_DEFINITIONS.group, CUSTOM_RESOURCE_DEFINITIONS.plural))
        if registry is None:
            return
        self._registry = registry
        for stored in registry.cache.ordered():
            if _is_served(stored.object):
                await self._server.install_custom(stored.object)
            self._on_change(stored.name, stored)
        registry.cache.subscribe(self._on_change, self._on_relist)

    def _on_relist(self) -> None:
        state = self._registry.cache.state
        for name in [*self._names, *state]:
            self._on_change(name, state.get(name))

    def _on_change(self, name: str, stored: Stored | None) -> None:
        """Handles a change in the watch cache. `stored` is None for a deleted CRD."""
        self._catalogue.put(name, stored.object if stored is not None else None)
        self._waiting[name] = self._names[name] = None
        if stored is None:
            del self._names[name]
        for other in self._registry.cache.ordered():  # The change may have released a name that another CRD requests.
            if not is_true(other.object, NAMES_ACCEPTED):
                self._waiting[other.name] = None
        if not self._is_working:
            self._is_working = True
            self._tasks.spawn(self._run_worker(), "custom-resource-definitions")

    async def _run_worker(self) -> None:
        while self._waiting:
            name = next(iter(self._waiting))
            del self._waiting[name]
            try:
                await self._sync(name)
            except ConflictError, NotFoundError:
                continue  # Another API server wrote first; its watch event will requeue the CRD.
            except ApiError, EtcdError:
                self._waiting[name] = None
                await asyncio.sleep(RETRY_SECONDS)
        self._is_working = False

    def _get_cached(self, name: str) -> Object | None:
        stored = self._registry.cache.state.get(name)
        return stored.object if stored is not None else None

    async def _sync(self, name: str) -> None:
        definition = self._get_cached(name)
        if definition is None:
            self._server.remove_custom(name)
            return
        if "deletionTimestamp" in definition["metadata"]:
            self._start_finalizer(name, definition)
        if _is_served(definition):
            await self._server.install_custom(definition)
        now = self._server.sim.clock.timestamp()
        named = with_approval(with_accepted_names(definition, self._others_in_group(definition), now), now)
        if named is not definition:
            await self._write(named)
        elif has_invalid_ca_bundle(definition):
            return
        elif is_true(definition, NAMES_ACCEPTED) and not is_true(definition, ESTABLISHED):
            await self._write(mark_established(definition, now))

    def _others_in_group(self, definition: Object) -> Sequence[Object]:
        group = definition["spec"]["group"]
        uid = definition["metadata"]["uid"]
        return [
            stored.object
            for stored in self._registry.storage.latest.values()  # The cache may lack names that were just accepted.
            if stored.object["spec"]["group"] == group and stored.uid != uid
        ]

    # -- deletion ------------------------------------------------------------------------------------------

    def _start_finalizer(self, name: str, definition: Object) -> None:
        if CLEANUP in (definition["metadata"].get("finalizers") or ()) and name not in self._finalizing:
            self._finalizing[name] = None
            self._tasks.spawn(self._finalize(name), f"custom-resource-finalizer/{name}")

    async def _finalize(self, name: str) -> None:
        """Deletes all custom resources of a CRD, then removes its finalizer."""
        try:
            while (definition := self._get_cached(name)) is not None:
                try:
                    if await self._try_finalize(definition):
                        return
                except NotFoundError:
                    return
                except ApiError, EtcdError:
                    pass
                await asyncio.sleep(RETRY_SECONDS)
        finally:
            self._finalizing.pop(name, None)

    async def _try_finalize(self, definition: Object) -> bool:
        progress = ("True", "InstanceDeletionInProgress", "CustomResource deletion is in progress")
        definition = await self._set_terminating_condition(definition, progress)
        if not is_true(definition, ESTABLISHED):
            outcome = ("False", "NeverEstablished", "resource was never established")
        else:
            outcome = await self._delete_instances(definition)
        definition = await self._set_terminating_condition(definition, outcome)
        if outcome[0] == "True":
            return False
        held = [entry for entry in definition["metadata"].get("finalizers") or () if entry != CLEANUP]
        await self._write(with_fields(definition, {"finalizers": held or None}, "metadata"), before_update, "")
        return True

    async def _delete_instances(self, definition: Object) -> tuple[str, str, str]:
        row = storage_row(definition)
        registry = self._server.registries.get((row.group, row.plural))
        if registry is None or not registry.resource.custom:
            return "False", "InstanceDeletionCompleted", "removed all instances"
        # These deletions bypass admission, so the webhook of an uninstalled operator cannot block them.
        registry = copy.copy(registry)
        registry.admission = AdmissionChain(row, ())
        namespaces = sorted({stored.object["metadata"].get("namespace", "") for stored in registry.cache.ordered()})
        for namespace in namespaces:
            await delete_collection(registry, self._context("deletecollection", row, namespace, body=BACKGROUND))
        for _ in range(CHECKS_MAX):
            await registry.cache.wait_until_fresh(await registry.storage.revision())
            if not registry.cache.state:
                return "False", "InstanceDeletionCompleted", "removed all instances"
            await asyncio.sleep(CHECK_SECONDS)
        message = "could not confirm zero CustomResources remaining: timed out waiting for the condition"
        return "True", "InstanceDeletionCheck", message

    async def _set_terminating_condition(self, definition: Object, outcome: tuple[str, str, str]) -> Object:
        now = self._server.sim.clock.timestamp()
        marked = with_condition(definition, TERMINATING, *outcome, now)
        return definition if marked is definition else await self._write(marked)

    # -- writing -------------------------------------------------------------------------------------------

    def _context(self, verb: str, row: Resource, namespace: str = "", **more: object) -> RequestContext:
        request = Request(verb, row, namespace, user_agent=NAME, **more)  # type: ignore[arg-type]
        return RequestContext(self._server.sim, request, API_SERVER)

    async def _write(
        self, definition: Object, finish: Callable[..., Object] = before_status_update, subresource: str = "status"
    ) -> Object:
        """Updates a CRD. Raises ConflictError if it has changed since it was read."""
        name = definition["metadata"]["name"]
        context = self._context("update", CUSTOM_RESOURCE_DEFINITIONS, name=name, subresource=subresource)
        response: Response = await guaranteed_update(self._registry, context, replace_with(definition), finish)
        assert response.stored is not None, "an update returns the object"
        return response.stored.object


def _is_served(definition: Object) -> bool:
    """An established CRD is still served if a new name has a conflict."""
    return is_true(definition, NAMES_ACCEPTED) or is_true(definition, ESTABLISHED)

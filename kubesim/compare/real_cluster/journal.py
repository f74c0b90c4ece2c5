"""Records the cluster-wide changes of a replay in an annotation of its namespace.

The journal is written before each action. After a crash, a cleanup on any machine can find the namespace by its label
and undo the changes: stopped or modified nodes, and cluster-scoped objects.
"""

import msgspec

from kubesim.api.errors import NotFoundError
from kubesim.api.meta import field
from kubesim.api.resources import NAMESPACES, NODES, Resource
from kubesim.api.stored import Object
from kubesim.api.wire import Options, Request
from kubesim.client.client import Client
from kubesim.compare.real_cluster.drivers import Operation, undo_of
from kubesim.compare.real_cluster.drivers.driver import NODE
from kubesim.compare.real_cluster.errors import RefusedWriteError
from kubesim.compare.real_cluster.node_repair import NodeBefore, differences, node_before
from kubesim.compare.real_cluster.safety import RUN_LABEL, UNDO_ANNOTATION, is_created_by
from kubesim.compare.real_cluster.storage import provisioned_for


class Undo(msgspec.Struct):
    """Everything that must be undone, with the names that the real cluster uses."""

    driver: str = "auto"
    operations: list[tuple[str, str, str]] = []
    nodes: dict[str, NodeBefore] = {}
    made: list[tuple[str, str, str]] = []  # (apiVersion, plural, name) of cluster-scoped objects.

    def repairs(self) -> list[Operation]:
        """The operations that end the remaining faults."""
        return undo_of([Operation(*done) for done in self.operations])

    def namespaces(self, main: str) -> list[str]:
        """The replay's main namespace, followed by those that are named after it."""
        listed = [name for _, plural, name in self.made if plural == NAMESPACES.plural]
        return [main, *(name for name in listed if name.startswith(f"{main}-"))]


class Journal:
    """Stores `undo` in the namespace's annotation. `client` must not rename anything."""

    def __init__(self, client: Client, namespace: str, driver: str) -> None:
        self._client = client
        self._namespace = namespace
        self.undo = Undo(driver=driver)

    async def record(self, operation: Operation) -> None:
        """Records a fault before it is injected, or a repair after it. A restarted machine may rejoin as a new Node."""
        if operation.what == NODE and operation.node not in self.undo.nodes:
            await self._keep_node(operation.node, await self.look(operation.node))
        self.undo.operations = [*self.undo.operations, (operation.what, operation.verb, operation.node)]
        await self._write()

    async def about_to_write(self, request: Request) -> None:
        """Records a cluster-wide change before it is sent. The request uses the real cluster's names.

        Raises RefusedWriteError for a change that the cleanup could not undo.
        """
        resource = request.resource
        name = name_of(request)
        if not name:
            raise RefusedWriteError(f"{resource.qualified}: a replay needs the name of a cluster-scoped object")
        try:
            existing = (await self._client.get(resource, name)).object
        except NotFoundError:
            await self.about_to_create(resource, name)  # Server-side apply creates an object with a patch.
            return
        if self._owns(existing) or (request.verb == "create" and not request.subresource):
            return  # The API server answers a create request with AlreadyExists.
        if resource == NODES and request.verb == "delete" and Operation(NODE, "restart", name) in self.undo.repairs():
            return  # A stopped node may also be deleted: its kubelet registers it again when the cleanup starts it.
        if resource != NODES or request.verb == "delete":
            raise RefusedWriteError(
                f'{resource.qualified} "{name}": a replay may not {request.verb} an object that it did not create'
            )
        await self._about_to_change_node(name, node_before(existing), request)

    async def _about_to_change_node(self, name: str, now: NodeBefore, request: Request) -> None:
        """Records the settings that a request changes, which a dry run reveals."""
        if name not in self.undo.nodes:
            await self._keep_node(name, now)
        options = msgspec.structs.replace(request.options, dry_run=True)
        tried = await self._client.request(
            request.verb, NODES, "", name, request.subresource, request.body, request.patch_type, options
        )
        assert tried.stored is not None, "a write of a node returns it"
        before = self.undo.nodes[name]
        known = before.changed or []
        if new := [each for each in differences(now, node_before(tried.stored.object)) if each not in known]:
            self.undo.nodes = {**self.undo.nodes, name: msgspec.structs.replace(before, changed=[*known, *new])}
            await self._write()

    async def _keep_node(self, name: str, before: NodeBefore) -> None:
        """Refuses a node that another run has changed. This run's cleanup would restore that change."""
        for other in (await self._client.list(NAMESPACES, options=Options(label_selector=RUN_LABEL))).items:
            is_active = other.name != self._namespace and not field(other.object, "metadata.deletionTimestamp")
            if is_active and name in read_undo(other.object).nodes:
                raise RefusedWriteError(
                    f'nodes "{name}": the run in the namespace {other.name} has changed it; wait for that run, '
                    "or remove it with `kubesim replay --clean-up`"
                )
        self.undo.nodes = {**self.undo.nodes, name: before}

    def _owns(self, obj: Object) -> bool:
        return is_created_by(self._namespace, obj) or provisioned_for(obj) in self.undo.namespaces(self._namespace)

    async def about_to_create(self, resource: Resource, name: str) -> None:
        """Records a cluster-scoped object before it is created."""
        self.undo.made = [*self.undo.made, (resource.api_version, resource.plural, name)]
        await self._write()

    async def look(self, name: str) -> NodeBefore:
        """The current values of a node's mutable fields."""
        return node_before((await self._client.get(NODES, name)).object)

    async def _write(self) -> None:
        text = msgspec.json.encode(self.undo).decode()
        patch = {"metadata": {"annotations": {UNDO_ANNOTATION: text}}}
        await self._client.merge_patch(NAMESPACES, self._namespace, patch)


def name_of(request: Request) -> str:
    """The name of the object that a request creates or changes."""
    return request.name or str(field(request.body, "metadata.name") or "")


def read_undo(namespace: Object) -> Undo:
    """Reads the annotation of a namespace. If it is missing or invalid, there is nothing to undo."""
    text = (namespace["metadata"].get("annotations") or {}).get(UNDO_ANNOTATION, "")
    try:
        return msgspec.json.decode(text, type=Undo) if text else Undo()
    except msgspec.MsgspecError:
        return Undo()

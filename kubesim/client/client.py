"""The API client: one method per verb, the same for every resource.

Controllers, the scheduler and the kubelets access the cluster only through it. It returns objects as `Stored` handles:
read them with `stored.view(Pod)`, and modify only a copy of `stored.object`.

Upstream: k8s.io/client-go/dynamic.
"""

from collections.abc import Awaitable, Callable, Sequence
from typing import Any, NamedTuple

import msgspec

from kubesim.api import json_codec
from kubesim.api.connection import ConnectionFactory, Login
from kubesim.api.http_answers import stored_of
from kubesim.api.resources import PODS, Resource
from kubesim.api.session import ERROR, STDERR, STDIN, STDOUT, Session
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import (
    MERGE_PATCH,
    NO_OPTIONS,
    STRATEGIC_MERGE_PATCH,
    Credential,
    Options,
    Request,
    Response,
    Transport,
    WatchStream,
)
from kubesim.sim import CAUSES
from kubesim.sim.causes import USER_COMMAND


class ListResult(msgspec.Struct, frozen=True):
    """A page of objects and the revision at which they were read."""

    items: Sequence[Stored]
    revision: int
    continue_: str = ""


class Client:
    """Sends requests to the API server as one user. `name` is the user agent.

    `field_manager` is the name in managedFields. It defaults to `name` up to the first "/". `is_built_in` is true for
    the components of a simulated cluster, whose watches have no timeout and do not keep idle time from being skipped.
    A client of a `SimCluster` also accepts the name of a kind, such as "pods".
    """

    make_connection: ConnectionFactory | None = None  # Gives kubectl access to tables, discovery and impersonation.
    make_transport: Callable[[Login], Transport] | None = None  # Otherwise, gives it only impersonation.
    find_kind: Callable[[str], Resource] | None = None  # Lets a test pass the name of a kind.
    wait_for_proxies: Callable[[], Awaitable[None]] | None = None  # Lets kubectl wait until Services have their rules.

    def __init__(
        self,
        transport: Transport,
        name: str,
        credential: Credential = None,
        *,
        field_manager: str = "",
        is_built_in: bool = False,
    ) -> None:
        self.is_built_in = is_built_in
        self.transport = transport
        self.name = name
        self.credential = credential
        self.field_manager = field_manager
        self._default_options = Options(field_manager=field_manager) if field_manager else NO_OPTIONS

    def managing_as(self, field_manager: str) -> Client:
        """Returns a copy of this client with another field manager."""
        client = Client(
            self.transport, self.name, self.credential, field_manager=field_manager, is_built_in=self.is_built_in
        )
        client.find_kind = self.find_kind
        return client

    async def get(self, resource: Resource | str, name: str, namespace: str = "", *, subresource: str = "") -> Stored:
        """Returns an object, or one of its subresources such as "scale". Raises NotFoundError if it is missing."""
        return _object(await self.request("get", resource, namespace, name, subresource))

    async def list(self, resource: Resource | str, namespace: str = "", options: Options = NO_OPTIONS) -> ListResult:
        """Lists the objects that match `options`. An empty `namespace` means all namespaces."""
        response = await self.request("list", resource, namespace, options=options)
        return ListResult(response.items, response.revision, response.continue_)

    async def watch(self, resource: Resource | str, namespace: str = "", options: Options = NO_OPTIONS) -> WatchStream:
        """Starts a watch for the events after `options.resource_version`."""
        return await self.transport.watch(self._build_request("watch", resource, namespace, options=options))

    async def create(
        self, resource: Resource | str, obj: Object, namespace: str = "", *, subresource: str = "", name: str = "",
        options: Options = NO_OPTIONS,
    ) -> Stored:  # fmt: skip
        """Creates an object. With `subresource`, posts `obj` to that subresource of the object `name`."""
        namespace = namespace or obj.get("metadata", {}).get("namespace", "")
        response = await self.request("create", resource, namespace, name, subresource, obj, options=options)
        if response.stored is None:  # A review or a Status, which has no name.
            return stored_of(response.status or {}, self._resource_of(resource))
        return response.stored

    async def update(
        self, resource: Resource | str, obj: Object, *, subresource: str = "", options: Options = NO_OPTIONS
    ) -> Stored:
        """Replaces an object. Raises ConflictError if `obj` has a resourceVersion that is out of date."""
        metadata = obj["metadata"]
        namespace = metadata.get("namespace", "")
        return _object(
            await self.request("update", resource, namespace, metadata["name"], subresource, obj, options=options)
        )

    async def update_status(self, resource: Resource | str, obj: Object) -> Stored:
        """Replaces the status subresource of an object."""
        return await self.update(resource, obj, subresource="status")

    async def patch(
        self, resource: Resource | str, name: str, patch: Any, namespace: str = "", *,
        patch_type: str = STRATEGIC_MERGE_PATCH, subresource: str = "", options: Options = NO_OPTIONS,
    ) -> Stored:  # fmt: skip
        """Patches an object. `patch_type` is one of the content types in `kubesim.api.wire`."""
        return _object(await self.request("patch", resource, namespace, name, subresource, patch, patch_type, options))

    async def merge_patch(self, resource: Resource | str, name: str, patch: Object, namespace: str = "") -> Stored:
        """Applies a JSON merge patch (RFC 7386)."""
        return await self.patch(resource, name, patch, namespace, patch_type=MERGE_PATCH)

    async def delete(
        self, resource: Resource | str, name: str, namespace: str = "", *, grace_period_seconds: int | None = None,
        propagation_policy: str = "", uid: str = "", resource_version: str = "", options: Options = NO_OPTIONS,
    ) -> Stored | None:  # fmt: skip
        """Deletes an object, gracefully if its kind supports that. `uid` and `resource_version` are preconditions.

        Returns the object if it still exists because of a grace period or finalizers, otherwise None. Without a
        `propagation_policy`, the Pods of a Job or a ReplicationController are orphaned; "Background" deletes them.
        """
        body: Object = {"kind": "DeleteOptions", "apiVersion": "v1"}
        if grace_period_seconds is not None:
            body["gracePeriodSeconds"] = grace_period_seconds
        if propagation_policy:
            body["propagationPolicy"] = propagation_policy
        preconditions = {"uid": uid, "resourceVersion": resource_version}
        if uid or resource_version:
            body["preconditions"] = {key: value for key, value in preconditions.items() if value}
        response = await self.request("delete", resource, namespace, name, "", body, options=options)
        stored = response.stored
        return stored if stored is not None and still_exists(stored.object) else None

    async def delete_collection(
        self,
        resource: Resource | str,
        namespace: str = "",
        *,
        options: Options = NO_OPTIONS,
        body: Object | None = None,
    ) -> None:
        """Deletes all objects that match the options' selectors."""
        await self.request("deletecollection", resource, namespace, body=body, options=options)

    async def bind(self, namespace: str, name: str, uid: str, node: str) -> None:
        """Binds a Pod to a node, as a scheduler does. Raises ConflictError if the Pod is already bound."""
        binding = {
            "apiVersion": "v1",
            "kind": "Binding",
            "metadata": {"name": name, "namespace": namespace, "uid": uid},
            "target": {"kind": "Node", "name": node},
        }
        await self.request("create", PODS, namespace, name, "binding", binding)

    async def connect(
        self, name: str, subresource: str, namespace: str = "default", *, verb: str = "create", **options: Any
    ) -> Session:
        """Opens a streaming session to a Pod. `options` are the fields of PodExecOptions, PodLogOptions and so on."""
        return await self.transport.connect(self._build_request(verb, PODS, namespace, name, subresource, options))

    async def logs(self, name: str, namespace: str = "default", **options: Any) -> str:
        """Returns a container's log. With `follow=True`, waits until the container exits."""
        return await text_of(await self.connect(name, "log", namespace, verb="get", **options))

    async def execute(
        self, name: str, command: Sequence[str], namespace: str = "default", *, stdin: str | None = None, **options: Any
    ) -> Ended:
        """Runs a command in a container and waits for it to exit, like `kubectl exec`."""
        session = await self.connect(
            name, "exec", namespace, command=list(command), stdout=True, stderr=True, stdin=stdin is not None, **options
        )
        if stdin is not None:
            session.send(STDIN, stdin.encode())
            session.end_channel(STDIN)
        return await ended(session)

    async def evict(self, namespace: str, name: str) -> None:
        """Evicts a Pod. Raises TooManyRequestsError if that would violate a PodDisruptionBudget."""
        metadata = {"name": name, "namespace": namespace}
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": metadata}
        await self.request("create", PODS, namespace, name, "eviction", eviction)

    def request(
        self, verb: str, resource: Resource | str, namespace: str = "", name: str = "", subresource: str = "",
        body: Any = None, patch_type: str = "", options: Options = NO_OPTIONS,
    ) -> Awaitable[Response]:  # fmt: skip
        """Sends a request with any verb except watch, and returns the full response."""
        return self.transport.request(
            self._build_request(verb, resource, namespace, name, subresource, body, patch_type, options)
        )

    def _build_request(
        self, verb: str, resource: Resource | str, namespace: str = "", name: str = "", subresource: str = "",
        body: Any = None, patch_type: str = "", options: Options = NO_OPTIONS,
    ) -> Request:  # fmt: skip
        if isinstance(resource, str):
            resource = self._resource_of(resource)
        if options is NO_OPTIONS:
            options = self._default_options
        elif self.field_manager and not options.field_manager:
            options = msgspec.structs.replace(options, field_manager=self.field_manager)
        return Request(
            verb, resource, namespace, name, subresource, body, patch_type, options,
            self.credential, self.name, CAUSES.get(), self.is_built_in, USER_COMMAND.get(),
        )  # fmt: skip

    def _resource_of(self, kind: Resource | str) -> Resource:
        if not isinstance(kind, str):
            return kind
        if self.find_kind is None:
            raise TypeError(f"this client needs a kind such as PODS from kubesim.api.resources, not the name {kind!r}")
        return self.find_kind(kind)


def still_exists(deleted: Object) -> bool:
    """Whether the object that a delete request returned still exists because of a grace period or finalizers."""
    metadata = deleted["metadata"]
    if deleted.get("kind") == "Namespace" and deleted.get("spec", {}).get("finalizers"):
        return True
    is_pending = bool(metadata.get("finalizers") or metadata.get("deletionGracePeriodSeconds"))
    return "deletionTimestamp" in metadata and is_pending


def _object(response: Response) -> Stored:
    assert response.stored is not None, "the apiserver answers this verb with an object"
    return response.stored


class Ended(NamedTuple):
    """The result of a program: its output, its exit code, and the server's final status."""

    stdout: str
    stderr: str
    code: int
    message: str = ""


async def text_of(session: Session) -> str:
    """Reads a session to its end, and returns the output of all channels."""
    output = bytearray()
    while (frame := await session.receive()) is not None:
        output += frame.data
    return output.decode(errors="replace")


async def ended(session: Session) -> Ended:
    """Reads an exec session to its end, and returns the command's result."""
    output = {STDOUT: bytearray(), STDERR: bytearray(), ERROR: bytearray()}
    while (frame := await session.receive()) is not None:
        output.setdefault(frame.channel, bytearray()).extend(frame.data)
    status = json_codec.loads(output[ERROR]) if output[ERROR] else {}
    causes = (status.get("details") or {}).get("causes") or ()
    codes = [int(cause["message"]) for cause in causes if cause.get("reason") == "ExitCode"]
    code = 0 if status.get("status") == "Success" else 1
    if codes:
        code = codes[0]
    return Ended(
        output[STDOUT].decode(errors="replace"), output[STDERR].decode(errors="replace"), code,
        status.get("message", ""),
    )  # fmt: skip

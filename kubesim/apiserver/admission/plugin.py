"""The base class of admission plugins, and the request attributes that they receive.

After a request is authorized and before its object is stored, plugins may modify the object (mutating admission) and
then reject it (validating admission).

Upstream: k8s.io/apiserver/pkg/admission; the plugins are in plugin/pkg/admission.
"""

from collections.abc import Awaitable, Callable, Collection, Iterable
from typing import ClassVar, NamedTuple

import msgspec

from kubesim.api.errors import ForbiddenError, forbidden
from kubesim.api.resources import NAMESPACES, Resource
from kubesim.api.schema import Node, Schema
from kubesim.api.stored import Object, Stored
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.auth import attributes as authorization
from kubesim.apiserver.auth.users import User
from kubesim.apiserver.explanation import Explanation
from kubesim.apiserver.kinds.kind import Kind
from kubesim.flags.configuration import ApiServerConfiguration
from kubesim.sim import Decision

CREATE = "CREATE"
UPDATE = "UPDATE"
DELETE = "DELETE"
CONNECT = "CONNECT"
# Subresource → the group, version and kind of the object that a client creates there.
UNSTORED_KINDS = {
    "binding": ("", "v1", "Binding"),
    "eviction": ("policy", "v1", "Eviction"),
    "token": ("authentication.k8s.io", "v1", "TokenRequest"),
}


class Target(NamedTuple):
    """An operation (CREATE, UPDATE or DELETE) on a resource or subresource."""

    operation: str
    resource: Resource
    subresource: str


class Attributes(msgspec.Struct, eq=False):
    """One request in admission: its context, the object as mutated so far, and the old object."""

    context: RequestContext
    obj: Object
    old: Object | None  # None on create.
    is_deletion: bool = False
    is_connection: bool = False  # For exec, attach and the like, `obj` is the request's options.
    is_reinvocation: bool = False
    explanation: Explanation | None = None  # Set by the plugin that rejects the request.

    @property
    def operation(self) -> str:
        """CREATE, UPDATE, DELETE or CONNECT."""
        if self.is_deletion or self.is_connection:
            return DELETE if self.is_deletion else CONNECT
        return CREATE if self.old is None else UPDATE

    @property
    def has_other_kind(self) -> bool:
        """Whether `obj` is of a kind such as PodExecOptions or Eviction, so the resource's defaults do not apply."""
        return self.is_connection or self.context.request.subresource in UNSTORED_KINDS

    @property
    def new(self) -> Object | None:
        """The object that is to be stored; None in a deletion."""
        return None if self.is_deletion else self.obj

    @property
    def name(self) -> str:
        """The object's name, "" while it has none."""
        name: str = self.context.request.name or (self.obj.get("metadata") or {}).get("name") or ""
        return name

    @property
    def namespace(self) -> str:
        """The request's namespace. For a Namespace object, that is its name."""
        request = self.context.request
        return self.name if request.resource == NAMESPACES else request.namespace

    def refuse(self, why: str, explanation: Explanation | None = None) -> ForbiddenError:
        """Returns a `pods "x" is forbidden: …` error. An object without a name is identified by its generateName."""
        self.explanation = explanation
        metadata = self.obj.get("metadata") or {}
        request = self.context.request
        name = request.name or metadata.get("name") or metadata.get("generateName") or "Unknown"
        return forbidden(request.resource, name, why)

    def trace(self, text: str) -> None:
        """Tells the picture what a plugin did, other than changing the object."""
        if self.context.progress is not None:
            self.context.progress.notes.append(text)

    def note_mutation(self, decision: Decision) -> None:
        """Notes a change that users ask about. It is recorded as a decision if the object is stored."""
        self.context.mutations[decision.part] = decision


# Read the latest known revision of one object, by (resource, name, namespace), or of all objects of a resource.
Lookup = Callable[[Resource, str, str], Stored | None]
LookupAll = Callable[[Resource], Collection[Stored]]
# Updates another object. Raises ConflictError if the given revision is outdated.
Write = Callable[[RequestContext, Resource, Stored, Object], Awaitable[Stored]]
Authorize = Callable[[User, authorization.Attributes], authorization.Decision]


class PluginContext(msgspec.Struct, frozen=True):
    """What a server passes to its plugins."""

    lookup: Lookup
    lookup_all: LookupAll
    write: Write
    authorize: Authorize
    served: Callable[[], Iterable[Resource]]  # The kinds that are served now.
    schema: Schema
    kind_of: Callable[[Resource], Kind]
    type_of: Callable[[Resource], Node | None]  # Unlike `schema`, it also knows custom resources.
    config: ApiServerConfiguration = ApiServerConfiguration()


class AdmissionPlugin:
    """An admission plugin. It is called only for the requests that it `handles`, and admits everything by default."""

    name: ClassVar[str]  # "" for a step that is not a plugin upstream; users are never shown such a step.
    # While no object of this resource exists, `mutate`, `validate` and `reserve` are skipped.
    idle_without: ClassVar[Resource | None] = None

    def __init__(self, context: PluginContext) -> None:
        self.lookup = context.lookup
        self.lookup_all = context.lookup_all
        self.write = context.write
        self.authorize = context.authorize
        self.served = context.served
        self.schema = context.schema
        self.kind_of = context.kind_of
        self.type_of = context.type_of

    def in_namespace(self, resource: Resource, namespace: str) -> list[Stored]:
        """Returns the objects of a resource in one namespace, sorted by name."""
        found = [stored for stored in self.lookup_all(resource) if stored.namespace == namespace]
        return sorted(found, key=lambda stored: stored.name)

    def handles(self, target: Target) -> bool:
        """Whether the plugin handles such requests. The result is cached, so it must not change."""
        raise NotImplementedError

    def mutate(self, attributes: Attributes) -> Object:
        """Returns the mutated object (upstream: Admit). Nested values are shared: copy them to change them."""
        return attributes.obj

    async def wait_for_dependency(self, _attributes: Attributes, /) -> bool:
        """After `mutate` has rejected a new object: waits for what it lacks, and returns whether that has appeared."""
        return False

    def validate(self, attributes: Attributes) -> None:
        """Raises an ApiError if the object may not be stored."""

    def validate_deletion(self, attributes: Attributes) -> None:
        """Raises an ApiError if the object may not be deleted."""

    async def reserve(self, attributes: Attributes) -> None:
        """The last step, which may wait: charges quota or calls a webhook. Raises an ApiError to reject."""

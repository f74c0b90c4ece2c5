"""Translates the names of nodes, namespaces and stand-in images between a scenario and a real cluster.

A scenario uses node-2 and the namespace `default`. On minikube that node is minikube-m02, and the replay has its own
namespace. This transport translates every string of every object in both directions, so that commands, expectations and
recordings are the same on both clusters. It also rejects writes outside the replay's namespaces.
"""

import re
from collections.abc import Mapping
from copy import copy
from typing import Any

import msgspec

from kubesim.api import json_codec
from kubesim.api.errors import ApiError
from kubesim.api.http_requests import HttpRequest
from kubesim.api.image_names import normalised
from kubesim.api.meta import field, with_fields
from kubesim.api.quantity import milli
from kubesim.api.resources import LEASES, NAMESPACES, NODES, PERSISTENT_VOLUMES, Resource
from kubesim.api.session import Session
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import APPLY_PATCH, Request, Response, Transport, WatchEvent, WatchStream
from kubesim.compare.real_cluster.errors import RefusedWriteError
from kubesim.compare.real_cluster.journal import Journal, name_of
from kubesim.compare.real_cluster.safety import RUN_LABEL
from kubesim.scenario.spec.replay import StandIn

DEFAULT = "default"
NODE_LEASES = "kube-node-lease"
WRITES = ("create", "update", "patch", "delete", "deletecollection")
QUESTIONS = ("authentication.k8s.io", "authorization.k8s.io")  # Reviews are POST requests, but change nothing.
NAME_LABEL = "kubernetes.io/metadata.name"  # Of every namespace.

# Where a name is replaced. A namespace also appears in the kubelet's `web_NAMESPACE(uid)` and in `web.NAMESPACE.svc`.
INSIDE_WORD = r"(?<=_){0}(?=\()|(?<![\w-]){0}(?=\.svc)"
ANY_WORD = r"(?<![\w.-]){0}(?![\w-]|\.\w)|" + INSIDE_WORD
AS_NAMESPACE = r'(?<="namespace":"){0}(?=")|(?<=assigned ){0}(?=/)|' + INSIDE_WORD
# `system:serviceaccount:NAMESPACE:app` and `web.NAMESPACE.svc`. The Service `kubernetes` stays in the real `default`.
IN_QUALIFIED_NAME = r"(?<=system:serviceaccount:){0}(?=:)|(?<=\.)(?<!kubernetes\.){0}(?=\.svc)"


class Substitutions(msgspec.Struct, frozen=True):
    """What a replay changes in a scenario's objects, besides the names of the nodes and of `default`."""

    namespaces: Mapping[str, str] = {}  # The real names of the namespaces that the scenario creates.
    stand_ins: Mapping[str, StandIn] = {}
    cpu_percent: int = 100
    values: Mapping[tuple[str, str], str] = {}  # By the name of a field and the scenario's value.


NO_SUBSTITUTIONS = Substitutions()


class Renaming:
    """Replaces names in strings. Only whole words match; `-` is part of a word, and so is a `.` inside one."""

    def __init__(self, names: Mapping[str, str], places: str = ANY_WORD) -> None:
        self._names = {old: new for old, new in names.items() if old != new}
        words = "|".join(sorted(map(re.escape, self._names), key=len, reverse=True))
        self._pattern = re.compile(places.format(f"(?:{words})")) if words else None

    def text(self, text: str) -> str:
        """Replaces the names in a string."""
        if self._pattern is None:
            return text
        return self._pattern.sub(lambda match: self._names[match[0]], text)

    def json(self, value: Any) -> Any:
        """Replaces the names in a JSON value. Returns the same object if it contains none."""
        if self._pattern is None:
            return value
        text = json_codec.dumps(value).decode()
        return json_codec.loads(self.text(text)) if self._pattern.search(text) else value


class RenamedTransport:
    """Translates names for a scenario. `nodes` maps its node names to the cluster's; `namespace` is the replay's.

    Without a namespace, namespaces are not translated and nothing can be written.
    """

    def __init__(
        self, inner: Transport, nodes: Mapping[str, str], namespace: str, run: str, *, may_disrupt: bool,
        journal: Journal | None = None, read_only: bool = False, substitutions: Substitutions = NO_SUBSTITUTIONS,
    ) -> None:  # fmt: skip
        self._inner = inner
        self._namespace = namespace
        self._run = run
        self._may_disrupt = may_disrupt
        self._journal = journal
        self._read_only = read_only or not namespace
        self._out = Renaming(nodes)
        self._substitutions = substitutions
        self._namespaces = {DEFAULT: namespace, **substitutions.namespaces} if namespace else {}
        self._qualified_names = Renaming(self._namespaces, IN_QUALIFIED_NAME)
        names = {**nodes, **substitutions.namespaces}
        if not read_only:
            names |= self._namespaces
        # Unlike a replay's namespace, one that is only recorded may be named like a Deployment, a label or an image.
        self._recorded_namespace = Renaming({namespace: DEFAULT} if read_only else {}, AS_NAMESPACE)
        for image, stand_in in substitutions.stand_ins.items():
            names[image] = stand_in.image
        back = {theirs: ours for ours, theirs in names.items()}
        for image, stand_in in substitutions.stand_ins.items():
            back[normalised(stand_in.image)] = normalised(image)  # As a container's status names it.
        self._back = Renaming(back)

    async def request(self, request: Request) -> Response:
        """Sends any request except a watch."""
        self._guard(request)
        outward = self._outward(request)
        try:
            if self._journal is not None and is_cluster_wide(request):
                await self._journal.about_to_write(outward)
            response = await self._inner.request(outward)
        except ApiError as error:
            error.message = self._back.text(error.message)  # A step's `refused` is matched against it.
            error.args = (error.message,)
            raise
        return msgspec.structs.replace(
            response,
            stored=None if response.stored is None else self._inward(response.stored),
            items=[self._inward(item) for item in response.items if self.shows(item)],
            status=self._back.json(response.status),
        )

    async def watch(self, request: Request) -> WatchStream:
        """Starts a watch."""
        return RenamedWatch(await self._inner.watch(self._outward(request)), self)

    async def connect(self, request: Request) -> Session:
        """Opens a stream to a process through the API server."""
        self._guard(request)
        return await self._inner.connect(self._outward(request))

    def over(self, inner: Transport) -> RenamedTransport:
        """The same translation and the same limits on another connection."""
        other = copy(self)
        other._inner = inner
        return other

    def http_outward(self, http: HttpRequest) -> HttpRequest:
        """A request for a path, with the cluster's names."""
        path = re.sub(f"/namespaces/{DEFAULT}(?=/|$)", f"/namespaces/{self._namespace}", http.path, count=1)
        return http._replace(path=self._out.text(path), query=[(key, self._out.text(text)) for key, text in http.query])

    def text_inward(self, text: str) -> str:
        """A text of the cluster, with the scenario's names."""
        return self._back.text(text)

    def event(self, event: WatchEvent) -> WatchEvent:
        """An event with the scenario's names."""
        return WatchEvent(event.type, self._inward(event.stored))

    def shows(self, stored: Stored) -> bool:
        """Whether the scenario sees an object. The PersistentVolumes of other namespaces' claims are hidden."""
        if stored.object.get("kind") != PERSISTENT_VOLUMES.kind or not self._namespace:
            return True
        return field(stored.object, "spec.claimRef.namespace") in (None, *self._namespaces.values())

    def _guard(self, request: Request) -> None:
        resource = request.resource
        if request.verb not in WRITES or resource.group in QUESTIONS:
            return
        if self._read_only:
            raise refusal(resource, "this connection is read-only")
        if resource.namespaced and request.namespace not in (*self._namespaces, self._namespace):
            raise refusal(resource, f'a replay may only write to its own namespace, not to "{request.namespace}"')
        if resource == NAMESPACES and name_of(request) in self._namespaces:
            if name_of(request) == DEFAULT and request.verb != "patch":
                raise refusal(resource, "a replay's own namespace holds its journal, and can only be patched")
        elif is_cluster_wide(request) and not self._may_disrupt:
            raise refusal(resource, "cluster-wide changes need --allow-disruption")
        elif resource == NAMESPACES and request.verb != "create":
            raise refusal(resource, "a replay may only change the namespaces in `replay.namespaces`")

    def _outward(self, request: Request) -> Request:
        resource = request.resource
        options = request.options
        name = self._out.text(request.name)
        body = self.substituted(self._out.json(request.body)) if self._namespace else request.body
        if resource == NAMESPACES:
            name = self._namespaces.get(request.name, request.name)
            if (given := field(body, "metadata.name")) in self._namespaces:
                body = with_fields(body, {"name": self._namespaces[given]}, "metadata")
        if needs_run_label(request) and isinstance(body, dict):
            body = with_run_label(body, self._run)
        return msgspec.structs.replace(
            request,
            name=name,
            namespace=self._namespace_of(request),
            body=body,
            options=msgspec.structs.replace(
                options,
                field_selector=self._selector_of(request),
                label_selector=self._out.text(options.label_selector),
            ),
        )

    def _selector_of(self, request: Request) -> str:
        """The translated field selector. A scenario that lists or watches namespaces sees only its own."""
        if request.resource == NAMESPACES and request.verb in ("list", "watch") and self._namespace:
            return f"metadata.name={self._namespace}"
        return self._out.text(request.options.field_selector)

    def _namespace_of(self, request: Request) -> str:
        """Maps the scenario's `default` to the replay's namespace. A request for all namespaces reads only that."""
        resource = request.resource
        given = request.namespace
        if not resource.namespaced or not self._namespace:
            return given
        if resource == LEASES and not given:
            return NODE_LEASES
        return self._namespaces.get(given or DEFAULT, given)

    def substituted(self, value: Any, key: str = "") -> Any:
        """Replaces the namespaces, images, storage and CPU amounts in a body with those of the replay."""
        if isinstance(value, list):
            return [self.substituted(part, key) for part in value]
        if isinstance(value, str) and key in ("namespace", "namespaces", NAME_LABEL):
            return self._namespaces.get(value, value)
        if isinstance(value, str):
            return self._substitutions.values.get((key, value)) or self._qualified_names.text(value)
        if not isinstance(value, dict):
            return value
        result = {name: self.substituted(part, name) for name, part in value.items()}
        if value.get("key") == NAME_LABEL and "values" in value:
            result["values"] = self.substituted(value["values"], NAME_LABEL)
        if stand_in := self._substitutions.stand_ins.get(str(value.get("image"))):
            result["image"] = stand_in.image
            if stand_in.command:
                result["command"] = stand_in.command
        percent = self._substitutions.cpu_percent
        if key in ("requests", "limits") and value.get("cpu") and percent < 100:
            result["cpu"] = f"{milli(value['cpu']) * percent // 100}m"
        return result

    def _inward(self, stored: Stored) -> Stored:
        obj: Object = self._back.json(self._recorded_namespace.json(stored.object))
        return stored if obj is stored.object else Stored(stored.revision, obj)


class RenamedWatch:
    """A watch whose events use the scenario's names."""

    def __init__(self, inner: WatchStream, names: RenamedTransport) -> None:
        self._inner = inner
        self._names = names

    async def next(self) -> list[WatchEvent]:
        """The next events."""
        while events := await self._inner.next():
            if shown := [self._names.event(event) for event in events if self._names.shows(event.stored)]:
                return shown
        return []

    def close(self) -> None:
        """Stops watching."""
        self._inner.close()


def is_cluster_wide(request: Request) -> bool:
    """Whether a request makes a cluster-wide change."""
    resource = request.resource
    return request.verb in WRITES and not resource.namespaced and resource.group not in QUESTIONS


def needs_run_label(request: Request) -> bool:
    """Whether a request sends a whole cluster-scoped object, other than a node that is already registered."""
    if not is_cluster_wide(request) or request.subresource:
        return False
    replaces = request.verb == "update" or request.patch_type == APPLY_PATCH
    return request.verb == "create" or (replaces and request.resource != NODES)


def with_run_label(obj: Object, run: str) -> Object:
    """Adds the replay's label to a cluster-scoped object, so that the cleanup can find it."""
    metadata = obj.get("metadata") or {}
    return {**obj, "metadata": {**metadata, "labels": {**(metadata.get("labels") or {}), RUN_LABEL: run}}}


def refusal(resource: Resource, why: str) -> RefusedWriteError:
    """The error for a rejected write."""
    return RefusedWriteError(f"{resource.qualified}: {why}")

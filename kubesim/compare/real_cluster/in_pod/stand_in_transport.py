"""Puts the stand-ins into the objects that a replay writes, and takes them out of those that it reads.

A stand-in's settings keep the fields that it replaces. So commands, expectations and recordings see the scenario's
containers, and a command such as `set image` works on them.
"""

from collections.abc import Callable

from msgspec.structs import replace

from kubesim.api import json_codec
from kubesim.api.image_names import default_pull_policy, normalised
from kubesim.api.meta import field, with_fields
from kubesim.api.session import Session
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import APPLY_PATCH, JSON_PATCH, Options, Request, Response, Transport, WatchEvent, WatchStream
from kubesim.compare.real_cluster.in_pod.container import COMMAND, IMAGE, NON_ROOT_UID, settings_variable
from kubesim.compare.real_cluster.in_pod.program import SETTINGS
from kubesim.compare.real_cluster.in_pod.stand_ins import CONTAINER_LISTS, StandIns, is_expected_to_end, templates_of

WORKLOADS = ("Pod", "ReplicationController", "ReplicaSet", "Deployment", "StatefulSet", "DaemonSet", "Job", "CronJob")
STATUS_LISTS = {"initContainers": "initContainerStatuses", "containers": "containerStatuses"}
Change = Callable[[Object, Object, str], Object]  # Gets a container, its template and the name of its list.


class StandInTransport:
    """A connection that uses the real cluster's names."""

    def __init__(self, inner: Transport, stand_ins: StandIns) -> None:
        self._inner = inner
        self._stand_ins = stand_ins

    async def request(self, request: Request) -> Response:
        """Sends any request except a watch."""
        response = await self._inner.request(await self._outward(request))
        stored = None if response.stored is None else _inward(response.stored)
        return replace(response, stored=stored, items=list(map(_inward, response.items)))

    async def watch(self, request: Request) -> WatchStream:
        """Starts a watch."""
        return StandInWatch(await self._inner.watch(request))

    async def connect(self, request: Request) -> Session:
        """Opens a stream to a process through the API server."""
        return await self._inner.connect(request)

    async def _outward(self, request: Request) -> Request:
        if request.resource.kind not in WORKLOADS or request.subresource:
            return request
        if request.verb in ("create", "update") or request.patch_type == APPLY_PATCH:
            return replace(request, body=with_stand_ins(request.body, self._stand_ins))
        return await self._whole_patch(request) if request.verb == "patch" else request

    async def _whole_patch(self, request: Request) -> Request:
        """A patch has only parts of a container, so a dry run shows whether its result needs other stand-ins."""
        tried = await self._object(replace(request, options=replace(request.options, dry_run=True)))
        before = await self._object(replace(request, verb="get", body=None, patch_type="", options=Options()))
        written = without_stand_ins(_with_lost_settings(tried, before))
        wanted = with_stand_ins(written, self._stand_ins)
        keeps_pod = request.resource.kind == "Pod" and tried["spec"] == before["spec"]
        if keeps_pod or wanted["spec"] == tried["spec"]:
            return request
        values = {f"/metadata/{key}": wanted["metadata"].get(key) or {} for key in ("labels", "annotations")}
        values["/spec"] = wanted["spec"]
        patch = [{"op": "add", "path": path, "value": value} for path, value in values.items()]
        return replace(request, patch_type=JSON_PATCH, body=patch)

    async def _object(self, request: Request) -> Object:
        stored = (await self._inner.request(request)).stored
        assert stored is not None, "a get or a patch returns its object"
        return stored.object


class StandInWatch:
    """A watch whose events have the scenario's containers."""

    def __init__(self, inner: WatchStream) -> None:
        self._inner = inner

    async def next(self) -> list[WatchEvent]:
        """The next events."""
        return [WatchEvent(event.type, _inward(event.stored)) for event in await self._inner.next()]

    def close(self) -> None:
        """Stops watching."""
        self._inner.close()


def with_stand_ins(obj: Object, stand_ins: StandIns) -> Object:
    """The object as the real cluster gets it."""

    def change(container: Object, template: Object, key: str) -> Object:
        settings = stand_ins.settings_for(container, template, ends=is_expected_to_end(obj, key, container))
        return container if settings is None else _as_stand_in(container, template, settings)

    return _with_containers(obj, change)


def without_stand_ins(obj: Object) -> Object:
    """The object as the scenario sees it."""
    restored = _with_containers(obj, lambda container, *_: _as_written(container))
    if restored is obj or obj.get("kind") != "Pod":
        return restored
    for key, name in STATUS_LISTS.items():
        pairs = zip(obj["spec"].get(key) or (), restored["spec"].get(key) or (), strict=True)
        images = {old["name"]: {"image": normalised(new["image"])} for old, new in pairs if old is not new}
        if statuses := [each | images.get(each["name"], {}) for each in field(obj, f"status.{name}") or ()]:
            restored = with_fields(restored, {name: statuses}, "status")
    return restored


def _inward(stored: Stored) -> Stored:
    obj = without_stand_ins(stored.object) if stored.object.get("kind") in WORKLOADS else stored.object
    return stored if obj is stored.object else Stored(stored.revision, obj)


def _with_containers(obj: Object, change: Change) -> Object:
    """Returns the same object if no container changes."""
    for path, template in templates_of(obj):
        for key in CONTAINER_LISTS:
            old = template["spec"].get(key) or []
            new = [change(each, template, key) if isinstance(each, dict) else each for each in old]
            if new != old:
                obj = with_fields(obj, {key: new}, *path, "spec")
    return obj


def _replacements(settings: Object) -> Object:
    """The fields of a stand-in, by their paths."""
    fields: Object = settings["fields"]
    return {"image": IMAGE, "command": COMMAND, "imagePullPolicy": "IfNotPresent"} | fields


def _as_stand_in(container: Object, template: Object, settings: Object) -> Object:
    replacements = _replacements(settings)
    security = (field(template, "spec.securityContext") or {}) | (container.get("securityContext") or {})
    if security.get("runAsNonRoot") and "runAsUser" not in security:  # The scenario's image may have a user.
        replacements["securityContext.runAsUser"] = NON_ROOT_UID
    originals = {path: field(container, path) for path in replacements} | settings["originals"]
    originals["imagePullPolicy"] = container.get("imagePullPolicy") or default_pull_policy(container["image"])
    variable = settings_variable(settings | {"originals": originals})
    return _with_variable(_with_paths(container, replacements), variable)


def _as_written(container: Object) -> Object:
    """Restores the fields of a stand-in, apart from those that a patch has changed."""
    if (variable := _variable_of(container)) is None:
        return container
    settings = json_codec.loads(variable["value"])
    replacements = _replacements(settings) | {"securityContext.runAsUser": NON_ROOT_UID}
    originals = {
        path: original
        for path, original in settings["originals"].items()
        if field(container, path) == replacements[path]
    }
    others = [each for each in container["env"] if each is not variable]
    return _with_paths(container, originals | {"env": others or None})


def _with_lost_settings(patched: Object, before: Object) -> Object:
    """A patch that replaces or removes `env` as a whole also removes the settings of a stand-in."""
    templates = (template for _, template in templates_of(before))
    earlier = {
        each["name"]: each for one in templates for key in CONTAINER_LISTS for each in one["spec"].get(key) or ()
    }

    def change(container: Object, *_: object) -> Object:
        variable = _variable_of(earlier.get(container["name"], {}))
        has_remains = container.get("image") == IMAGE or container.get("command") == COMMAND
        is_lost = has_remains and _variable_of(container) is None
        return _with_variable(container, variable) if variable and is_lost else container

    return _with_containers(patched, change)


def _variable_of(container: Object) -> Object | None:
    return next((each for each in container.get("env") or () if each["name"] == SETTINGS), None)


def _with_variable(container: Object, variable: Object) -> Object:
    return with_fields(container, {"env": [*(container.get("env") or ()), variable]})


def _with_paths(container: Object, values: Object) -> Object:
    """Sets the fields at dotted paths. None removes one."""
    for path, value in values.items():
        *parents, name = path.split(".")
        container = with_fields(container, {name: value}, *parents)
    return container

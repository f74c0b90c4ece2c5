"""Runs single syncs and event handlers of one workload controller, without an API server.

A test puts objects into the informer caches, calls `sync`, and compares the requests, Events and requeues. Writes do
not reach the caches unless the test calls `deliver`, so a stale cache is easy to set up.
"""

from datetime import UTC, datetime, timedelta

from kubesim.api.errors import NotFoundError
from kubesim.api.meta import merged, owner_reference, with_fields
from kubesim.api.resources import SERVED
from kubesim.api.stored import Stored
from kubesim.client.informer import Informers
from kubesim.controllers.controller import ControllerContext
from kubesim.controllers.ownership import SYNC_ERRORS

START = datetime(2024, 1, 13, 9, tzinfo=UTC)  # When every simulation starts.
NOW = START.timestamp()
LABELS = {"app": "web"}
KEY = "default/web"
RESOURCES = {resource.kind: resource for resource in SERVED}


def ago(seconds):
    return (START - timedelta(seconds=seconds)).strftime("%Y-%m-%dT%H:%M:%SZ")


def make(kind, name="web", *, owner=None, age=1000, deleted=False, metadata=None, **fields):
    """Builds an object whose UID is derived from its name."""
    resource = RESOURCES[kind]
    base = {"name": name, "uid": f"{kind}-{name}", "creationTimestamp": ago(age), "generation": 1, "labels": LABELS}
    if resource.namespaced:
        base["namespace"] = "default"
    if owner is not None:
        base["ownerReferences"] = [owner_reference(owner)]
    if deleted:
        base["deletionTimestamp"] = ago(0)
    return {"apiVersion": resource.api_version, "kind": kind, "metadata": base | (metadata or {}), **fields}


def template(image="v1", **spec):
    return {"metadata": {"labels": LABELS}, "spec": {"containers": [{"name": "c", "image": image}], **spec}}


def workload(kind, name="web", *, status=None, metadata=None, deleted=False, owner=None, age=1000, **spec):
    spec = {"selector": {"matchLabels": LABELS}, "template": template(), **spec}
    return make(kind, name, spec=spec, status=status or {}, metadata=metadata, deleted=deleted, owner=owner, age=age)


def pod(name, owner=None, *, phase="Running", ready=100, node="n1", labels=None, spec=None, status=None, **options):
    """Builds a Pod that has been ready for `ready` seconds, or is not ready if that is None."""
    status = {"phase": phase, **(status or {})}
    if ready is not None and phase == "Running":
        status["conditions"] = [{"type": "Ready", "status": "True", "lastTransitionTime": ago(ready)}]
    obj = make("Pod", name, owner=owner, spec={"nodeName": node, **(spec or {})}, status=status, **options)
    return with_fields(obj, labels or {}, "metadata", "labels")


def edit(obj, **metadata):
    return with_fields(obj, metadata, "metadata")


class RecordingQueue:
    def __init__(self):
        self.delays = {}

    def add(self, key):
        self.add_after(key, 0)

    def add_after(self, key, seconds):
        self.delays.setdefault(key, set()).add(round(seconds, 3))

    def add_rate_limited(self, key):
        self.delays.setdefault(key, set()).add("backoff")

    def seconds_until_added(self, key):
        return min(self.delays.get(key, [0]))


class Harness:
    """The controller's client and event recorder. `errors` maps the start of a request to the error that it gets."""

    name = "controller"

    def __init__(self, sim, controller_class, *objects):
        self.informers = Informers(sim, self)
        self.controller = controller_class(ControllerContext(sim, self, self.informers, self, None, queues=[]))
        self.controller.queue = RecordingQueue()
        self.live = {}
        self.errors = {}
        self.revision = 0
        self.put(*objects)

    def put(self, *objects):
        """Stores objects and delivers them. Returns the delays with which the event handlers enqueued each key."""
        for obj in objects:
            self.store(obj)
        return self.deliver()

    def remove(self, obj):
        del self.live[obj["kind"], Stored(0, obj).key]
        return self.deliver()

    def store(self, obj):
        """Stores an object without delivering it to the cache."""
        self.revision += 1
        stored = Stored(self.revision, edit(obj, resourceVersion=str(self.revision)))
        self.live[obj["kind"], stored.key] = stored
        return stored

    def deliver(self):
        self._clear()
        for _, informer in self.informers.all():
            items = [stored for (kind, _), stored in self.live.items() if kind == informer.resource.kind]
            informer.replace(items, self.revision)
        return self.controller.queue.delays

    async def sync(self, key=KEY):
        """Reconciles once, and returns the writes, such as `delete Pod a`. An error is kept in `error`."""
        self._clear()
        try:
            await self.controller.reconcile(key)
        except SYNC_ERRORS as error:
            self.error = error
        return self.writes

    def _clear(self):
        self.controller.queue.delays = {}
        self.writes = []
        self.bodies = []
        self.events = []
        self.error = None

    # -- results of the last sync ---------------------------------------------------------------------

    @property
    def requeues(self):
        return self.controller.queue.delays.get(KEY, set())

    @property
    def reasons(self):
        return [event.split(":")[0] for event in self.events]

    @property
    def status(self):
        return self.sent("status")[-1]["status"]

    def sent(self, prefix):
        return [body for write, body in zip(self.writes, self.bodies, strict=True) if write.startswith(prefix)]

    def names(self, prefix):
        return [write.split()[-1] for write in self.writes if write.startswith(prefix)]

    # -- what the controller calls --------------------------------------------------------------------

    def event(self, _, type_, reason, message):
        self.events.append(f"{type_} {reason}: {message}")

    async def get(self, resource, name, namespace=""):
        self._raise_error(f"get {resource.kind} {name}")
        if (stored := self.live.get((resource.kind, f"{namespace}/{name}"))) is None:
            raise NotFoundError(f'{resource.plural} "{name}" not found')
        return stored

    async def create(self, resource, obj, namespace=""):
        name = obj["metadata"].get("name") or f"{obj['metadata']['generateName']}{self.revision}"
        self._record(f"create {resource.kind} {obj['metadata'].get('name') or obj['metadata']['generateName']}", obj)
        obj = edit(obj, name=name, namespace=namespace, uid=f"new-{self.revision}", creationTimestamp=ago(0))
        return self.store({"status": {"phase": "Pending"}, **obj} if resource.kind == "Pod" else obj)

    async def update(self, resource, obj):
        self._record(f"update {resource.kind} {obj['metadata']['name']}", obj)
        return self.store(obj)

    async def update_status(self, _, obj):
        self._record("status", obj)
        return self.store(obj)

    async def patch(self, resource, name, patch, namespace=""):
        """Understands only the patches that add or remove all owner references or finalizers."""
        self._record(f"patch {resource.kind} {name}", patch)
        changes = dict(patch["metadata"])
        if changes.pop("$deleteFromPrimitiveList/finalizers", None):
            changes["finalizers"] = None
        if any("$patch" in reference for reference in changes.get("ownerReferences", ())):
            changes["ownerReferences"] = None
        return self.store(merged((await self.get(resource, name, namespace)).object, {"metadata": changes}))

    merge_patch = patch

    async def delete(self, resource, name, namespace="", **options):
        self._record(f"delete {resource.kind} {name}", options)
        await self.get(resource, name, namespace)
        del self.live[resource.kind, f"{namespace}/{name}"]

    def _record(self, request, body):
        self.writes.append(request)
        self.bodies.append(body)
        self._raise_error(request)

    def _raise_error(self, request):
        for prefix, error in self.errors.items():
            if request.startswith(prefix):
                raise error

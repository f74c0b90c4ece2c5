"""Adds requests and watches to the trace, for the picture. It does nothing unless `trace.details` asks for them.

`api_request` describes one request: its user, what authorized it, its admission plugins, its writes, the watchers that
received its event, and its status code or the stage that refused it. `api_watches` lists the watchers of each resource
whose watchers have changed. docs/reference/recordings.md lists the main fields.

Routine requests are left out unless they are forbidden: the reads of components, Leases and Events.
Upstream has no counterpart; the closest is the audit log.
"""

from collections.abc import Callable, Iterable
from typing import Any

from kubesim.api.errors import ApiError, ConflictError, NotFoundError
from kubesim.api.masking import MASK, QUOTED_PATCH
from kubesim.api.resources import EVENTS, LEASES, SECRETS, Resource
from kubesim.api.stored import Object
from kubesim.api.wire import BearerToken, ClientCertificate, Identity, Request, Response
from kubesim.apiserver.access import Authorizer, RequestContext
from kubesim.apiserver.auth.attributes import attributes_of
from kubesim.apiserver.auth.users import AUTHENTICATED, MASTERS, SERVICE_ACCOUNT_PREFIX, User
from kubesim.apiserver.rejection_log import is_dry_run, shorten
from kubesim.apiserver.request_progress import REQUEST, WATCHES, RequestProgress, Stage
from kubesim.apiserver.token_bucket import TokenBucket
from kubesim.apiserver.watch_cache import WatchCache
from kubesim.apiserver.watcher import Change, Watcher
from kubesim.sim import Simulation

READS = ("get", "list")
ROUTINE_RESOURCES = (EVENTS.plural, LEASES.plural)
CREDENTIALS: dict[type, str] = {ClientCertificate: "certificate", BearerToken: "token", Identity: "impersonation"}
IMPLIED_GROUPS = (AUTHENTICATED, "system:serviceaccounts")
POD_NAME = "authentication.kubernetes.io/pod-name"  # The Pod that a token is bound to.
OBSERVER = "observer"  # The client that records the run. It is no part of the cluster.
# Requests that write nothing are limited, because a client can send any number of them at one instant.
BURST = 200
REFILL_PER_SECOND = 5.0
PENDING_MAX = 256
WRITES_MAX = 5
NAMED_RECEIVERS_MAX = 3


class RequestTracer:
    """Traces the requests and watches of one API server. `caches` returns its watch caches."""

    def __init__(
        self, sim: Simulation, name: str, authorizer: Authorizer, caches: Callable[[], Iterable[WatchCache]]
    ) -> None:
        self.details = sim.trace.details
        self._sim = sim
        self._name = name
        self._authorizer = authorizer
        self._caches = caches
        self._bucket = TokenBucket(sim.clock, BURST, REFILL_PER_SECOND)
        # A write's response and its watch event come in either order. These hold the first of the two, by revision.
        self._responses: dict[int, Object] = {}
        self._events: dict[int, Object] = {}
        self._watches: dict[str, list[Object]] = {}  # As last emitted, by resource.
        self._changed_caches: dict[WatchCache, None] = {}

    # -- requests -------------------------------------------------------------------------------------

    def begin(self, context: RequestContext) -> None:
        """Starts to trace an authorized request, unless it is routine."""
        request = context.request
        if _is_routine(request, context.user):
            return
        reason = self._authorizer.decide(context.user, attributes_of(request)).reason
        binding = reason.removeprefix("RBAC: allowed by ").rpartition(" to ")[0]  # The user is recorded separately.
        allowed_by = binding or (MASTERS if MASTERS in context.user.groups else "Node")
        context.progress = RequestProgress(allowed_by, redacts=request.resource == SECRETS)

    def denied(self, request: Request, user: User | None, error: ApiError) -> None:
        """Records a request that failed authentication (`user` is None) or authorization."""
        if REQUEST in self.details:
            stage = Stage.AUTHENTICATION if user is None else Stage.AUTHORIZATION
            self._emit(_describe_request(request, user) | _describe_error(request, error, stage))

    def failed(self, request: Request, context: RequestContext, error: ApiError) -> None:
        """Records an authorized request that failed."""
        progress = context.progress
        if progress is None:
            return
        fields = _describe_request(request, context.user) | _describe_progress(progress)
        rejection = context.rejection if context.rejection and context.rejection.error is error else None
        stage = progress.stage
        if rejection is not None and rejection.plugin:
            fields["plugin"] = rejection.plugin
        elif isinstance(error, NotFoundError | ConflictError) or error.code >= 429 or request.verb in READS:
            stage = Stage.STORAGE  # The request was compared with the stored state, or etcd has failed.
        if rejection is not None:
            fields["rule"] = rejection.explanation.decision.rule.id
        if rejection is not None and not request.name:
            fields["name"] = shorten((rejection.obj.get("metadata") or {}).get("name") or "")
        self._emit(fields | _describe_error(request, error, stage))

    def succeeded(self, request: Request, context: RequestContext, response: Response) -> None:
        """Records a successful request, as soon as the watch cache has dispatched the event of its last write."""
        progress = context.progress
        if progress is None:
            return
        fields = _describe_request(request, context.user) | _describe_progress(progress)
        fields["code"] = response.code
        fields["name"] = context.request.name or (response.stored.name if response.stored else "")
        fields["warnings"] = [shorten(warning) for warning in response.warnings[:WRITES_MAX]]
        if request.verb == "list":
            fields["items"] = len(response.items)
        if not progress.writes:
            self._emit(fields)
            return
        revision = progress.writes[-1][0]
        if revision in self._events:
            self._emit(fields | self._events.pop(revision))
            return
        self._responses[revision] = fields
        if len(self._responses) > PENDING_MAX:
            self._emit(self._responses.pop(next(iter(self._responses))))

    def _emit(self, fields: Object) -> None:
        if not fields.get("writes"):
            if not self._bucket.has_token():
                return
            self._bucket.take()
        self._sim.trace.emit(REQUEST, **{name: value for name, value in fields.items() if value not in ("", [], {})})

    # -- watches --------------------------------------------------------------------------------------

    def dispatched(self, resource: Resource, change: Change, receivers: Iterable[Watcher]) -> None:
        """Notes the watchers that a change was sent to."""
        named: dict[str, list[str] | int] = {}
        for program, group in _group_by_program(receivers).items():
            hosts = list(filter(None, dict.fromkeys(watcher.client.partition("/")[2] for watcher in group)))
            named[program] = hosts if len(hosts) <= NAMED_RECEIVERS_MAX else len(hosts)
        fields: Object = {"watch_event": f"{change.event.type} {resource.kind}", "receivers": named}
        fields["watched"] = resource.qualified
        revision = change.stored.revision
        if revision in self._responses:
            self._emit(self._responses.pop(revision) | fields)
            return
        self._events[revision] = fields
        if len(self._events) > PENDING_MAX:
            del self._events[next(iter(self._events))]

    def watchers_changed(self, cache: WatchCache) -> None:
        """Notes that a watch has started or ended. A watch that is renewed at once changes nothing."""
        if WATCHES not in self.details:
            return
        if not self._changed_caches:
            self._sim.loop.call_at_end_of_instant(self._emit_changed_watches)
        self._changed_caches[cache] = None

    def emit_all_watches(self) -> None:
        """Emits the watchers of all resources, for a viewer that has just started."""
        if WATCHES in self.details:
            self._watches = {}
            self._changed_caches.update(dict.fromkeys(self._caches()))
            self._emit_changed_watches(complete=True)

    def _emit_changed_watches(self, *, complete: bool = False) -> None:
        changed = {}
        for cache in self._changed_caches:
            name = cache.resource.qualified
            watchers = _describe_watchers(cache.watchers())
            if watchers != self._watches.get(name, []):
                changed[name] = self._watches[name] = watchers
        self._changed_caches = {}
        if changed or complete:
            self._sim.trace.emit(WATCHES, server=self._name, resources=changed, complete=complete)


def _is_routine(request: Request, user: User) -> bool:
    if request.verb not in READS and request.resource.plural not in ROUTINE_RESOURCES:
        return False
    if request.user_agent == "kubectl":
        return False
    if user.name.startswith(SERVICE_ACCOUNT_PREFIX):
        is_component = user.name.startswith(f"{SERVICE_ACCOUNT_PREFIX}kube-system:")
    else:
        is_component = user.name.startswith("system:") or MASTERS in user.groups
    return is_component or request.verb not in READS


def _describe_request(request: Request, user: User | None) -> Object:
    resource = request.resource
    fields: Object = {
        "by": request.user_agent or (user.name if user else ""),
        "verb": request.verb,
        "api": resource.api_version,
        "kind": resource.kind,
        "resource": resource.plural,
        "subresource": shorten(request.subresource),
        "namespace": shorten(request.namespace),
        "name": shorten(request.name),
        "credential": CREDENTIALS.get(type(request.credential), ""),
    }
    if is_dry_run(request):
        fields["dry_run"] = True
    if user is not None:
        fields["user"] = user.name
        fields["groups"] = [group for group in user.groups if not group.startswith(IMPLIED_GROUPS)]
        fields["from_pod"] = next((values[0] for name, values in user.extra if name == POD_NAME and values), "")
    return fields


def _describe_progress(progress: RequestProgress) -> Object:
    fields: Object = {
        "allowed_by": progress.allowed_by,
        "writes": [list(each) for each in progress.writes[-WRITES_MAX:]],
    }
    fields["changed_by"] = list(progress.changed_by)
    if progress.is_validated:
        fields["validated"] = True
    return fields | {stage.value: plugins for stage, plugins in progress.plugins.items()}


def _describe_error(request: Request, error: ApiError, stage: Stage) -> Object:
    message = QUOTED_PATCH.sub(MASK, error.message) if request.resource == SECRETS else error.message
    return {"code": error.code, "reason": error.reason, "message": shorten(message), "refused_at": stage.value}


def _group_by_program(watchers: Iterable[Watcher]) -> dict[str, list[Watcher]]:
    """Groups watchers such as `kubelet/node-1` and `kubelet/node-2`."""
    groups: dict[str, list[Watcher]] = {}
    for watcher in watchers:
        program = watcher.client.partition("/")[0]
        if program != OBSERVER:
            groups.setdefault(program, []).append(watcher)
    return groups


def _describe_watchers(watchers: Iterable[Watcher]) -> list[Object]:
    described = []
    for program, group in sorted(_group_by_program(watchers).items()):
        entry: dict[str, Any] = {"client": program, "count": len({watcher.client for watcher in group})}
        selectors = {_generic_selector(watcher) for watcher in group}
        if "" not in selectors:
            entry["selector"] = shorten(selectors.pop()) if len(selectors) == 1 else "several selectors"
        described.append(entry)
    return described


def _generic_selector(watcher: Watcher) -> str:
    """Returns a watcher's selector. The name of its own node is replaced, so that all kubelets have the same one."""
    node = watcher.client.partition("/")[2]
    return watcher.selector.replace(f"={node}", "=NODE") if node else watcher.selector

"""The inside of the API server: one step for each request, and the open watches."""

from typing import Any, override

import msgspec

from kubesim.apiserver.auth.users import SERVICE_ACCOUNT_PREFIX
from kubesim.apiserver.request_progress import REQUEST, WATCHES
from kubesim.phrases import join_names
from kubesim.presentation.picture.actors import APISERVER, METHODS
from kubesim.presentation.picture.component import ComponentBuilder, Step
from kubesim.presentation.picture.request_stages import Fields, StageView, stages_of, status_of
from kubesim.sim import Record
from kubesim.sim.outages import OutageChange

REFUSAL = "refusal"
ROUTINE_CODES = (404, 409)  # Clients expect these, and handle them.
VERBS = {"deletecollection": "delete", "get": "read"}
SUBRESOURCE_VERBS = {"binding": "bind", "eviction": "evict", "scale": "scale"}
REFUSERS = {
    "authentication": "Authentication",
    "authorization": "Authorization",
    "validation": "Validation",
}


class RequestView(msgspec.Struct, frozen=True, omit_defaults=True):
    """The data of a step: one request, from its URL to its status code."""

    client: str
    method: str
    path: str
    status: str
    resource: str  # The resource whose watchers are shown.
    stages: dict[str, StageView]
    refused: bool = False
    minor: bool = False  # An accepted status update. While nothing happens, an earlier request is shown instead.
    rule: str = ""
    warnings: list[str] = []
    event: str = ""  # `ADDED Pod`
    receivers: dict[str, str] = {}  # By program, such as `kubelet`: which of its instances received the event.


class ApiServerBuilder(ComponentBuilder):
    """Builds the entries for `view_apiserver.js`: `watch/RESOURCE` with its watchers, `refusal` and `replicas`."""

    name = APISERVER
    events = (REQUEST, WATCHES)

    def __init__(self) -> None:
        super().__init__()
        self._watches: dict[str, dict[str, list[Any]]] = {}  # By server and resource.

    @override
    def on_record(self, record: Record) -> None:
        if record.event == REQUEST:
            step = step_of(record.fields)
            self.add_step(step)
            if "refused_at" in record.fields and record.fields["code"] not in ROUTINE_CODES:
                self.put(REFUSAL, {"t": record.time_ns / 1e9, "what": step.what, "why": step.why})
        else:
            self._update_watches(record.fields)

    @override
    def on_outages(self, change: OutageChange) -> None:
        if replicas := change.replicas.get(APISERVER):
            self.put("replicas", list(replicas))

    def _update_watches(self, fields: Fields) -> None:
        before = self._watches.get(fields["server"], {})
        self._watches[fields["server"]] = ({} if fields.get("complete") else before) | fields["resources"]
        for resource in before | fields["resources"]:
            watchers = [watcher for server in self._watches.values() for watcher in server.get(resource, ())]
            self.put(f"watch/{resource}", _merge_watchers(watchers) or None)


def _merge_watchers(watchers: list[Fields]) -> list[dict[str, Any]]:
    """Adds up the watchers of several API servers."""
    merged: dict[str, dict[str, Any]] = {}
    for watcher in watchers:
        earlier = merged.get(watcher["client"], {"count": 0})
        merged[watcher["client"]] = {**watcher, "count": earlier["count"] + watcher["count"]}
    return list(merged.values())


def step_of(fields: Fields) -> Step:
    """Builds the step of a request."""
    group = fields["api"].rpartition("/")[0]
    view = RequestView(
        client=name_client(fields),
        method=METHODS.get(fields["verb"], "GET"),
        path=path_of(fields),
        status=status_of(fields),
        resource=fields.get("watched") or f"{fields['resource']}.{group}".removesuffix("."),
        stages=stages_of(fields),
        refused="refused_at" in fields,
        minor=fields.get("subresource") == "status" and "refused_at" not in fields,
        rule=fields.get("rule", ""),
        warnings=fields.get("warnings", []),
        event=fields.get("watch_event", ""),
        receivers={program: _name_receivers(each) for program, each in fields.get("receivers", {}).items()},
    )
    revisions = [revision for revision, _, _ in fields.get("writes", ())]
    what, why = _headline_of(fields, view)
    return Step(APISERVER, what, why, view, revisions=revisions)


def name_client(fields: Fields) -> str:
    """Returns the user agent; for an application in a Pod, its ServiceAccount, which says more than `curl/8.17.0`."""
    user: str = fields.get("user", "")
    if fields.get("credential") == "token" and user.startswith(SERVICE_ACCOUNT_PREFIX):
        return f"ServiceAccount {user.rpartition(':')[2]}"
    return str(fields.get("by", "a client"))


def path_of(fields: Fields) -> str:
    """Returns the path of a request's URL."""
    is_collection = fields["verb"] == "create" and "subresource" not in fields
    parts = [
        "apis" if "/" in fields["api"] else "api",
        fields["api"],
        f"namespaces/{fields['namespace']}" if "namespace" in fields else "",
        fields["resource"],
        "" if is_collection else fields.get("name", ""),
        fields.get("subresource", ""),
    ]
    return "/" + "/".join(filter(None, parts)) + ("?watch=true" if fields["verb"] == "watch" else "")


def _name_receivers(receivers: list[str] | int) -> str:
    if isinstance(receivers, int):
        return f"{receivers} instances"
    return ", ".join(receivers)


def _describe_action(fields: Fields) -> str:
    """Returns words such as `create Pod web` or `update the status of Node node-1`."""
    subresource = fields.get("subresource", "")
    verb = VERBS.get(fields["verb"], fields["verb"])
    target = f"{fields['kind']} {fields['name']}" if "name" in fields else fields["resource"]
    if fields["resource"] == "bindings":
        return f"bind Pod {fields['name']}" if "name" in fields else "bind a Pod"
    if subresource in SUBRESOURCE_VERBS and verb != "read":
        return f"{SUBRESOURCE_VERBS[subresource]} {target}"
    if subresource == "status":
        return f"{verb} the status of {target}"
    return f"{verb} {target}/{subresource}" if subresource else f"{verb} {target}"


def _headline_of(fields: Fields, view: RequestView) -> tuple[str, str]:
    request = f"the request of {view.client} to {_describe_action(fields)}"
    if view.refused and fields["code"] == 404 and fields["refused_at"] == "storage":
        return f"The API server answers {request} with {view.status}", fields["message"]
    if view.refused:
        refuser = fields.get("plugin") or REFUSERS.get(fields["refused_at"], "The API server")
        return f"{refuser} rejects {request}", f"{view.status}: {fields['message']}"
    outcomes = []
    if "changed_by" in fields:
        outcomes.append(f"{join_names(fields['changed_by'])} changed the object.")
    if "writes" in fields:
        outcomes.append(f"etcd is now at revision {fields['writes'][-1][0]}.")
    if view.receivers:
        outcomes.append(f"The watch event goes to {join_names(list(view.receivers))}.")
    return f"The API server accepts {request}", " ".join(outcomes) or f"{view.status}. Nothing is written to etcd."

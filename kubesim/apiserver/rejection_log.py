"""Records rejected writes as decisions, and replaces each decision when it becomes outdated.

A rejected create has no object to ask about, so it is also recorded for the controller owner, such as the ReplicaSet.
The API server checks again only when the client retries, which can be minutes after the cause was fixed. So the log
follows the objects that each rejection depends on, and reports the rejection as outdated when one of them changes.

Upstream has no counterpart; the closest is the audit log.
"""

from typing import Any

import msgspec

from kubesim.api.meta import controller_of
from kubesim.api.stored import Object
from kubesim.api.wire import APPLY_PATCH, Request, Response
from kubesim.apiserver.access import API_SERVER_NAME, RequestContext
from kubesim.apiserver.explanation import Explanation, Rejection
from kubesim.apiserver.token_bucket import TokenBucket
from kubesim.sim import Decision, Effect, Rule, Simulation

# A token bucket limits the decisions that a flood of rejected requests can add.
BURST = 500
REFILL_PER_SECOND = 1.0
OPEN_MAX = 1000
DELETIONS = ("delete", "deletecollection")
NAME_LENGTH_MAX = 253
TEXT_LENGTH_MAX = 600

Slot = tuple[str, str, str]  # The subject, topic and part of a decision.


class OpenRejection(msgspec.Struct, frozen=True):
    """A recorded rejection that no later decision has replaced."""

    explanation: Explanation
    verb: str
    target: str
    superseded_by: tuple[str, ...]  # The objects for which an accepted request ends the rejection.


class RejectionLog:
    """The rejections of one cluster. Its API servers share it, so it also outlives a restart."""

    def __init__(self, sim: Simulation) -> None:
        self.open: dict[Slot, OpenRejection] = {}
        self._sim = sim
        self._by_object: dict[str, dict[Slot, None]] = {}  # The open rejections that a write can affect.
        self._bucket = TokenBucket(sim.clock, BURST, REFILL_PER_SECOND)

    def rejected(self, context: RequestContext, rejection: Rejection) -> None:
        """Records a rejection for the object of the request and, if it is a create, for its controller owner."""
        request = context.request
        metadata = rejection.obj.get("metadata") or {}
        name = request.name or metadata.get("name") or metadata.get("generateName") or ""
        if is_dry_run(request) or len(name) + len(request.namespace) > 2 * NAME_LENGTH_MAX:
            return
        kind = request.resource.kind
        is_create = request.verb == "create" and not request.name
        is_generated = is_create and not _requested_name(request) and bool(metadata.get("generateName"))
        if is_generated:
            name = metadata["generateName"][:NAME_LENGTH_MAX]
        subject = _subject(kind, request.namespace, name)
        target = f"a new {kind}" if is_generated else f"{kind} {name}"
        owner = _owner_subject(request.namespace, rejection.obj) if is_create else None
        if owner is not None:
            owner_kind, _, key = owner.partition(" ")
            for_owner = f"{target} for {owner_kind} {key.rpartition('/')[2]}"
            self._record(context, rejection.explanation, owner, kind, for_owner, superseded_by=(subject, owner))
        if name and not (is_generated and owner):
            self._record(context, rejection.explanation, subject, "", target, superseded_by=(subject,))

    def accepted(self, request: Request, response: Response) -> None:
        """Replaces the open rejections that a successful write has made outdated."""
        if is_dry_run(request):
            return
        kind = request.resource.kind
        written = [response.stored] if response.stored is not None else response.items
        is_deletion = request.verb in DELETIONS
        for stored in written:
            self._on_write(request, f"{kind} {stored.key}", None if is_deletion else stored.object)
            if request.verb == "create" and (prefix := stored.object["metadata"].get("generateName")):
                self._on_write(request, _subject(kind, stored.namespace, prefix), stored.object)
        if not written and request.name:
            self._on_write(request, _subject(kind, request.namespace, request.name), None)

    def _on_write(self, request: Request, written: str, obj: Object | None) -> None:
        wildcard = written.partition("/")[0] + "/*"
        for slot in self._by_object.get(written, {}) | self._by_object.get(wildcard, {}):
            rejection = self.open[slot]
            explanation = rejection.explanation
            subject, topic, part = slot
            values: dict[str, Any] = {"verb": rejection.verb, "target": rejection.target, "part": part}
            if written in explanation.depends_on or wildcard in explanation.depends_on:
                if obj is not None and explanation.still_applies is not None and explanation.still_applies(obj):
                    continue
                change = "has changed" if obj is None else explanation.change
                decision = OUTDATED[topic](changed=written, change=change, **values)
            elif part and written == subject:  # The owner. A change of its spec makes its controller sync again.
                if request.subresource == "status":
                    continue
                decision = OUTDATED[topic](changed=written, change="has changed", **values)
            elif request.verb in DELETIONS or _is_retry(_describe_verb(request), rejection.verb):
                decision = SUPERSEDED[topic](**values)
            else:
                continue
            self._close(slot)
            self._sim.decisions.resolve(API_SERVER_NAME, subject, decision)

    def _record(
        self,
        context: RequestContext,
        explanation: Explanation,
        subject: str,
        part: str,
        target: str,
        *,
        superseded_by: tuple[str, ...],
    ) -> None:
        request = context.request
        rule = explanation.decision.rule
        verb = _describe_verb(request)
        values = {name: shorten(value) for name, value in explanation.decision.values.items()}
        values |= {"verb": verb, "target": target, "client": context.by}
        slot = (subject, rule.topic, part)
        if not self._bucket.has_token():
            return
        count = self._sim.decisions.count
        self._sim.decisions.record(
            API_SERVER_NAME, subject, Decision(rule, values, explanation.decision.waits_for, part=part)
        )
        if self._sim.decisions.count > count:  # The decision log drops a repeat, so that is free.
            self._bucket.take()
        self._close(slot)
        if len(self.open) >= OPEN_MAX:
            self._close(next(iter(self.open)))
        self.open[slot] = OpenRejection(explanation, verb, target, superseded_by)
        for name in (*explanation.depends_on, *superseded_by):
            self._by_object.setdefault(name, {})[slot] = None

    def _close(self, slot: Slot) -> None:
        rejection = self.open.pop(slot, None)
        if rejection is None:
            return
        for name in dict.fromkeys((*rejection.explanation.depends_on, *rejection.superseded_by)):
            del self._by_object[name][slot]
            if not self._by_object[name]:
                del self._by_object[name]


def is_dry_run(request: Request) -> bool:
    """Whether a request is a dry run. A delete and an eviction can also say so in their DeleteOptions."""
    options = request.body if request.verb in DELETIONS else None
    if request.subresource == "eviction" and isinstance(request.body, dict):
        options = request.body.get("deleteOptions")
    return request.options.dry_run or (isinstance(options, dict) and bool(options.get("dryRun")))


def _requested_name(request: Request) -> str:
    name: str = (request.body.get("metadata") or {}).get("name") or ""
    return name


def _subject(kind: str, namespace: str, name: str) -> str:
    return f"{kind} {namespace}/{name}" if namespace else f"{kind} {name}"


def _owner_subject(namespace: str, obj: Object) -> str | None:
    owner = controller_of(obj) or {}
    kind = owner.get("kind", "")
    name = owner.get("name", "")
    if not kind or not name or len(kind) + len(name) > 2 * NAME_LENGTH_MAX:
        return None
    return _subject(kind, "" if kind == "Node" else namespace, name)  # A Node owns its mirror Pods.


def _describe_verb(request: Request) -> str:
    """Returns the words that complete `a request to … Pod web`."""
    if request.subresource in SUBRESOURCE_VERBS:
        return SUBRESOURCE_VERBS[request.subresource]
    if request.patch_type == APPLY_PATCH and not request.subresource:
        return "apply"
    verb = VERBS.get(request.verb, request.verb)
    return f"{verb} the {request.subresource} subresource of" if request.subresource else verb


def _is_retry(verb: str, rejected_verb: str) -> bool:
    return verb == rejected_verb or {verb, rejected_verb} <= {"create", "update", "apply"}


def shorten(value: Any) -> Any:
    """Cuts a long text, which may come from a client. Other values are returned as they are."""
    if isinstance(value, str) and len(value) > TEXT_LENGTH_MAX:
        return value[:TEXT_LENGTH_MAX] + "…"
    return value


VERBS = {"deletecollection": "delete", "patch": "update"}
SUBRESOURCE_VERBS = {"eviction": "evict", "binding": "bind", "scale": "scale", "resize": "resize"}

ADMISSION_OUTDATED = Rule(
    "admission.outdated",
    Effect.SETTLED,
    brief="{changed} {change} since the rejection",
    text="The API server rejected an earlier request to {verb} {target}, but {changed} {change} since then. The "
    "request is checked again when its client retries.",
)
ADMISSION_SUPERSEDED = Rule(
    "admission.superseded",
    Effect.SETTLED,
    brief="a later request was accepted",
    text="The API server rejected an earlier request to {verb} {target}, and has accepted a later request since then.",
)
EVICTION_OUTDATED = Rule(
    "eviction.outdated",
    Effect.SETTLED,
    brief="{changed} {change} since the refusal",
    text="The Eviction API refused an earlier request to evict {target}, but {changed} {change} since then. The "
    "request is checked again when its client retries.",
)
EVICTION_SUPERSEDED = Rule(
    "eviction.superseded",
    Effect.SETTLED,
    brief="deleted without an eviction",
    text="The Eviction API refused an earlier request to evict {target}. The Pod was then deleted directly, which "
    "ignores PodDisruptionBudgets.",
)
OUTDATED = {"admission": ADMISSION_OUTDATED, "eviction": EVICTION_OUTDATED}
SUPERSEDED = {"admission": ADMISSION_SUPERSEDED, "eviction": EVICTION_SUPERSEDED}

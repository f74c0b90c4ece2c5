"""The figure of one request, which passes the five stages of the API server like gates on its way to etcd."""

import re
from collections import deque
from collections.abc import Iterable, Sequence
from typing import Any, Literal, override

from msgspec.structs import replace

from kubesim.api.wire import DELETED
from kubesim.apiserver.request_progress import REQUEST, Stage
from kubesim.history.moment_order import Moment
from kubesim.history.narration.events import name_of
from kubesim.history.recording.moments import Write
from kubesim.presentation.figures.admission_check import AdmissionCheck, check_of, concealed, describe_check
from kubesim.presentation.figures.cluster_state import ClusterState, PodView, View, key_of
from kubesim.presentation.figures.figure import Figure, Focus, Frame, Message
from kubesim.presentation.picture.actors import METHODS
from kubesim.presentation.picture.apiserver import name_client, path_of
from kubesim.presentation.picture.request_stages import Fields, StageView, stages_of, status_of
from kubesim.sim import Record

# The gates in order, each with its name and the heading for a request that has passed it.
GATES: dict[str, tuple[str, str]] = {
    Stage.AUTHENTICATION: ("authentication", "Authenticated"),
    Stage.AUTHORIZATION: ("authorization", "Authorized"),
    Stage.MUTATING: ("mutating admission", "Not changed"),
    Stage.VALIDATION: ("validation", "Valid"),
    Stage.VALIDATING: ("validating admission", "Admitted"),
}
MARKS = ("client", *map(str, GATES), "etcd")  # A mark's index is the number of gates that a request tries to pass.
END = len(MARKS) - 1
REFUSED_AT = {stage: place for place, stage in enumerate(GATES)} | {Stage.DECODING: 2, Stage.STORAGE: len(GATES)}
RECENT_MAX = 200
ADDED_MAX = 3
PREFIXES = re.compile(r"^spec\.|\b[\w.]+\.io/")

GateState = Literal["closed", "passed", "skipped", "refused"]


class RequestState(View, frozen=True):
    """The state of the figure. The defaults are those of a recording without requests."""

    gates: list[GateState]
    number: int = 0  # Distinguishes one request from the next.
    client: str = ""
    verb: str = ""
    kind: str = ""
    position: int = 0  # The number of gates behind the request.
    sent: Sequence[str] = ()
    added: Sequence[str] = ()  # By mutating admission.
    is_dry_run: bool = False
    heading: str = ""  # The result of the latest stage.
    details: Sequence[str] = ()
    outcome: Literal["", "refused", "answered", "stored"] = ""
    pod: PodView | None = None  # As it was stored.
    reply: Message | None = None  # For a request that is shown all at once.
    check: AdmissionCheck | None = None
    is_deleted: bool = False  # From etcd. With finalizers, an update does that, and not the delete request.


class RequestFigure(Figure):
    """Shows the request that a stop selects, as far as the stage that it marks. Otherwise it shows a user's latest."""

    name = "request"
    events = (REQUEST,)
    marks = (*MARKS, "check")

    def __init__(self, cluster: ClusterState) -> None:
        super().__init__(cluster)
        self._requests: deque[tuple[int, Fields]] = deque(maxlen=RECENT_MAX)
        self._latest_of_user: tuple[int, Fields] | None = None
        self._writes: deque[Write] = deque(maxlen=RECENT_MAX)  # A request is recorded after its write.
        self._shown = RequestState(["closed"] * len(GATES))
        self._reached = (0, 0)  # The number of the request that is shown, and the index of its mark.

    @override
    def observe(self, moment: Moment) -> None:
        source = moment.source
        if isinstance(source, Write):
            self._writes.append(source)
        elif isinstance(source, Record) and source.event == REQUEST:
            self._requests.append((self._requests[-1][0] + 1 if self._requests else 1, source.fields))
            if _is_of_user(source.fields):
                self._latest_of_user = self._requests[-1]

    def _selected(self, focus: Focus) -> tuple[int, Fields]:
        if not focus.mark and not focus.objects and self._latest_of_user:
            return self._latest_of_user
        if focus.is_refusal:  # Its object can be the owner of a Pod that was never created.
            named = (each for each in reversed(self._requests) if "refused_at" in each[1])
        else:
            named = (each for each in reversed(self._requests) if _key_of(each[1]) in focus.objects)
        return next(named, self._requests[-1] if self._requests else (0, {}))

    @override
    def state(self, focus: Focus) -> RequestState:
        if focus.mark or focus.objects or not self._requests:
            return self._shown  # The requests before the selected one are not drawn.
        number, fields = self._selected(focus)
        mark = self._furthest_mark(number, focus)
        state = replace(self._state_at(number, fields, mark), check=self._check(focus, fields, mark))
        return replace(state, reply=_reply(fields)) if state.outcome else state

    def _furthest_mark(self, number: int, focus: Focus) -> int:
        """Returns how far a request may get. While the stages are a question's choices, it does not advance."""
        if focus.mark in MARKS:
            return MARKS.index(focus.mark)
        if focus.choices:
            return self._reached[1] if self._reached[0] == number else 0
        return END

    def _check(self, focus: Focus, fields: Fields, mark: int = END) -> AdmissionCheck | None:
        recent = (each for _, each in self._requests if _is_of_user(each))
        pending = self._write_of(fields) if mark < END else None
        check = check_of(self.cluster, focus.shown, fields, recent, pending)
        return concealed(check) if check and focus.is_asking else check

    @override
    def closing_frames(self, focus: Focus) -> Iterable[Frame]:
        number, fields = self._selected(focus)
        if not number:
            return []
        last = min(self._furthest_mark(number, focus), _last_mark(fields))
        first = min(self._reached[1] + 1, last) if self._reached[0] == number else 0
        states = [
            replace(self._state_at(number, fields, mark), check=self._check(focus, fields, mark))
            for mark in range(first, last + 1)
        ]
        self._shown = states[-1]
        self._reached = (number, last)
        frames = [Frame(self.cluster.now, state) for state in states if focus.mark or focus.objects]
        if frames and self._shown.outcome:
            frames.append(Frame(self.cluster.now, self._shown, [_reply(fields)]))
        return frames

    def _state_at(self, number: int, fields: Fields, mark: int) -> RequestState:
        stages = stages_of(fields)
        mark = min(mark, _last_mark(fields))
        is_over = mark == _last_mark(fields)
        is_refused = is_over and "refused_at" in fields
        position = min(mark - is_refused, len(GATES))
        gates: list[GateState] = [
            "closed" if place >= position else "passed" if stage in stages else "skipped"
            for place, stage in enumerate(GATES)
        ]
        if is_refused and fields["refused_at"] in GATES:
            gates[position] = "refused"
        write = self._write_of(fields)
        is_stored = is_over and not is_refused and "writes" in fields
        is_pod = is_stored and write is not None and write.change.verb != DELETED and write.change.kind == "Pod"
        heading, details = _refusal(fields) if is_refused else _result(fields, stages, mark)
        return RequestState(
            gates,
            number,
            _client_of(fields),
            fields["verb"],
            fields["kind"],
            position,
            _sent(fields, write),
            _added(fields) if position > REFUSED_AT[Stage.MUTATING] else [],
            bool(fields.get("dry_run")),
            heading,
            details,
            "refused" if is_refused else "stored" if is_stored else "answered" if is_over else "",
            self.cluster.pod_view(key_of(write), write.change.object) if write and is_pod else None,
            is_deleted=is_stored and fields["writes"][-1][1] != "put",
        )

    def _write_of(self, fields: Fields) -> Write | None:
        revision = fields["writes"][-1][0] if "writes" in fields else None
        return next((each for each in reversed(self._writes) if each.change.revision == revision), None)

    @override
    def highlighted(self, focus: Focus) -> Sequence[str]:
        if focus.mark == "check":
            return (focus.mark,)
        if self._shown.outcome == "answered":  # Nothing was written to etcd.
            return ("result",)
        return (MARKS[self._reached[1]],) if self._requests else ()

    @override
    def stands_for(self, part: str, focus: Focus) -> bool:
        number, fields = self._selected(focus)
        return bool(number) and _key_of(fields) in focus.objects

    @override
    def values(self, focus: Focus) -> dict[str, Any]:
        number, fields = self._selected(focus)
        if not number:
            return {}
        revision = fields["writes"][-1][0] if "writes" in fields else None
        check = self._check(focus, fields)
        stored = {"stored_pods": [pod.key for pod in check.stored]} if check else {}
        return {"client": _client_of(fields), "status": status_of(fields), "revision": revision, **stored}

    @override
    def describe(self, state: RequestState, focus: Focus) -> str:
        if not state.number:
            return "No request has been recorded."
        passed = [name for (name, _), gate in zip(GATES.values(), state.gates, strict=True) if gate == "passed"]
        sentences = [
            f"{state.client} sends a request to the API server: {', '.join(state.sent)}",
            f"It has passed {', '.join(passed)}" if passed else "",
            f"Admission has added {'; '.join(state.added)}" if state.added else "",
            f"{state.heading}: {', '.join(state.details)}" if state.heading else "",
            describe_check(state.check) if state.check else "",
        ]
        return " ".join(f"{each}." for each in sentences if each)


def _is_of_user(fields: Fields) -> bool:
    return fields.get("by") == "kubectl" or not fields.get("user", "").startswith("system:")


def _key_of(fields: Fields) -> str:
    return name_of(fields["kind"], fields.get("name", ""), fields.get("namespace", ""))


def _client_of(fields: Fields) -> str:
    is_impersonated = fields.get("credential") == "impersonation" and "user" in fields
    return str(fields["user"]) if is_impersonated else name_client(fields).removeprefix("ServiceAccount ")


def _reply(fields: Fields) -> Message:
    return Message("reply", "error" if "refused_at" in fields else "response", status_of(fields))


def _last_mark(fields: Fields) -> int:
    return REFUSED_AT.get(fields["refused_at"], len(GATES)) + 1 if "refused_at" in fields else END


def _sent(fields: Fields, write: Write | None) -> list[str]:
    """The request line, and the name in the body. The API server does not read the body of an unauthorized request."""
    lines = [f"{METHODS.get(fields['verb'], 'GET')} {path_of(fields)}"]
    if fields["verb"] != "create" or "subresource" in fields or "name" not in fields:
        return lines
    prefix = write and write.change.object["metadata"].get("generateName")
    return [*lines, f"generateName: {prefix}" if prefix else f"name: {fields['name']}"]


def _added(fields: Fields) -> list[str]:
    """The first change of each plugin, such as `tolerations: not-ready, unreachable`."""
    changes = [done[0] for plugin in fields.get("changed_by", ()) if (done := fields.get("mutating", {}).get(plugin))]
    if len(changes) > ADDED_MAX:
        changes[ADDED_MAX - 1 :] = [f"changes of {len(changes) - ADDED_MAX + 1} more plugins"]
    return [re.sub(r" \+?= ", ": ", PREFIXES.sub("", each), count=1) for each in changes]


def _refusal(fields: Fields) -> tuple[str, list[str]]:
    stage = fields["refused_at"]
    refuser = fields.get("plugin") or GATES.get(stage, ("",))[0]
    return f"Refused by {refuser}" if refuser else f"Failed in {stage}", [fields["message"]]


def _result(fields: Fields, stages: dict[str, StageView], mark: int) -> tuple[str, list[str]]:
    """The heading and the details for a request that has passed the stage with this mark."""
    if mark == END and "writes" in fields:
        revision, operation, key = fields["writes"][-1]
        return "Stored in etcd" if operation == "put" else "Deleted from etcd", [key, f"at revision {revision}"]
    stage = Stage.STORAGE if mark == END else MARKS[mark]
    view = stages.get(stage)
    if view is None:
        return "", []
    if view.state == "changed":
        return "Changed by these plugins", list(fields["changed_by"])
    if stage == Stage.VALIDATING and stage in fields:
        return "Admitted by these plugins", list(fields[stage])
    return "Not stored" if mark == END else GATES[stage][1], [view.text] if view.text else []

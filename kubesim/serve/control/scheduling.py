"""Control API for `explain-schedule`: explains a Pod's scheduling attempts from the history in etcd."""

from collections.abc import Sequence
from itertools import takewhile

from kubesim.api.errors import BadRequestError, ExpiredError, NotFoundError
from kubesim.api.resources import PODS, Resource
from kubesim.api.stored import Object, Stored
from kubesim.apiserver.storage import etcd_prefix
from kubesim.cluster import SimCluster
from kubesim.history.recording import ATTEMPT, ATTEMPT_SUMMARY, latest_scheduling_results, scheduling_history_of
from kubesim.history.stored_past import decode_if_object
from kubesim.sim import Record
from kubesim.sim.blocking_work import off_loop

EXPLAINED_MAX = 10  # Only a Pod's latest attempts are explained, unless a specific one is requested.
FORGOTTEN = "the history no longer has the cluster's state at that time; `kubesim start --history` raises the limit"


def list_attempts(cluster: SimCluster) -> list[Object]:
    """Every Pod with scheduling attempts, their number and the result."""
    return latest_scheduling_results(record.fields for record in _attempts(cluster))


async def explain_schedule(cluster: SimCluster, namespace: str, name: str, number: int | None = None) -> Object:
    """Explains the attempts for a Pod (the latest one with this name), or only the attempt with this number."""
    key = f"{namespace}/{name}"
    records = [record for record in _attempts(cluster) if record.fields["pod"] == key]
    stored = cluster.get(PODS, key)
    if stored is None and not records:
        raise NotFoundError(
            f'there is no Pod "{name}" in the namespace "{namespace}", and no scheduling attempt for it'
        )
    uid = records[-1].fields["uid"] if stored is None else stored.uid
    records = [record for record in records if record.fields["uid"] == uid]
    shown = [record for record in records if number in (None, record.fields["attempt"])]
    if number is not None and not shown:
        raise NotFoundError(f'the Pod "{name}" has no attempt {number}; {_how_many(records)}')
    attempts = []
    for place, record in enumerate(shown):
        explained = number is not None or place >= len(shown) - EXPLAINED_MAX
        attempts.append(await _explain(cluster, record) if explained else _facts(record))
    return scheduling_history_of(key, None if stored is None else stored.object, attempts)


async def explain_asked(cluster: SimCluster, body: Object) -> Object:
    """Handles the request {"namespace", "pod", "attempt"}."""
    number = body.get("attempt")
    if number is not None and (isinstance(number, bool) or not isinstance(number, int) or number < 1):
        raise BadRequestError(f"attempt must be a positive integer, not {number}")
    return await explain_schedule(cluster, str(body.get("namespace") or "default"), str(body.get("pod") or ""), number)


async def last_attempt(cluster: SimCluster, body: Object) -> Object:
    """The last attempt for the Pod {"uid"}, as the panel draws it. The body can have a position (`position.py`)."""
    from kubesim.presentation.picture.scheduling_attempt import attempt_view
    from kubesim.serve.control.position import history_at

    records = [record for record in _attempts(cluster) if record.fields["uid"] == body.get("uid")]
    if "seconds" in body:
        until_ns = history_at(cluster, body).now_ns
        records = [record for record in records if record.time_ns <= until_ns]
        if (revision := body.get("revision")) is not None:
            records = [record for record in records if record.after < revision]
    if not records:
        return {"attempt": None}
    attempt = dict(records[-1].fields) | await _explain(cluster, records[-1], from_store=True)
    return {"attempt": attempt_view(attempt) | {"t": attempt["t"]}}


async def _explain(cluster: SimCluster, record: Record, *, from_store: bool = False) -> Object:
    """One attempt, with its table if the history still has the cluster's state at that time.

    With `from_store`, it sends no requests. So it leaves the run unchanged, and needs no API server.
    """
    from kubesim.scheduler.explain.past_attempt import PastAttempt

    story = _facts(record)
    if "seen" not in record.fields:
        return story
    if "table" in story and cluster.scheduler_configuration.extenders:  # Only this table has their responses.
        return story
    past = PastAttempt(cluster.scheduler_configuration, record.fields)
    listed: dict[Resource, Sequence[Stored]] = {}
    try:
        for resource, revision in past.needs().items():
            if from_store:
                listed[resource] = await _stored_at(cluster, revision, resource)
            else:
                listed[resource] = (await cluster.at(revision, resource)).items
    except ExpiredError:
        summary = {key: record.fields[key] for key in ("rejected", "scores") if key in record.fields}
        return story | summary | {"forgotten": FORGOTTEN}
    past.fill(listed, list(takewhile(lambda each: each is not record, _attempts(cluster))))
    table = past.table(listed)
    return story if table is None else story | {"table": table}


async def _stored_at(cluster: SimCluster, revision: int, resource: Resource) -> list[Stored]:
    store = cluster.etcd.store
    if not store.compacted_revision <= revision <= store.revision:
        raise ExpiredError(FORGOTTEN)
    view = store.view()
    prefix = etcd_prefix(resource).encode()
    return await off_loop(lambda: [stored for kv in view.range(prefix, revision) if (stored := decode_if_object(kv))])


def _facts(record: Record) -> Object:
    fields = {key: value for key, value in record.fields.items() if key not in ATTEMPT_SUMMARY}
    return {"t": round(record.time_ns / 1e9, 6), **fields}


def _attempts(cluster: SimCluster) -> list[Record]:
    return [record for record in cluster.sim.trace.records if record.event == ATTEMPT]


def _how_many(records: Sequence[Record]) -> str:
    last = max((record.fields["attempt"] for record in records), default=0)
    return f"the last is {last}" if last else "there has been no attempt yet"

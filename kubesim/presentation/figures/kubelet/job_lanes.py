"""The groups of the Job controller and the CronJob controller: a bar for each Pod of a Job, or Job of a CronJob."""

import math
from collections.abc import Iterable, Iterator, Sequence
from datetime import datetime, timedelta

from msgspec.structs import replace

from kubesim.api.cron import EverySchedule, Schedule, parse_schedule
from kubesim.api.services import CRON_JOB_SCHEDULED_TIMESTAMP
from kubesim.controllers.cron_job_schedule import format_rfc3339
from kubesim.phrases import format_duration
from kubesim.presentation.figures.job_counts import count_terminated
from kubesim.presentation.figures.kubelet.cluster_history import ClusterHistory, JobHistory, PodHistory
from kubesim.presentation.figures.kubelet.container_history import due_of
from kubesim.presentation.figures.kubelet.subject import Subject, restarts_in_place
from kubesim.presentation.figures.kubelet.views import DIGITS, Action, Bracket, Check, Exit, Group, Lane, Result, Span
from kubesim.presentation.picture.entries import short
from kubesim.sim import DecisionRecord

HOSTS = ("controller-manager", "control-plane")
PARALLEL_MAX = 3
TALLY_MAX = 7
TIMES_MAX = 8  # Of a schedule, before the present and after it.
LATE_SECONDS = 2
PENDING_SECONDS_MIN = 5  # A shorter wait for the first container is not drawn separately.
Bar = tuple[list[Span], Exit | None]


def job_groups(history: ClusterHistory, subject: Subject) -> Iterator[Group]:
    """Yields a group for each controller that the subject needs."""
    cron_jobs = history.cluster.of_kind("CronJob")
    schedules = [lane for key in subject.jobs if key in cron_jobs for lane in _cron_job_lanes(history, key)]
    jobs = [lane for key in subject.jobs if key in history.jobs for lane in _job_lanes(history, key)]
    outages = [span for host in HOSTS for span in history.outages.get(host, ())]
    down = ["actor"] if any(map(history.outage, HOSTS)) else []
    for actor, lanes in (("CronJob controller", schedules), ("Job controller", jobs)):
        if lanes:
            yield Group(actor, "in the controller manager", lanes, actor, outages=outages, down=down)


def time_of_day(history: ClusterHistory, subject: Subject) -> float | None:
    """Returns the seconds since midnight at time 0, if the subject has a schedule."""
    for record in filter(None, map(history.schedules.get, subject.jobs)):
        origin = _origin(record)
        return (origin - origin.replace(hour=0, minute=0, second=0, microsecond=0)).total_seconds()
    return None


def _job_lanes(history: ClusterHistory, key: str) -> list[Lane]:
    job = history.jobs[key]
    colour = job.pods[0].view.colour if job.pods else 0
    observed = [pod for pod in job.pods if not (pod.is_initial and pod.finished == pod.created)]
    first, *others = _pack(Lane(key, key, colour=colour, is_gone=job.deleted is not None), map(_attempt, observed))
    exits = [*first.exits, *filter(None, [job.result])]
    if job.deleted is not None:
        exits.append(Exit(job.deleted, "deleted", is_failure=True))
    letters: dict[float, list[str]] = {}
    for pod in job.pods:
        if not pod.is_initial:
            letters.setdefault(pod.created, []).append(pod.view.letter)
    actions = [
        Action("start", at, f"Pod {each[0]}" if len(each) == 1 else f"{len(each)} Pods") for at, each in letters.items()
    ]
    detail, tally = _tally(history, key, job)
    has_failed = job.result is not None and job.result.is_failure  # The reason takes the place of the TTL.
    spans = [*first.spans, *(wait for wait in job.waits if not (has_failed and wait.is_minor))]
    first = replace(first, name=short(key), detail=detail, tally=tally, spans=spans, exits=exits, actions=actions)
    return [first, *others]


def _pod_spans(pod: PodHistory) -> list[Span]:
    ended = next(iter(pod.deletions), None) if pod.finished is None else pod.finished
    span = Span("running", pod.created, ended, f"Pod {pod.view.letter}", pod.view.letter)
    runs = (run for each in pod.containers.values() for run in each.runs)
    first = min(runs, key=lambda run: run.began, default=None)
    if first is None:
        return [replace(span, kind="starting")]
    if first.number or not first.is_recorded or first.began - pod.created < PENDING_SECONDS_MIN:
        return [span]
    return [Span("starting", pod.created, first.began, "Pending"), replace(span, began=first.began)]


def _attempt(pod: PodHistory) -> Bar:
    spans = _pod_spans(pod)
    if pod.finished is None:
        return spans, None
    if pod.object["status"]["phase"] == "Succeeded":
        return spans, Exit(pod.finished, "")
    containers = (each for each in pod.containers.values() if not each.is_sidecar)
    code = next((run.code for each in containers for run in each.runs[-1:] if run.code), None)
    return spans, Exit(pod.finished, f"exit {code}" if code else "failed", is_failure=True)


def _tally(history: ClusterHistory, key: str, job: JobHistory) -> tuple[str, Sequence[Result]]:
    """Counts the failures towards the Job's limit if there are any, and otherwise its completions."""
    spec = job.object.get("spec") or {}
    failed = count_terminated(history.cluster, key, job.object, "Failed")
    result: Result = "passed"
    count = count_terminated(history.cluster, key, job.object, "Succeeded")
    total = spec.get("completions", spec.get("parallelism", 1))
    word = "succeeded"
    counts_pods = not any(map(restarts_in_place, job.pods[:1]))
    if counts_pods and failed and not count and "backoffLimitPerIndex" not in spec:
        result = "failed"
        count = failed
        total = spec.get("backoffLimit", 6) + 1
        word = "tries failed"
    places = range(total if total <= TALLY_MAX else 0)
    return f"{count} of {max(count, total)} {word}", [result if place < count else "due" for place in places]


def _pack(blank: Lane, bars: Iterable[Bar]) -> list[Lane]:
    """Puts each bar in the first lane that is free."""
    rows: list[list[Bar]] = [[]]
    for spans, end in bars:
        free = (row for row in rows if not row or _end_of(row[-1]) <= spans[0].began)
        if (row := next(free, None)) is None:
            rows.append(row := [])
        row.append((spans, end))
    lanes = []
    for place, row in enumerate(rows[:PARALLEL_MAX]):
        spans = [span for parts, _ in row for span in parts]
        lanes.append(replace(blank, key=f"{blank.key} {place}", spans=spans, exits=[end for _, end in row if end]))
    if len(rows) > PARALLEL_MAX:
        lanes[-1] = replace(lanes[-1], detail="and more in parallel")
    return lanes


def _end_of(bar: Bar) -> float:
    spans, _ = bar
    return spans[-1].ended or math.inf


def _cron_job_lanes(history: ClusterHistory, key: str) -> list[Lane]:
    jobs = history.scheduled_jobs.get(key, [])
    record = history.schedules.get(key)
    if record is None:  # Without the controller's decisions, only the Jobs are known.
        return _pack(Lane(key, key, short(key), colour=1), map(_job_bar, jobs))
    times = _scheduled_times(record, history.now)
    actions = []
    for job in jobs:
        stamp = (job.object["metadata"].get("annotations") or {}).get(CRON_JOB_SCHEDULED_TIMESTAMP)
        due = next((at for at, time in times.items() if format_rfc3339(time) == stamp), None)
        if due is not None:
            actions.append(Action("start", job.created, due=due))
    started = {action.due for action in actions}
    checks = [Check("passed" if at in started else "due", at, f"{time.hour}:{time:%M}") for at, time in times.items()]
    late = [
        Bracket("deadline", each.due, each.at, f"{format_duration(round(each.at - each.due))} late")
        for each in actions
        if each.due is not None and each.at - each.due > LATE_SECONDS
    ]
    since = record.time_ns / 1e9 if due_of(record) in times else min(times, default=0)
    # A Job that finished before the history began has no duration.
    recent = [job for job in jobs if job.result is None or job.result.at > max(since, job.created)]
    first, *others = _pack(Lane(key, key, colour=1), map(_job_bar, recent))
    # An empty span makes the axis begin where the schedule did.
    waiting = [Span("neutral", record.time_ns / 1e9, record.time_ns / 1e9)] if due_of(record) in times else []
    first = replace(first, spans=[*waiting, *first.spans], actions=actions, checks=checks, brackets=late[-1:])
    return [replace(first, name=short(key), detail=record.values["schedule"]), *others]


def _job_bar(job: JobHistory) -> Bar:
    if job.result is None:
        return [Span("running", job.created, job.deleted, "Job")], None
    label = "failed" if job.result.is_failure else "done"
    return [Span("running", job.created, job.result.at, "Job")], replace(job.result, label=label, outcome="")


def _origin(record: DecisionRecord) -> datetime:
    """Returns the date and time at which the run began, in the time zone of a schedule."""
    return datetime.fromisoformat(record.values["next_run"]) - timedelta(seconds=due_of(record))


def _scheduled_times(record: DecisionRecord, now: float) -> dict[float, datetime]:
    """Returns the times of a schedule around the present, by their seconds since the start of the run."""
    zone = record.values["time_zone"]
    schedule = parse_schedule(record.values["schedule"], "" if "TZ=" in record.values["schedule"] else zone)
    origin = _origin(record)
    first = datetime.fromisoformat(record.values["next_run"])
    time: datetime | None = _first_drawn_time(schedule, first, origin + timedelta(seconds=now))
    times: dict[float, datetime] = {}
    while time is not None and len(times) < 2 * TIMES_MAX:
        times[round((time - origin).total_seconds(), DIGITS)] = time.astimezone(first.tzinfo)
        time = schedule.next(time)
    return times


def _first_drawn_time(schedule: Schedule, first: datetime, present: datetime) -> datetime:
    """A schedule can be irregular and only runs forwards, so this looks further back until it has enough past times."""
    unit = timedelta(seconds=schedule.seconds if isinstance(schedule, EverySchedule) else 60)
    reach = TIMES_MAX
    while True:
        skipped = (present - first) // unit - reach
        time = schedule.next(first + skipped * unit) if skipped > 0 else first
        past = []
        while time is not None and time <= present:
            past.append(time)
            time = schedule.next(time)
        if len(past) >= TIMES_MAX or skipped <= 0:
            return min(past[-TIMES_MAX:], default=first)
        reach *= 2

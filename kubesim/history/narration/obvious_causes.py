"""Decides whether the cause of a line adds information. The printed narration omits one that does not."""

from collections.abc import Iterable

from kubesim.history.narration.events import Event, FactPattern, Line, What, Why, reason

LONG_WAIT_SECONDS = 10.0  # After this long, the reader no longer connects an effect with its cause.
READINESS_PROBE = reason(Why.TIMER, timer="kubelet/readiness-probe")

# Pairs of an effect and a change to another object that it ordinarily follows.
ORDINARY_STEPS = (
    (FactPattern("Endpoints EndpointSlice", What.CREATED), FactPattern("Service", What.CREATED)),
    (FactPattern("EndpointSlice", What.ENDPOINTS_COUNTED), FactPattern("Pod", What.POD_READY, What.PHASE_CHANGED)),
    (
        FactPattern("Deployment", What.CONDITION_CHANGED, type="Progressing"),
        FactPattern("ReplicaSet", What.PODS_COUNTED, What.SCALED),
    ),
    (FactPattern("Job", What.CONDITION_CHANGED), FactPattern("Pod", What.POD_ENDED, phase="Succeeded")),
)


class ObviousCauses:
    """Marks the lines whose cause is obvious, or was given for the same objects at the same time."""

    def __init__(self) -> None:
        self._seconds = 0.0
        self._given: set[tuple[tuple[str, ...], str]] = set()  # Only used for membership tests.

    def mark(self, line: Line, events: Iterable[Event]) -> Line:
        """Returns the next line of the narration, with `obvious` set."""
        if line.seconds != self._seconds:
            self._seconds = line.seconds
            self._given.clear()
        key = (line.objects, line.because)
        is_obvious = key in self._given or all(map(has_obvious_cause, events))
        self._given.add(key)
        return line._replace(obvious=is_obvious and bool(line.because))


def has_obvious_cause(event: Event) -> bool:
    """Whether the cause only restates the line, the object's previous line, or an ordinary next step."""
    effect = event.fact
    because = event.because
    if because.decision is not None:
        return False
    is_report = effect.what is What.REPORTED  # Its message gives the reason.
    if because.reasons == READINESS_PROBE:
        return effect.what is not What.POD_UNREADY
    if not because.facts:
        return is_report and any(each.why is Why.TIMER for each in because.reasons)
    if because.seconds >= LONG_WAIT_SECONDS:
        return False
    trigger = because.facts[0]
    if is_report or any(each.object == effect.object for each in because.facts):
        return True
    return any(step.matches(effect) and previous.matches(trigger) for step, previous in ORDINARY_STEPS)

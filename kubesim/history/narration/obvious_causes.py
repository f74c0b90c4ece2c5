"""Decides whether the cause of a line adds information. The printed narration omits one that does not."""

from __future__ import annotations

from kubesim.history.narration.events import Event, FactPattern, What, Why

LONG_WAIT_SECONDS = 10.0  # After this long, the reader no longer connects an effect with its cause.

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


def has_obvious_cause(event: Event) -> bool:
    """Whether the cause only restates the line, the object's previous line, or an ordinary next step."""
    effect = event.fact
    because = event.because
    if because.decision is not None:
        return False
    is_report = effect.what is What.REPORTED  # Its message gives the reason.
    if not because.facts:
        return is_report and any(each.why is Why.TIMER for each in because.reasons)
    if because.seconds >= LONG_WAIT_SECONDS:
        return False
    trigger = because.facts[0]
    if is_report or any(each.object == effect.object for each in because.facts):
        return True
    return any(step.matches(effect) and previous.matches(trigger) for step, previous in ORDINARY_STEPS)

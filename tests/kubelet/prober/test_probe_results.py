"""How the results of a probe are counted, and what each count means for the container."""

from types import SimpleNamespace

import pytest

from kubesim.api.views import Probe
from kubesim.kubelet.prober import probe_rules
from kubesim.kubelet.prober.container_probe import LIVENESS, READINESS, STARTUP, ContainerProbe
from kubesim.kubelet.prober.explainer import failure_decision
from kubesim.kubelet.prober.results import ResultCounter


def counter(kind=LIVENESS, *, is_ready=True, **probe):
    pod = SimpleNamespace(ready={"c": is_ready})
    return ResultCounter(ContainerProbe(pod, SimpleNamespace(name="c"), kind, Probe(**probe)))


@pytest.mark.parametrize(
    ("probe", "runs", "results"),
    [
        ({}, "+---", "+..-"),
        ({}, "--+--+---", "..+..+..-"),  # Failures have to be consecutive,
        ({"success_threshold": 2}, "+-+++", "...++"),  # and so do successes.
        ({"failure_threshold": 1}, "-+", "-+"),
    ],
)
def test_a_result_counts_once_its_threshold_is_reached(probe, runs, results):
    counting = counter(**probe)
    symbols = {True: "+", False: "-", None: "."}
    assert "".join(symbols[counting.count(succeeded=run == "+")] for run in runs) == results


@pytest.mark.parametrize(
    ("kind", "is_ready", "failures", "rule"),
    [
        (READINESS, True, 2, probe_rules.STILL_READY),
        (READINESS, True, 3, probe_rules.NOT_READY),
        (READINESS, False, 1, probe_rules.NOT_READY),
        (STARTUP, False, 2, probe_rules.STARTUP_FAILING),
        (LIVENESS, True, 2, probe_rules.LIVENESS_FAILED),
        (LIVENESS, True, 3, probe_rules.PROBE_KILL),
    ],
)
def test_a_failure_has_no_effect_below_the_threshold(kind, is_ready, failures, rule):
    failing = counter(kind, is_ready=is_ready)
    failing.failures = failures
    assert failure_decision(failing, "refused").rule is rule

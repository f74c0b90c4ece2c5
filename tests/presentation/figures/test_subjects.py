"""Which object a figure is about, and which of its timers run."""

import pytest

from kubesim.presentation.figures.catalog import FIGURES
from kubesim.presentation.figures.figure import Focus
from kubesim.presentation.figures.timers import timer_of
from kubesim.sim.outages import OutageChange
from tests.presentation.figures.scripted import Script

TEMPLATE = {"spec": {"containers": [{}]}}


@pytest.mark.parametrize(
    ("figure", "value", "of_a", "of_b"),
    [
        ("control-loop", "desired", 1, 2),
        ("rolling-update", "replicas", 1, 2),
        ("node-failure", "replicas", 1, 2),
        ("service", "service", "a", "b"),
    ],
)
def test_show_chooses_the_subject(figure, value, of_a, of_b):
    script = Script(FIGURES[figure])
    for replicas, name in enumerate("ab", 1):
        spec = {"replicas": replicas, "template": TEMPLATE}
        script.write(f"Deployment default/{name}", spec=spec)
        script.write(f"ReplicaSet default/{name}", owner=f"Deployment/{name}", spec=spec)
        script.write(f"Service default/{name}")
    for name, expected in (("missing", of_b), ("*", of_b), ("a", of_a)):
        assert script.figure.values(Focus(shown=(f"deploy/{name}", f"svc/{name}")))[value] == expected


def test_the_control_loop_keeps_the_current_revision_when_it_is_scaled_to_zero():
    script = Script(FIGURES["control-loop"])
    for name, revision in (("rolled-back", "3"), ("newer", "2")):
        metadata = {"name": name, "namespace": "default"}
        metadata["annotations"] = {"deployment.kubernetes.io/revision": revision}
        metadata["ownerReferences"] = [{"kind": "Deployment", "name": "a", "controller": True}]
        script.write(f"ReplicaSet default/{name}", metadata=metadata, spec={"replicas": 0})
    script.write("Deployment default/a")
    script.write("Pod default/a", owner="ReplicaSet/rolled-back")
    assert script.figure.values(Focus())["actual"] == 1


@pytest.mark.parametrize("started", ["app", "sidecar"])
def test_a_back_off_ends_only_with_a_decision_about_its_container(started):
    script = Script()
    script.decide("kubelet/n", "Pod default/a", "kubelet.container.crash-loop", part="app")
    script.decide("kubelet/n", "Pod default/a", "kubelet.container.started", part=started)
    assert bool(timer_of(script.cluster, "Pod default/a")) == (started == "sidecar")


@pytest.mark.parametrize("process", ["scheduler", "controller-manager"])
def test_a_restart_of_the_controller_manager_ends_the_countdown_to_an_eviction(process):
    script = Script()
    script.decide("taint-eviction-controller", "Pod default/a", "taint-eviction.countdown")
    for state in ("stopped", "running"):
        script.observe(OutageChange(states={process: state}))
    assert bool(timer_of(script.cluster, "Pod default/a")) == (process == "scheduler")


@pytest.mark.parametrize("namespace", ["default", "kube-system"])
def test_a_selected_service_has_its_endpoints_in_any_namespace(namespace):
    script = Script(FIGURES["service"])
    script.write(f"Service {namespace}/a")
    endpoints = [{"addresses": ["10.0.0.1"]}]
    script.write(f"EndpointSlice {namespace}/a", labels={"kubernetes.io/service-name": "a"}, endpoints=endpoints)
    assert script.figure.state(Focus((f"Service {namespace}/a",))).endpoint_count == 1

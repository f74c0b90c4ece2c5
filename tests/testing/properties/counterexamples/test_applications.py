"""A test that installs an application is saved as a scenario."""

from pathlib import Path

import pytest

from kubesim.history.scenario_writer import SECRETS_NOTICE
from kubesim.testing import install_application, survives
from kubesim.testing.availability import crash, drain, rollout
from tests.testing.properties.counterexamples.test_saving import SAVED, notes_of, run_saved

EXAMPLES = Path(__file__).parents[4] / "examples" / "availability"
DIRECTORY = SAVED / "no-pods"


@pytest.fixture(autouse=True)
def _in_empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def saved_after(body):
    notes = notes_of(body, nodes=3, behavior="healthy")
    assert "saved as a scenario" in notes, notes
    spec, result = run_saved(DIRECTORY)
    assert result.has_failed
    return spec


def application(**pod):
    container = {"name": "web", "image": "shop/web:1", "envFrom": [{"secretRef": {"name": "login"}}]}
    template = {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [container], **pod}}
    spec = {"replicas": 2, "selector": {"matchLabels": {"app": "web"}}, "template": template}
    service = {"selector": {"app": "web"}, "ports": [{"port": 80}]}
    return [
        {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": spec},
        {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"}, "spec": service},
        {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "login"}, "stringData": {"PASSWORD": "hunter2"}},
    ]


def test_the_objects_are_one_file_without_the_values_of_secrets():
    async def body(cluster):
        await install_application(*application())
        await cluster.run_for(10)

    spec = saved_after(body)
    assert (spec.cluster.default_storage, spec.cluster.addons) == (False, [])
    assert [step.kubectl for step in spec.steps] == [["apply -f manifests/application.yaml"]]
    text = (DIRECTORY / "manifests/application.yaml").read_text(encoding="utf-8")
    assert "PASSWORD" in text
    assert "hunter2" not in text
    assert SECRETS_NOTICE not in (DIRECTORY / "scenario.yaml").read_text(encoding="utf-8")


def test_the_dry_runs_of_an_adapted_workload_do_not_change_the_names_of_its_pods():
    async def body(cluster):
        await install_application(*application(schedulerName="volcano"))
        await cluster.run_for(10)

    assert len(saved_after(body).steps) == 2


def test_disks_start_before_the_scenario_and_the_disruptions_are_steps():
    async def body(cluster):
        await install_application(EXAMPLES / "read-write-once/fixed.yaml")
        await survives(rollout(), drain("node-1"), crash("node-2"), max_downtime=3600)

    spec = saved_after(body)
    assert (spec.cluster.addons, spec.steps[0].at) == (["network-disk"], 0)
    verbs = [line.partition(" ")[0] for step in spec.steps for line in step.kubectl]
    assert verbs == ["apply", "rollout", "drain", "uncordon"]


def test_traffic_after_the_start_of_the_disks_keeps_its_time():
    async def body(cluster):
        await install_application(EXAMPLES / "read-write-once/fixed.yaml", *application())
        await cluster.run_for(20)
        users = cluster.traffic("web")
        await cluster.run_for(5)
        await users.stop()

    (traffic,) = saved_after(body).traffic
    assert (traffic.at, traffic.until) == pytest.approx((20, 25), abs=0.001)


def test_the_reason_for_a_recording_names_traffic_before_the_start_of_the_disks():
    async def body(cluster):
        await install_application(*application())
        await cluster.run_for(10)
        users = cluster.traffic("web", rate=1)
        await install_application(EXAMPLES / "read-write-once/fixed.yaml")
        await users.stop()

    assert "cannot express traffic that begins before" in notes_of(body, nodes=3, behavior="healthy")

"""The Compose file of the first class runs: a frontend, a backend, and a database with a volume and a password."""

from pathlib import Path

import pytest

from kubesim.addons import Addons
from kubesim.api.resources import DEPLOYMENTS, PODS
from kubesim.cli.cluster.compose_up import apply_all, bring_up
from kubesim.importing.compose import convert, load_project

FILE = Path(__file__).parents[3] / "examples" / "compose" / "docker-compose.yml"


@pytest.mark.cluster(nodes=2)
async def test_the_class_file_comes_up_and_answers(cluster):
    for name in ("dns", "default-storageclass", "storage-provisioner"):
        await Addons(cluster).enable(name)
    await cluster.run_for(20)
    await cluster.apply(*convert(load_project([FILE], {})).objects)
    await cluster.run_until(lambda: cluster.all_ready(DEPLOYMENTS) and cluster.count(DEPLOYMENTS) >= 3)
    await cluster.run_for(1)  # kube-proxy hears of the last endpoint.
    started = {
        pod.object["metadata"]["labels"]["app"]: pod.object["status"]["containerStatuses"][0]["state"]["running"][
            "startedAt"
        ]
        for pod in cluster.all(PODS)
        if pod.object["metadata"]["namespace"] == "default"
    }
    assert started["db"] < started["backend"]
    [frontend] = cluster.pods("frontend")
    answer = await cluster.client.execute(frontend.name, ["wget", "-qO-", "http://backend:5000"])
    assert answer.stdout.startswith("backend-")


@pytest.mark.cluster(nodes=1)
async def test_the_wait_for_a_dependency_retries_if_kube_proxy_is_late(cluster):
    for name in ("dns", "default-storageclass", "storage-provisioner"):
        await Addons(cluster).enable(name)
    await cluster.run_for(20)
    cluster.faults.crash("kube-proxy/node-1")
    await cluster.apply(*convert(load_project([FILE], {})).objects)
    await cluster.run_for(10)
    cluster.faults.restart("kube-proxy/node-1")
    await cluster.run_for(20)
    assert cluster.all_ready(DEPLOYMENTS)


@pytest.mark.cluster(nodes=1)
async def test_a_source_directory_is_mounted_with_its_subdirectories(cluster, load, tmp_path):
    (tmp_path / "src/a").mkdir(parents=True)
    for name, content in {"a/b": b"1", "a_b": b"2", "a b": b"3", "logo": b"\xff", "large": b"x" * 300_000}.items():
        (tmp_path / "src" / name).write_bytes(content)
    assert await bring_up(cluster.client, convert(load("services: {web: {image: nginx, volumes: ['./src:/s']}}"))) == 0
    assert await cluster.kubectl("exec deployment/web -- cat /s/a/b /s/a_b '/s/a b'") == "123"


@pytest.mark.cluster(nodes=1)
@pytest.mark.parametrize("mode", ["replicated", "global"])
async def test_up_does_not_report_a_crashing_update_as_ready(cluster, load, capsys, mode):
    text = "services: {web: {image: busybox, command: sleep %d, deploy: {mode: %s}}}"
    for seconds, code in ((9999, 0), (2, 1)):
        assert await bring_up(cluster.client, convert(load(text % (seconds, mode)))) == code
        assert ("web is ready" in capsys.readouterr().out) == (code == 0)


@pytest.mark.cluster(nodes=1)
async def test_up_replaces_a_corrected_job_and_names_the_profile_in_its_advice(cluster, load, capsys):
    text = "services: {seed: {image: busybox, command: '%s', restart: 'no'}}"
    assert await bring_up(cluster.client, convert(load(text % "false")), "shop") == 1
    assert "`kubesim why -p shop job/seed`" in capsys.readouterr().err
    assert await bring_up(cluster.client, convert(load(text % "true"))) == 0


@pytest.mark.cluster(nodes=1)
async def test_a_second_up_applies_a_new_password_and_a_first_port(cluster, load, capsys):
    text = "services: {web: {image: busybox, command: sleep 9999, environment: {PASSWORD: %s}, ports: [%s]}}"
    for password, port, restarts in (("a", "", False), ("b", "", True), ("b", "'80:80'", False)):
        assert await bring_up(cluster.client, convert(load(text % (password, port)))) == 0
        assert ("web restarted, because" in capsys.readouterr().out) == restarts


@pytest.mark.cluster(nodes=1)
@pytest.mark.parametrize("command", ["false", "true"])
async def test_a_second_up_repeats_an_unchanged_job_only_if_it_has_failed(cluster, load, capsys, command):
    text = "services: {seed: {image: busybox, command: '%s', restart: 'no'}}"
    objects = convert(load(text % command)).objects
    await apply_all(cluster.client, objects)
    await cluster.run_for(20)
    await apply_all(cluster.client, objects)
    assert ("seed created again" in capsys.readouterr().out) == (command == "false")

"""Clusters that share the ports of one computer."""

import socket
from contextlib import ExitStack

import pytest

from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles import api_port, certificates, daemon
from kubesim.serve.profiles.profile import Profile, Settings
from kubesim.sim.clock import wall_now
from tests.serve.daemon.service import serve

EXPOSE = "kubectl create service nodeport web --tcp=80 -o jsonpath='{.spec.ports[0].nodePort}'"


@pytest.fixture
def taken():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield listener.getsockname()[1]


async def seed_of(running):
    return running.cluster.sim.chance.seed


@pytest.mark.parametrize("minikube_env", [False, True])
def test_a_preferred_port_that_another_cluster_has_taken_is_replaced(profile, taken, monkeypatch, minikube_env):
    monkeypatch.setattr(api_port, "MINIKUBE_PORT", taken)
    profile.save(Settings(nodes=(), port=taken, minikube_env=minikube_env))
    serve(profile, seed_of)
    assert profile.settings().port not in (0, taken)


def test_a_requested_port_is_never_replaced(profile, taken):
    profile.save(Settings(nodes=(), minikube_env=True))
    with pytest.raises(ServiceError, match=f"port {taken} is in use by another program"):
        daemon.launch(profile, profile.lock(), lambda: certificates.ensure(profile.folder), lambda _: None, taken)


@pytest.mark.parametrize(("requested", "ports"), [(None, [8443, 40123, 0]), (8443, [8443]), (0, [0])])
def test_minikubes_port_is_preferred_to_the_previous_one(requested, ports):
    assert api_port.ports_to_try(requested, Settings(minikube_env=True, port=40123)) == ports


def test_clusters_that_start_in_the_same_instant_share_only_an_explicit_seed(tmp_path, monkeypatch):
    now = wall_now()
    monkeypatch.setattr("kubesim.serve.daemon.serve.wall_now", lambda: now)
    seeds = []
    for name, seed in {"a": 0, "b": 0, "c": 7}.items():
        profile = Profile(tmp_path, name)
        profile.save(Settings(nodes=(), seed=seed))
        seeds.append(serve(profile, seed_of))
    assert seeds[0] != seeds[1]
    assert seeds[2] == 7


@pytest.mark.parametrize("restarts", [False, True])
def test_a_node_port_that_another_cluster_uses_is_not_allocated(tmp_path, restarts):
    async def expose(running):
        if restarts:
            await running.ask("POST components/apiserver/stop")
            await running.ask("POST components/apiserver/start")
            await running.cluster.run_for(30)
        return int(await running.type(EXPOSE))

    numbers = []
    with ExitStack() as classmates:
        for name in ("a", "b"):
            profile = Profile(tmp_path, name)
            profile.save(Settings(nodes=(), seed=7 + restarts, minikube_env=True))
            numbers.append(serve(profile, expose))
            classmates.enter_context(socket.create_server(("127.0.0.1", numbers[-1])))
    assert numbers[0] != numbers[1]

"""Faults that a program requests over HTTP, tested with the official Python client."""

import json
import ssl

import kubernetes
import pytest
import urllib3

from kubesim.serve.daemon.request_faults import PATH, VARIABLE, RequestFaults
from kubesim.serve.errors import ServiceError

NOTE = {"metadata": {"name": "note"}}


@pytest.fixture
def core(kubesim_server):
    with kubernetes.config.new_client_from_config(str(kubesim_server.kubeconfig)) as client:
        yield kubernetes.client.CoreV1Api(client)
        client.rest_client.pool_manager.clear()


def ask(core, method, *faults):
    client = core.api_client
    return client.rest_client.pool_manager.request(method, client.configuration.host + PATH, json=faults or None).json()


def refusal(call, *arguments):
    with pytest.raises(kubernetes.client.ApiException) as caught:
        call(*arguments)
    return json.loads(caught.value.body)["reason"]


@pytest.mark.parametrize("lost", ["lost-answers", "lose-answer"])
def test_the_next_matching_requests_are_refused_and_then_an_answer_is_lost(core, lost):
    """A refused write has no effect, but a write whose response is lost does."""
    meant = {"verb": "create", "resource": "configmaps"}
    ask(core, "POST", {"do": "refuse", "code": 409, "times": 2, **meant}, {"do": lost, **meant})
    core.create_namespaced_secret("default", NOTE)
    assert [refusal(core.create_namespaced_config_map, "default", NOTE) for _ in range(2)] == ["Conflict"] * 2
    with pytest.raises(urllib3.exceptions.ProtocolError):
        core.create_namespaced_config_map("default", NOTE)
    assert refusal(core.create_namespaced_config_map, "default", NOTE) == "AlreadyExists"
    assert [(each["do"], each["struck"]) for each in ask(core, "GET")["faults"]] == [("refuse", 2), (lost, 1)]
    assert ask(core, "DELETE") == {"faults": []}


@pytest.mark.parametrize("slow", ["slow-requests", "delay"])
def test_a_watch_breaks_a_request_waits_and_a_node_crashes(core, kubesim_server, slow):
    watch, cluster = core.list_node(watch=True, _preload_content=False), kubesim_server.cluster
    ask(core, "POST", {"do": "break-watches"}, {"do": "crash", "name": "node-2"}, {"do": slow, "seconds": 3})
    with pytest.raises(urllib3.exceptions.HTTPError):
        watch.read()
    before = cluster.sim.clock.now()
    core.list_namespace()
    assert cluster.sim.clock.now() >= before + 3
    assert not cluster.faults.hosts["node-2"].is_on


def test_a_broken_watch_can_be_resumed_without_missing_an_event(core):
    options = {"resource_version": core.list_namespaced_secret("default").metadata.resource_version, "watch": True}
    broken = core.list_namespaced_secret("default", **options, _preload_content=False)
    ask(core, "POST", {"do": "break-watches"})
    core.create_namespaced_secret("default", NOTE)
    with pytest.raises(urllib3.exceptions.HTTPError):
        broken.read()
    with core.list_namespaced_secret("default", **options, _preload_content=False) as resumed:
        event = json.loads(next(resumed.stream()))
    assert (event["type"], event["object"]["metadata"]["name"]) == ("ADDED", "note")


def test_an_invalid_fault_or_an_unauthenticated_request_changes_nothing(core):
    """Either all faults of a request are accepted, or none."""
    said = ask(core, "POST", {"do": "refuse"}, {"do": "crash", "name": "node-9"})["message"]
    assert said.startswith('the body is not a valid list of faults: unknown fault target "node-9"')
    settings = core.api_client.configuration
    with urllib3.PoolManager(ssl_context=ssl.create_default_context(cafile=settings.ssl_ca_cert)) as stranger:
        assert stranger.request("POST", settings.host + PATH, json={"do": "refuse"}).status == 401
    assert ask(core, "GET") == {"faults": []}


async def test_faults_can_be_set_in_the_environment(cluster, monkeypatch):
    monkeypatch.setenv(VARIABLE, '{"do": "crash", "name": "node-3"}')
    RequestFaults(cluster)
    assert not cluster.faults.hosts["node-3"].is_on
    monkeypatch.setenv(VARIABLE, '{"do": "explode"}')
    with pytest.raises(
        ServiceError, match="KUBESIM_FAULTS is not a valid list of faults: Invalid enum value 'explode'"
    ):
        RequestFaults(cluster)


def test_a_restarted_api_server_is_served_on_the_same_port(core):
    ask(core, "POST", {"do": "crash", "name": "apiserver"})
    ask(core, "POST", {"do": "restart", "name": "apiserver"})
    pool = core.api_client.rest_client.pool_manager
    retries = urllib3.Retry(10, backoff_factor=0.02, status_forcelist=[503, 504], respect_retry_after_header=False)
    assert pool.request("GET", core.api_client.configuration.host + "/api/v1/nodes", retries=retries).json()["items"]

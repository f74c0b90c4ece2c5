"""The endpoint of a terminating Pod leaves the rules a moment late. Nothing else is late."""

import asyncio

import pytest

from kubesim.api.traffic import ANSWERED, PROXY_RULES
from kubesim.kubectl import Kubectl
from kubesim.proxy.leaving import REMOVAL_SECONDS
from kubesim.serve.control.time import TimeControl
from tests.proxy.test_stale_proxies import ask, endpoints, serve

SLEEP = (
    '{"spec":{"template":{"spec":{"containers":[{"name":"nginx","lifecycle":{"preStop":{"sleep":{"seconds":2}}}}]}}}}'
)


async def outcomes(cluster, count=20):
    return {(await ask(cluster, "node-1")).outcome for _ in range(count)}


async def test_a_terminating_pod_still_gets_requests_for_a_moment(cluster):
    await serve(cluster, replicas=6)
    await cluster.kubectl("scale deployment/web --replicas=2")
    await cluster.run_for(REMOVAL_SECONDS - 0.01)
    assert endpoints(cluster, "node-1") == 6
    assert await outcomes(cluster) != {ANSWERED}
    await cluster.run_for(0.02)
    assert endpoints(cluster, "node-1") == 2
    assert await outcomes(cluster) == {ANSWERED}


async def test_the_removal_is_reported_when_it_happens(cluster):
    await serve(cluster)
    counts = []
    began = cluster.sim.clock.now()

    def note(record):
        if record.event == PROXY_RULES and (web := record.fields["services"].get("default/web")):
            counts.append((round(cluster.sim.clock.now() - began, 1), web["count"]))

    cluster.sim.trace.enable_details([PROXY_RULES])
    cluster.sim.trace.subscribe(note)
    await cluster.kubectl("scale deployment/web --replicas=1")
    await cluster.run_for(5)
    assert next(seconds for seconds, count in counts if count == 1) == REMOVAL_SECONDS


async def test_a_pod_that_loses_its_label_leaves_at_once(cluster):
    await serve(cluster)
    await cluster.kubectl(f"label pod {cluster.pods()[0].name} app-")
    await cluster.run_for(0.01)
    assert endpoints(cluster, "node-1") == 1


async def test_a_second_removal_waits_for_the_next_sync_and_no_longer(cluster):
    await serve(cluster, replicas=3)
    await cluster.kubectl("scale deployment/web --replicas=2")
    await cluster.run_for(0.1)
    await cluster.kubectl("scale deployment/web --replicas=1")
    await cluster.run_for(0.85)
    assert endpoints(cluster, "node-1") == 2
    await cluster.run_for(0.1)
    assert endpoints(cluster, "node-1") == 1


async def test_a_prestop_sleep_outlasts_the_rule(cluster):
    await serve(cluster, replicas=3)
    await cluster.kubectl(f"patch deployment web -p '{SLEEP}'")
    await cluster.run_for(30)
    await cluster.kubectl("scale deployment/web --replicas=1")
    for _ in range(40):
        await cluster.run_for(0.1)
        assert await outcomes(cluster, 5) == {ANSWERED}


@pytest.mark.parametrize("fault", ["crash", "late_events"])
async def test_a_node_that_gets_its_own_rules_meanwhile_does_not_keep_the_endpoint(cluster, fault):
    await serve(cluster)
    await cluster.kubectl("scale deployment/web --replicas=1")
    await cluster.run_for(0.1)
    if fault == "crash":
        cluster.faults.crash("kube-proxy/node-1")
    else:
        cluster.faults.late_events("kube-proxy/node-1", 20, only="endpointslices")
    await cluster.run_for(1)
    assert endpoints(cluster, "node-1") == 1


@pytest.mark.parametrize(
    "commands",
    [
        ["scale deployment/web --replicas=1", "rollout status deployment/web"],
        ["rollout restart deployment/web", "rollout status deployment/web"],
        ["scale deployment/web --replicas=1", "wait deployment/web --for=jsonpath={.status.replicas}=1"],
    ],
    ids=lambda commands: " ".join(each.split()[0] for each in commands),
)
async def test_a_request_directly_after_a_wait_succeeds(cluster, commands):
    await serve(cluster, replicas=4)
    for command in commands:
        await cluster.kubectl(command)
    assert await outcomes(cluster) == {ANSWERED}


async def test_a_wait_for_a_new_pod_includes_its_first_rule(cluster):
    await serve(cluster, replicas=0)
    await cluster.kubectl("scale deployment/web --replicas=1")
    await cluster.kubectl("rollout status deployment/web")
    assert await outcomes(cluster) == {ANSWERED}


@pytest.mark.parametrize("command", ["rollout status deployment/web", "wait deployment/web --for=condition=Available"])
async def test_without_a_service_a_wait_takes_no_extra_time(cluster, command):
    await cluster.kubectl("create deployment web --image=nginx")
    await cluster.run_for(15)
    began = cluster.sim.clock.now()
    await cluster.kubectl(command)
    assert cluster.sim.clock.now() == began


@pytest.mark.parametrize("command", ["rollout status deployment/web", "wait deployment/web --for=condition=Available"])
async def test_in_a_paused_cluster_a_wait_that_is_over_returns(cluster, command):
    await serve(cluster)
    await TimeControl(cluster).pause({})
    waiting = asyncio.create_task(Kubectl(cluster.client)(command))
    for _ in range(10):
        await cluster.sim.loop.end_of_instant()
    has_returned = waiting.done()
    cluster.gate.open()
    cluster.sim.loop.virtual()
    await waiting
    assert has_returned

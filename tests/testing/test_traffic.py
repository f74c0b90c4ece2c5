"""`cluster.traffic`: a client in a test."""

from contextlib import closing

import pytest

from kubesim.testing import always, eventually
from kubesim.testing.test_run.errors import MistakeError
from kubesim.testing.test_run.world import World

pytest_plugins = ["pytester"]

DENY_ALL = {
    "apiVersion": "networking.k8s.io/v1",
    "kind": "NetworkPolicy",
    "metadata": {"name": "deny"},
    "spec": {"podSelector": {}, "policyTypes": ["Ingress"]},
}
SERVE = """
async def serve(cluster):
    await cluster.kubectl("create deployment web --image=nginx")
    await cluster.kubectl("expose deployment web --port=80")
    await cluster.kubectl("rollout status deployment/web")
"""


async def serve(cluster, replicas=1):
    await cluster.kubectl(f"create deployment web --image=nginx --replicas={replicas}")
    await cluster.kubectl("expose deployment web --port=80")
    await cluster.kubectl("rollout status deployment/web")


async def test_it_sends_at_its_rate_until_it_is_stopped(cluster):
    await serve(cluster)
    users = cluster.traffic("web", rate=5)
    await cluster.run_for(10)
    await users.stop()
    await cluster.run_for(600)
    assert (users.sent, users.failed) == (50, 0)
    assert repr(users) == "<0 of 50 requests to web failed>"


async def test_a_curve_changes_the_rate(cluster):
    await serve(cluster)
    users = cluster.traffic("web", rate=[(0, 1), (10, 1), (10, 6)])
    await cluster.run_for(20)
    assert users.sent == pytest.approx(70, abs=1)


async def test_stop_waits_for_the_lost_requests_and_repr_has_the_first_cause(cluster):
    await serve(cluster)
    await cluster.apply(DENY_ALL)
    users = cluster.traffic("web", rate=5, source="node-1", timeout=3)
    await cluster.run_for(1)
    await users.stop()
    assert users.failed == users.sent == 5
    assert "5 of 5 requests to web failed; the first at 0:05.00" in repr(users)
    assert "timed out, because no ingress rule of deny lets" in repr(users)


async def test_a_crashed_node_loses_its_share_although_the_service_stays_available(cluster):
    await serve(cluster, replicas=3)
    users = cluster.traffic("web", rate=5)
    cluster.faults.crash("node-1")  # Also the sender's.
    await cluster.run_for(30)
    await users.stop()
    assert 0.2 < users.failed / users.sent < 0.45
    cluster.faults.restart("node-1")


async def test_the_default_sender_leaves_a_node_that_is_cut_off(cluster):
    await serve(cluster)
    assert cluster.pods()[0].object["spec"]["nodeName"] != "node-1"
    users = cluster.traffic("web")
    await cluster.run_for(1)
    cluster.faults.partition("node-1", "*")
    await cluster.run_for(10)
    await users.stop()
    assert users.failed == 0
    cluster.faults.repair("node-1", "*")


async def test_a_wait_ends_with_the_result_of_a_request(cluster):
    await serve(cluster)
    users = cluster.traffic("web", rate=2)
    always(lambda _: users.failed == 0)
    began = cluster.sim.clock.now()
    await eventually(lambda _: users.sent >= 4, within=3)
    assert cluster.sim.clock.now() - began == pytest.approx(1.5, abs=0.01)


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"rate": 0}, "the rate must be more than 0"),
        ({"rate": -1}, "a rate must be a number from 0 to 10000"),
        ({"rate": "fast"}, "rate: Input should be a valid number"),
        ({"rate": [1, 2]}, r"a curve is a list of \(seconds, rate\)"),
        ({"rate": [(0, -1)]}, "rate: Input should be greater than or equal to 0"),
        ({"rate": [(30, 1), (0, 5)]}, "the seconds of a curve must not decrease"),
        ({"timeout": "soon"}, "timeout: "),
        ({"timeout": 0}, "the timeout must be more than 0"),
        ({"source": "node1"}, 'did you mean "node-1"'),
        ({"to": "web:http"}, "not a name or a URL"),
    ],
)
async def test_a_wrong_argument_is_named(cluster, arguments, message):
    with pytest.raises(MistakeError, match=message):
        cluster.traffic(**{"to": "web", **arguments})


def test_a_count_without_evidence_is_no_pass(results):
    failures, _ = results(f"""{SERVE}
from hypothesis.stateful import initialize, invariant
from kubesim.testing import always

async def test_no_result_yet(cluster):
    await serve(cluster)
    users = cluster.traffic("web")
    assert users.failed == 0

async def test_not_waited(cluster):
    await serve(cluster)
    users = cluster.traffic("web", source="node-1")
    await cluster.run_for(1)
    await cluster.apply({DENY_ALL})
    await cluster.kubectl("run client --image=nginx")
    await cluster.kubectl("wait pod/client --for=condition=Ready")
    other = cluster.traffic("web", source="pod/client", timeout=30)
    await cluster.run_for(5)
    assert users.failed == 0 and other.sent and not other.failed

async def test_no_sender(cluster):
    await serve(cluster)
    users = cluster.traffic("web", source="pod/missing")
    await cluster.run_for(1)
    await users.stop()
    assert users.failed == users.sent

async def test_stop_without_await(cluster):
    await serve(cluster)
    users = cluster.traffic("web")
    await cluster.run_for(1)
    users.stop()

async def test_always_sees_what_follows_the_last_command(cluster):
    await serve(cluster)
    users = cluster.traffic("web")
    always(lambda c: users.failed == 0)
    await cluster.run_for(1)
    await cluster.kubectl("scale deployment/web --replicas=0")

@settings(max_examples=3, stateful_step_count=2, database=None, derandomize=True)
class Web(ClusterMachine):
    options = {{"nodes": 1, "races": False}}

    @initialize()
    def deploy(self):
        self.cluster.run(serve(self.cluster))
        self.users = self.cluster.traffic("web")

    @rule()
    def a_second_passes(self):
        self.wait(1)

    @invariant()
    def nothing_is_lost(self):
        assert self.users.failed == 0

TestWeb = Web.TestCase
""")
    assert "no verdict: test_mine.py:" in failures["test_no_result_yet"]
    assert "no request had ended yet" in failures["test_no_result_yet"]
    assert "`failed` was 0 when the test last read it" in failures["test_not_waited"]
    assert "its sender never ran" in failures["test_no_sender"]
    assert "await" in failures["test_stop_without_await"]
    assert "this should always hold" in failures["test_always_sees_what_follows_the_last_command"]
    assert failures["TestWeb"] == ""


@pytest.mark.parametrize(
    "timing",
    [
        {("kube-proxy/node-1", "endpointslices"): 1},
        {("kube-proxy/node-1", "services"): 1},
        {("controller-manager", "endpointslices"): 1},
        {("controller-manager", "writes"): 0.05},
        {("controller-manager", "pods"): 1, ("kube-proxy/node-1", "endpointslices"): 1},
    ],
    ids=str,
)
def test_no_request_fails_after_a_wait_with_the_latencies_of_the_search(timing):
    async def body(cluster):
        await serve(cluster, replicas=2)
        await cluster.kubectl("scale deployment/web --replicas=1")
        await cluster.kubectl("rollout status deployment/web")
        users = cluster.traffic("web", rate=50)
        await cluster.run_for(1)
        await users.stop()
        assert users.failed == 0

    with closing(World({"seed": 7, "timing": timing})) as world:
        world.run(body(world.cluster))


@pytest.mark.parametrize(
    ("subject", "to"),
    [
        (("ingress", "endpointslices"), "http://web.test/"),
        (("ingress", "services"), "http://web.test/"),
        (("dns", "services"), "web"),
    ],
    ids=str,
)
def test_no_request_fails_after_a_wait_with_a_late_addon(subject, to):
    async def body(cluster):
        await cluster.kubectl("create ingress web --class=nginx --rule=web.test/*=web:80")
        await cluster.kubectl("create deployment web --image=nginx")
        await cluster.run_for(30)
        await cluster.kubectl("expose deployment web --port=80")
        await cluster.kubectl("rollout status deployment/web")
        users = cluster.traffic(to, rate=20)
        await cluster.run_for(1)
        await users.stop()
        assert users.failed == 0

    with closing(World({"seed": 7, "timing": {subject: 1}, "addons": [subject[0]]})) as world:
        world.run(body(world.cluster))


def test_a_latency_that_holds_nothing_back_does_not_prolong_a_wait():
    async def body(cluster):
        await serve(cluster)
        await cluster.run_for(10)
        began = cluster.sim.clock.now()
        await cluster.kubectl("rollout status deployment/web")
        assert cluster.sim.clock.now() - began < 0.01

    with closing(World({"seed": 7, "timing": {("controller-manager", "services"): 0.01}})) as world:
        world.run(body(world.cluster))

"""Plants faults in the path of a request. The comparison with a recorded minikube must report each of them."""

import json

import pytest

from kubesim.api.traffic import AT_POD, REFUSED, Reply
from kubesim.compare.scenarios.recordings import compared, run_directories, write_shipped
from kubesim.compare.scenarios.simulating import simulate_beside
from kubesim.history.compare.pair import Rules
from kubesim.proxy.kernel import Kernel
from kubesim.scenario import library, load_scenario

pytestmark = pytest.mark.timeout(900)

EVALUATE = Kernel.evaluate
APPLY = Kernel._apply


def leads_to_dead_node(kernel, verdict):
    return verdict.was_translated and kernel._sim.network.is_down(kernel.routes.node_of(verdict.address))


def choosing_again(attempts):
    def evaluate(kernel, connection):
        verdicts = [EVALUATE(kernel, connection)]
        while len(verdicts) < attempts and leads_to_dead_node(kernel, verdicts[-1]):
            verdicts.append(EVALUATE(kernel, connection))
        return verdicts[-1]

    return evaluate


async def refusing(kernel, connection, verdict):
    if leads_to_dead_node(kernel, verdict):
        return Reply(REFUSED, hop=AT_POD)
    return await APPLY(kernel, connection, verdict)


FAULTS = {
    "endpoints leave at once": ("evaluate", choosing_again(50), "only minikube loses requests"),
    "a dead node refuses connections": ("_apply", refusing, "the requests fail in different ways"),
    "a ninth of the requests fails": ("evaluate", choosing_again(2), "the shares differ"),
}


@pytest.mark.parametrize(("method", "planted", "reason"), FAULTS.values(), ids=FAULTS)
def test_a_planted_fault_differs(call, monkeypatch, method, planted, reason):
    monkeypatch.setattr(Kernel, method, planted)
    done = call("compare", "scenario", "node-failure", "--recorded", "--output", "json")
    result = json.loads(done.out)
    assert (done.code, result["status"]) == (1, "differs")
    (outage,) = (row for row in result["expectations"] if row.get("outage"))
    assert outage["remark"].startswith(reason)


def test_each_of_twelve_seeds_agrees(tmp_path):
    real, simulated = run_directories(tmp_path)
    write_shipped("node-failure", (), real)
    simulate_beside(load_scenario(library()["node-failure"]), real, simulated, 12)
    reports = [compared((str(real),), (str(each),), Rules()) for each in simulated.iterdir()]
    assert [(each.status, each.unchecked) for each in reports] == [("agrees", [])] * 12
    assert all(any(row.is_outage for row in each.expectations) for each in reports)

"""A test that would pass with a doubt has no verdict, in each kind of test."""

import copy

import pytest

from kubesim.sim import run
from kubesim.sim.doubts import Doubt
from kubesim.testing import checked_cluster
from kubesim.testing.test_run.evidence import OF_TEST, NoVerdictError

pytest_plugins = ["pytester"]


def test_code_that_was_not_run_leaves_each_kind_of_test_without_a_verdict(results, pytester):
    failures, _ = results("""
async def test_plain(cluster):
    await cluster.kubectl(UNRUN_JOB)

@given(st.booleans())
async def test_property(cluster, has_job):
    if has_job:
        await cluster.kubectl(UNRUN_JOB)

def test_checked():
    async def main():
        async with checked_cluster(nodes=1) as cluster:
            await cluster.kubectl(UNRUN_JOB)
    run(main)

@simulate(behavior="plausible")
async def test_simulated(cluster):
    await cluster.kubectl(UNRUN_JOB)

@settings(max_examples=2, stateful_step_count=1)
class Jobs(ClusterMachine):
    options = {"nodes": 1, "races": False}
    @rule()
    def create(self):
        self.kubectl(UNRUN_JOB)
TestJobs = Jobs.TestCase

def test_seeds():
    Jobs.run_seeds([1])
""")
    assert len(failures) == 6
    assert [name for name, text in failures.items() if not text.startswith("no verdict: ") or "work" not in text] == []
    assert not (pytester.path / ".kubesim").exists()


def test_a_failure_with_a_doubt_stays_that_failure(results):
    failures, output = results("""
async def test_fails(cluster):
    await cluster.kubectl(UNRUN_JOB)
    await cluster.run_for(30)
    assert cluster.pods(owner="wbe"), "my message"
""")
    assert "my message" in failures["test_fails"]
    assert "no verdict" not in failures["test_fails"]
    assert "assumed: kubesim did not run" in output


def test_an_owner_must_exist_at_some_time_in_some_example(results):
    failures, output = results("""
async def test_misspelt(cluster):
    await cluster.kubectl("create deployment web --image=nginx")
    assert not cluster.pods(owner="deployment/wbe")

async def test_other_kind(cluster):
    await cluster.kubectl("create deployment web --image=nginx")
    assert not cluster.pods(owner="statefulset/web")

async def test_only_a_service(cluster):
    await cluster.kubectl("create service clusterip web --tcp=80")
    assert not cluster.pods(owner="web")

async def test_deleted(cluster):
    await cluster.kubectl("create deployment web --image=nginx --replicas=0")
    await cluster.kubectl("delete deployment web")
    assert not cluster.pods(owner="web")

async def test_created_later(cluster):
    assert not cluster.pods(owner="deploy/web")
    await cluster.kubectl("create deployment web --image=nginx --replicas=0")

@given(st.booleans())
async def test_one_example(cluster, exists):
    if exists:
        await cluster.kubectl("create deployment web --image=nginx --replicas=0")
    else:
        assert not cluster.pods(owner="web")

@pytest.mark.xfail(strict=True)
async def test_expected_to_fail(cluster):
    assert not cluster.pods(owner="wbe")
""")
    assert [name for name, text in failures.items() if text] == [
        "test_misspelt", "test_other_kind", "test_only_a_service", "test_expected_to_fail",
    ]  # fmt: skip
    assert "4 failed, 3 passed" in output
    assert failures["test_misspelt"] == (
        'no verdict: test_mine.py:12: the owner "deployment/wbe" never existed, so pods() could not find a Pod; '
        'correct the name, or assert its absence with `cluster.get("deployments", "wbe") is None`'
    )


def test_a_cause_must_be_true_in_some_example(results):
    failures, _ = results("""
async def test_never(cluster):
    leads_to(lambda c: c.count("jobs") > 0, lambda c: False)

@given(st.booleans())
async def test_one_example(cluster, happens):
    leads_to(lambda c: c.count("deployments") > 0, lambda c: c.all_ready("deployments"))
    if happens:
        await cluster.kubectl("create deployment web --image=nginx")

def is_deleted(name):
    leads_to(lambda c: c.get("configmaps", name), lambda c: True)

async def test_helper(cluster):
    is_deleted("settings")
    is_deleted("setings")
    await cluster.kubectl("create configmap settings")
""")
    assert failures["test_one_example"] == ""
    assert failures["test_helper"].startswith("no verdict: test_mine.py:20, called at test_mine.py:24: ")
    assert 'c.count("jobs") > 0 was never true' in failures["test_never"]
    assert "use `never` to assert" in failures["test_never"]


def test_a_loop_that_never_has_a_pod_gets_a_line_in_the_summary(results):
    failures, output = results("""
async def test_empty(cluster):
    assert all(pod.name == "x" for pod in cluster.pods())

async def test_no_loop(cluster):
    assert not cluster.pods() and len(cluster.pods()) == 0 and cluster.pods() == []

@given(st.booleans())
async def test_one_example(cluster, has_pod):
    if has_pod:
        await cluster.kubectl("run x --image=nginx")
    assert all(pod.name == "x" for pod in cluster.pods())
""")
    assert not any(failures.values())
    (line,) = [line for line in output.splitlines() if "pods()" in line]
    assert line.startswith("test_mine.py::test_empty: test_mine.py:11: pods() was always empty")


async def test_an_empty_result_of_pods_works_as_a_list(cluster):
    pods = cluster.pods()
    pods.append("a Pod")
    assert (list(pods), copy.deepcopy(pods), repr(pods)) == (["a Pod"], ["a Pod"], "['a Pod']")


def test_outside_pytest_a_checked_cluster_weighs_its_own_doubts():
    async def main():
        async with checked_cluster(nodes=1) as cluster:
            cluster.sim.trace.doubts.add(Doubt("it was assumed", "describe it"))

    with OF_TEST.set(None), pytest.raises(NoVerdictError, match=r"^no verdict: it was assumed; describe it$"):
        run(main)

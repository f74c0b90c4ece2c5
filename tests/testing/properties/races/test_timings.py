"""What can be late in a test, and the timings with which it is tried."""

from hypothesis import given
from hypothesis import strategies as st

from kubesim.testing.properties.races.timings import levels_of, subjects_of, timings_to_try

NAMES = ("controller-manager", "scheduler", "kubelet/node-1", "kubelet/node-2", "mine")
SUBJECTS = [(name, what) for name in NAMES for what in ("pods", "services", "jobs", "secrets", "widgets", "writes")]


async def test_only_the_watches_of_kinds_that_were_written_can_be_late(cluster):
    await cluster.run_for(60)
    assert subjects_of(cluster) == set()
    await cluster.kubectl("create service clusterip web --tcp=80")
    await cluster.run_for(5)
    subjects = subjects_of(cluster)
    assert {("controller-manager", "services"), ("controller-manager", "writes")} <= subjects
    assert {(f"kube-proxy/node-{number}", "endpointslices") for number in (1, 2, 3)} <= subjects
    assert not {name for name, _ in subjects} & {"kubectl", "observer", "kube-proxy"}
    assert "pods" not in {what for _, what in subjects}


def test_each_watch_is_tried_alone_first_and_on_all_nodes_at_once():
    subjects = [each for each in SUBJECTS if each[1] in ("pods", "writes") and each[0] != "mine"]
    assert timings_to_try(subjects, 100, seed=0)[:3] == [
        {("controller-manager", "pods"): 1},
        {("kubelet/node-1", "pods"): 1, ("kubelet/node-2", "pods"): 1},
        {("scheduler", "pods"): 1},
    ]


@given(subjects=st.sets(st.sampled_from(SUBJECTS), min_size=1), count_max=st.integers(1, 100), seed=st.integers(0))
def test_every_watch_gets_the_longest_latency_within_any_number_of_examples(subjects, count_max, seed):
    timings = timings_to_try(subjects, count_max, seed)
    assert len(timings) == len(timings_to_try(subjects, count_max, 0)) <= min(count_max, 40)
    assert all(seconds in levels_of(each) for timing in timings for each, seconds in timing.items())
    assert all(any(timing.get(each) == 1 for timing in timings) for each in subjects if each[1] != "writes")


async def test_only_a_kubelet_whose_pod_uses_a_secret_can_receive_it_late(cluster):
    await cluster.kubectl("create secret generic conf --from-literal=V=1")
    container = {"name": "web", "image": "nginx", "envFrom": [{"secretRef": {"name": "conf"}}]}
    spec = {"nodeName": "node-2", "containers": [container]}
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"}, "spec": spec})
    await cluster.run_for(10)
    kubelets = {name for name, what in subjects_of(cluster) if what == "secrets" and name.startswith("kubelet/")}
    assert kubelets == {"kubelet/node-2"}

"""What `kubesim why` prints without `--verbose`."""

import pytest

from kubesim.cli.inspect.why import add_profile
from kubesim.why.questions.answer_text import sections_of
from tests.explained import ask

FILLER = ("because you requested it with kubectl", "no other node passed its filters", "decides again")


def printed(answer, *, verbose=False):
    return "\n".join(each for section in sections_of(answer, verbose=verbose) for each in section.paragraphs)


@pytest.mark.cluster(nodes=1)
async def test_the_filler_is_printed_only_with_verbose(cluster):
    await cluster.kubectl.run("run db --image=postgres")
    await cluster.run_for(60)
    answer = ask(cluster, "pod/db")
    assert answer["summary"]["headline"].startswith("Pod db is in CrashLoopBackOff on node-1. Container db")
    assert [each for each in FILLER if each in printed(answer)] == []
    assert [each for each in FILLER if each not in printed(answer, verbose=True)] == []


@pytest.mark.cluster(nodes=1)
async def test_a_pod_that_was_only_created_and_started_gets_one_sentence(cluster):
    await cluster.kubectl.run("run web --image=nginx")
    await cluster.run_for(10)
    assert printed(ask(cluster, "pod/web")) == "Pod web is Running and ready on node-1."


async def test_the_headline_names_the_node_failure_before_and_after_the_eviction(cluster):
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=3")
    await cluster.run_for(10)
    cluster.faults.crash("node-2")
    await cluster.run_for(100)
    answer = ask(cluster, "deploy/web")
    assert "node-2 crashed" in answer["summary"]["headline"]
    add_profile(answer, "class")
    assert "`kubesim node start -p class node-2`" in printed(answer)
    await cluster.run_for(300)
    assert ask(cluster, "web")["summary"]["headline"].endswith("Before that, node-2 crashed.")


def test_the_profile_precedes_the_node_in_an_ssh_command():
    answer = {"remedies": ["`kubesim ssh node-1` opens a shell there."]}
    add_profile(answer, "class")
    assert answer["remedies"] == ["`kubesim ssh -p class node-1` opens a shell there."]


@pytest.mark.cluster(nodes=2)
@pytest.mark.parametrize("finalizers", ["[]", '["example.com/keep"]'])
async def test_a_pod_on_a_stopped_node_waits_for_the_kubelet_once_and_then_its_eviction_follows(cluster, finalizers):
    await cluster.kubectl.run("cordon node-1")
    await cluster.kubectl.run("run web --image=nginx")
    await cluster.kubectl.run(f"""patch pod web -p '{{"metadata": {{"finalizers": {finalizers}}}}}'""")
    await cluster.run_for(10)
    await cluster.faults.stop("node-2")
    await cluster.run_for(400)
    answer = ask(cluster, "pod/web")
    waiting, eviction, *_ = answer["summary"]["reasons"]
    assert "confirm" in waiting
    assert "taint eviction controller" in eviction
    assert printed(answer).count("confirm") == 1
    assert "garbage collector" not in printed(answer)
    assert "garbage collector" in printed(answer, verbose=True)

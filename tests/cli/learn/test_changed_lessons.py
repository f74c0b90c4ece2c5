"""A lesson that `--set` has changed shows the effect of the change, and none of the sentences that may be false."""

import itertools
import re

import pytest

from kubesim.scenario import library, load_scenario
from kubesim.scenario.spec.parameters import as_text

# A pattern for the output of each "Try" line with --set. tests/e2e/programs/test_documentation.py runs the other lines.
EFFECTS = {
    "node-failure toleration=30": r"tolerate the taint for 30 s.* 2:15\S+ Eviction",
    "node-failure grace=20s": r"1:15\S+ Ready=Unknown.*grace period of 20 s",
    "node-failure nodes=2": "has 3 of 6 desired Pods.*6 of 6 replicas",
    "scale-up-and-down replicas=40": "40 of 40 replicas",
    "scale-up-and-down replicas=70": "stays Pending.*Insufficient cpu",
    "rolling-update maxSurge=1 maxUnavailable=0": "maxSurge allows 9 Pods",
    "rolling-update newVersion=never-ready": "0 of 4 Pods available",
    "rolling-update strategy=Recreate": "from 8 to 0",
    "pending-for-lack-of-cpu nodes=3": "5 of 5 replicas.*kubectl scale",
    "pending-for-lack-of-cpu strategy=RollingUpdate": "The rollout waits",
    "drain maxUnavailable=0": "Eviction refused.*has not finished.*uncordoned",
    "drain nodes=2": "(granted the request.*){3}node-2 drained",
    "recreate-or-roll rate=50": "of 3450 requests",
    "recreate-or-roll sleep=0": 'differs from the lesson[^"]*"no requests from to-graceful failed"',
    "stuck-rollout probe=none": "kubectl patch.*4 of 4 replicas up to date.*rollout undo",
    "eager-liveness-probe initialDelay=60": "up to date and available. 3:00",
    "preemption nodes=3": r"binds Pod E \S+ to node-3",
    "preemption preemptionPolicy=Never": "its preemptionPolicy is Never",
    "quota annotateAt=19m until=20m": r"17:01\S+ Pod creation",
    "bin-packing-or-spreading scheduler=packing": r"\(big\) is ready",
    "bin-packing-or-spreading scheduler=packing-with-spreading": "Pod stays Pending",
    "image-pull-failure runtime=docker": "Error response from daemon",
    "image-pull-failure runtime=cri-o": "reading manifest 2",
    "image-pull-failure imagePullPolicy=Never": "ErrImageNeverPull",
    "private-registry password=wrong": "401 Unauthorized",
    "private-registry runtime=docker": "Error response from daemon",
    "memory-leak limit=192Mi": r"2:40\S+ Container restart.*limit of 192Mi",
    "container-runtime-crash runtime=docker": "Container restart",
    "container-runtime-crash restartAt=8m until=9m": r"No eviction.* 8:0\S+ Node ready",
    "missing-configuration optional=true": "1 of 1 replica.*kubectl create configmap",
    "registry-rate-limit runtime=docker": "daemon: toomanyrequests",
    "job-retries restartPolicy=OnFailure": "its containers restarted 3 times",
    "cronjob-catch-up restartAt=16m": "09:15:00Z was still due.*09:20:00Z was due",
    "cronjob-catch-up duration=7m restartAt=6m": r"11:5\S+ Scheduled run.* 18:5\S+ Scheduled run",
    "autoscaler-load-wave dropAt=3m": r"7:45\S+ Autoscaling",
    "autoscaler-load-wave window=1m": r"5:45\S+ Autoscaling",
    "zone-outage whenUnsatisfiable=DoNotSchedule": "A topology spread constraint excluded",
    "zone-outage returnAt=4m": "Eviction cancelled",
    "daemonset-rollout maxSurge=1 maxUnavailable=0": r"Pod E \S+ is ready.*selected Pod A",
    "daemonset-rollout probe=none": "agent:3.*DaemonSet ready.*rollout undo",
    "memory-pressure limit=300Mi": "OOMKilled.*limit of 300Mi",
    "memory-pressure leak=1Gi": "before the kubelet could evict",
    "missing-volume optional=true": "1 of 1 replica.*kubectl create configmap",
    "etcd-leader-dies electionTimeout=500": r"1:00\.\d+ New leader",
    "etcd-without-majority members=5": "5 of 5 replicas.*restart etcd-2.*was accepted",
    "etcd-restore restoreAt=3m until=5m": "Lease check.*It marks no node Ready=Unknown",
    "apiserver-dies etcdMembers=3": "7 of 7 replicas",
}


@pytest.fixture
def run(call):
    def changed(line, *options):
        name, *changes = line.split()
        done = call("run", name, *(f"--set={each}" for each in changes), *options)
        return done._replace(out=" ".join(done.out.split()))

    return changed


def test_every_suggested_change_has_a_tested_effect():
    text = "".join(path.with_name("lesson.md").read_text(encoding="utf-8") for path in library().values())
    lines = re.findall(r"^    kubesim run ([^#\n]*--set[^#\n]*)", text, re.MULTILINE)
    assert {line.replace("--set ", "").strip() for line in lines} == set(EFFECTS)


@pytest.mark.parametrize("line", EFFECTS)
def test_a_suggested_change_succeeds_and_shows_its_effect(run, line):
    done = run(line)
    assert (done.code, done.err) == (0, "")
    assert re.search(EFFECTS[line], done.out), done.out
    assert not set("✔✘") & set(done.out)


@pytest.mark.timeout(600)
def test_written_stops_resolve_for_all_values_that_keep_them(run):
    lines = []
    for name, path in library().items():
        choices = [
            [f"{key}={as_text(value)}" for value in (each.default, *each.stops_for)]
            for key, each in load_scenario(path).parameters.items()
            if each.stops_for
        ]
        lines += [" ".join((name, *changes)) for changes in itertools.product(*choices) if changes]
    assert lines
    for line in lines:
        done = run(line)
        assert (done.code, done.err) == (0, ""), line
        assert "automatic explanations" not in done.out


def test_a_changed_field_gets_automatic_stops_and_keeps_its_exit_code(run):
    done = run("preemption cluster.nodes=3")
    assert (done.code, done.err) == (1, "")
    assert "This run has cluster.nodes=3, so automatic explanations replace the lesson's text." in done.out
    assert 'differs from the lesson between 30 s and 31 s, where it checks "a report Pod is preempted"' in done.out
    assert "victim" not in done.out


@pytest.mark.parametrize(
    ("line", "pattern"),
    [
        ("drain maxUnavailable=6", r"required 0 healthy Pods and had (\d), so it allowed \1 "),
        ("rolling-update maxSurge=0 maxUnavailable=100%", "from 8 to 0.*creates Pods I"),
        (
            "autoscaler-load-wave cluster.extraConfig.controller-manager.horizontal-pod-autoscaler-sync-period=2m",
            "from 8 to 10 replicas.*recommended 2, but an earlier recommendation",
        ),
    ],
)
def test_automatic_stops_have_consistent_numbers_and_order(run, line, pattern):
    assert re.search(pattern, run(line).out)


def test_a_command_that_a_changed_field_blocks_ends_with_the_run(call):
    done = call("run", "drain", "--set", "steps.1.kubectl=create pdb web --selector=app=web --max-unavailable=0")
    assert done.code == 1
    assert "has not finished after 150 s" in done.out


@pytest.mark.parametrize(
    ("command", "how"), [("get nodes", "was accepted"), ("get pod a", 'was refused, but not with "Forbidden"')]
)
def test_a_missing_refusal_is_a_difference_and_the_run_continues(call, tmp_path, command, how):
    (tmp_path / "scenario.yaml").write_text(
        "{apiVersion: kubesim.dev/v1alpha1, kind: Scenario, metadata: {name: a}, spec: {title: A, until: 1s, "
        f"writtenForDefaults: true, steps: [{{kubectl: {command}, refused: Forbidden}}, "
        "{at: 0.5s, kubectl: create ns b}]}}"
    )
    done = call("run", str(tmp_path), "--set=cluster.nodes=1")
    assert (done.code, done.err) == (1, "")
    assert re.search(f'b created.*differs from the lesson: "kubectl {command}" {how}', " ".join(done.out.split()))


def test_show_lists_the_parameters(call):
    assert "a whole number from 0 to 300 (default 300)" in call("scenarios", "show", "node-failure").out

"""The levels of the kubelet: what the results of probes lead to, and which Pod it evicts under memory pressure."""

from collections.abc import Mapping, Sequence
from random import Random
from typing import NamedTuple

from kubesim.api.node_records import CONTAINER_PROBED, EVICTION_RANKING, REPEATED_PROBES
from kubesim.api.resources import PODS
from kubesim.api.stored import Object
from kubesim.cluster.readiness import is_ready
from kubesim.kubelet import NodeConfig
from kubesim.kubelet.eviction import eviction_rules
from kubesim.kubelet.prober import probe_rules
from kubesim.phrases import pluralize
from kubesim.presentation.turns.row_turn import ONE, Reply, ask, row_turn, select_one
from kubesim.presentation.turns.rows import Axis, Lane, Mark, Row
from kubesim.presentation.turns.turn import Turn, require
from kubesim.scenario.drills.situation import (
    LETTERS,
    LevelFunction,
    Situation,
    pod_manifest,
    pod_name,
    pod_row,
    pod_subject,
    words,
)
from kubesim.sim import DecisionRecord, Rule


def _pod(cluster: Situation, letter: str) -> Object:
    return cluster.existing(PODS, f"default/{pod_name(letter)}")


# -- Probes --------------------------------------------------------------------------------------------

RESULTS = 6
THRESHOLD = 3
PERIOD_SECONDS = 10
PROBE_BUTTONS = ("Ready", "Not ready", "Restart")
PATTERNS = {  # `x` is a failure.
    "fine": ["......", "......", ".x....", "..xx.."],
    "close": ["....xx", ".....x"],
    "scattered": [".xx.xx", "x.x.xx", "xx.x.x", ".x.x.x"],
    "failed": ["...xxx", "x..xxx", ".x.xxx"],
    "long": [".xxxxx", "..xxxx"],
    "recovered": ["..xxx.", ".xxxx."],
}
CASES: Sequence[tuple[str, str] | int] = [  # The patterns of readiness and liveness, or a startup probe's threshold.
    ("fine", "failed"), ("close", "failed"), ("failed", "fine"), ("long", "fine"), ("long", "close"),
    ("failed", "scattered"), ("fine", "scattered"), ("scattered", "fine"), ("close", "close"), ("recovered", "fine"),
    6, 12,
]  # fmt: skip
DECISIONS = {  # Those about a probe that has failed, but not often enough.
    "readiness": (probe_rules.STILL_READY, probe_rules.PROBE_PASSED),
    "liveness": (probe_rules.LIVENESS_FAILED, probe_rules.LIVENESS_RECOVERED),
}


class ProbeResults(NamedTuple):
    """The latest results of one probe, oldest first."""

    kind: str
    threshold: int
    passed: Sequence[bool]


async def probes(rng: Random, seed: int) -> Turn:
    """The probes of four Pods test for files, which the level creates and removes."""
    cases = dict(zip(LETTERS, rng.sample(CASES, 4), strict=False))
    starting = {letter: case for letter, case in cases.items() if isinstance(case, int)}
    patterns = {
        letter: {"readiness": rng.choice(PATTERNS[case[0]]), "liveness": rng.choice(PATTERNS[case[1]])}
        for letter, case in cases.items()
        if not isinstance(case, int)
    }
    async with Situation(1, seed=seed) as cluster:
        records = cluster.follow(CONTAINER_PROBED, REPEATED_PROBES)
        await cluster.apply(*(_probed_pod(letter) for letter in patterns))
        await cluster.run_for(33)
        for letter, threshold in starting.items():
            await cluster.apply(_probed_pod(letter, startupProbe=_probe("startup", threshold)))
        await cluster.run_for(2)
        for step in range(RESULTS):
            for letter, by_kind in patterns.items():
                for kind, pattern in by_kind.items():
                    command = ["touch"] if pattern[step] == "." else ["rm", "-f"]
                    await cluster.client.execute(pod_name(letter), [*command, f"/tmp/{kind}"])
            await cluster.run_for(PERIOD_SECONDS)
        rows = []
        for letter in cases:
            own = [
                each.fields for each in records if each.fields["pod_uid"] == _pod(cluster, letter)["metadata"]["uid"]
            ]
            kinds = {"startup": starting[letter]} if letter in starting else dict.fromkeys(patterns[letter], THRESHOLD)
            require(letter in patterns or len(own) == RESULTS, "a startup probe has other results than are drawn")
            results = [
                ProbeResults(kind, threshold, [each["passed"] for each in own if each["probe"] == kind][-RESULTS:])
                for kind, threshold in kinds.items()
            ]
            rows.append(ask(_probe_row(letter, results), PROBE_BUTTONS, *_probe_answer(cluster, letter, results)))
    span = Mark("span", 0, 0.2, RESULTS - 0.2, "the last six results")
    head = Row("head", "kubelet", [Lane(1, [span])], ["on node-1"], says="the last six results, oldest first")
    axis = Axis(RESULTS, [(0.5, "50 s ago"), (RESULTS - 0.5, "now")], gutter=11.5)
    return row_turn(head, rows, axis, [Mark("tick", text="the probe passed"), Mark("cross", text="it failed")])


def _probe(kind: str, threshold: int = THRESHOLD) -> Object:
    command = ["test", "-e", f"/tmp/{kind}"]
    return {"exec": {"command": command}, "periodSeconds": PERIOD_SECONDS, "failureThreshold": threshold}


def _probed_pod(letter: str, **fields: Object) -> Object:
    container = {
        "image": "busybox",
        "command": ["sh", "-c", "touch /tmp/readiness /tmp/liveness; sleep 9999"],
        "readinessProbe": _probe("readiness"),
        "livenessProbe": _probe("liveness"),
    }
    return pod_manifest(letter, "node-1", container=container | fields)


def _probe_row(letter: str, results: Sequence[ProbeResults]) -> Row:
    marks = [
        Mark("tick" if passed else "cross", track, step + 0.5)
        for track, probe in enumerate(results)
        for step, passed in enumerate(probe.passed)
    ]
    labels = [f"**{probe.kind}** · threshold {probe.threshold}" for probe in results]
    says = "; ".join(
        f"{kind} probe, threshold {threshold}: " + ", ".join("passed" if each else "failed" for each in passed)
        for kind, threshold, passed in results
    )
    notes = ["just started", "no earlier results"] if results[0].kind == "startup" else []
    return pod_row(letter, "open", [Lane(len(results), marks, labels)], *notes, says=says)


def _probe_answer(cluster: Situation, letter: str, results: Sequence[ProbeResults]) -> tuple[str, Reply]:
    records = cluster.decided(pod_subject(letter), "kubelet.probe.", "kubelet.container.")
    rules: Sequence[Rule]
    if any(each.rule is probe_rules.PROBE_KILL for each in records):
        right, heading, rules = "Restart", "The container is restarted.", [probe_rules.PROBE_KILL]
    elif is_ready(_pod(cluster, letter)):
        worst = max(results, key=lambda probe: probe.passed.count(False))
        right = "Ready"
        heading = f"Pod {letter} is ready."
        rules = DECISIONS[worst.kind]
    else:
        right = "Not ready"
        heading = f"Pod {letter} is not ready."
        rules = [probe_rules.NOT_READY, probe_rules.STARTUP_FAILING]
    record = next(each for each in reversed(records) if each.rule in rules)
    return right, Reply(heading, _probe_reason(letter, record))


def _probe_reason(letter: str, record: DecisionRecord) -> str:
    values = record.values
    match record.rule:
        case probe_rules.PROBE_KILL:
            return (
                f"The kubelet killed the container to restart it, because its {values['probe']} probe failed "
                f"{values['threshold']} times in a row."
            )
        case probe_rules.STARTUP_FAILING:
            return (
                f"It is not ready, because its startup probe has failed {values['failures']} times. The kubelet probes "
                f"every {values['period']} s and restarts the container after {values['threshold']} failures."
            )
        case probe_rules.NOT_READY:
            return (
                f"It is running but not ready, because its readiness probe reached its threshold of {THRESHOLD} "
                f"failures in a row. The kubelet probes every {values['period']} s, and never restarts a container "
                "because of this probe."
            )
        case probe_rules.STILL_READY:
            return (
                f"The readiness probe of Pod {letter} has failed {pluralize(values['failures'], 'time')} since it last "
                f"passed. The container stays ready until the probe has failed {values['threshold']} times in a row."
            )
        case probe_rules.LIVENESS_FAILED:
            return (
                f"The liveness probe of Pod {letter} has failed {pluralize(values['failures'], 'time')} since it last "
                f"passed. The kubelet restarts a container only after {values['threshold']} failures in a row."
            )
        case probe_rules.LIVENESS_RECOVERED:
            return f"Pod {letter} passed its liveness probe again, so the kubelet reset the failure count."
    assert record.rule is probe_rules.PROBE_PASSED, record.rule
    return f"Pod {letter} passed its {values['probe']} probe. One success is enough, whatever the earlier results were."


# -- Memory pressure -----------------------------------------------------------------------------------

NODE_MIB = 8192
NODE_SIZE = {"cpu": "4", "memory": f"{NODE_MIB}Mi", "pods": "110", "ephemeral-storage": "60Gi"}
RANKED_LATER = {  # By the rule that ranks the evicted Pod before this one.
    eviction_rules.EVICT_ABOVE_REQUEST.id: "It uses less than it requests. A Pod that is above its request is evicted "
    "before it, whatever their priorities are.",
    eviction_rules.EVICT_LOWER_PRIORITY.id: "Another Pod is also above its request, and has a lower priority.",
    eviction_rules.EVICT_HIGHEST_USAGE.id: "Another Pod of the same priority is further above its request.",
}


class MemoryUser(NamedTuple):
    """A Pod's request and usage in MiB, and its priority."""

    letter: str
    request: int
    used: int
    priority: int


async def pressure(rng: Random, seed: int) -> Turn:
    """Five Pods share a node with a critical Pod, which fills its memory. It is no candidate, and is not drawn."""
    pods = []
    for letter, is_above in zip(LETTERS, rng.sample([True, True, True, False, False], 5), strict=True):
        request = rng.choice([0, 0, 200, 200, 300, 400] if is_above else [400, 500, 600, 700, 800])
        used = request + rng.choice([150, 250, 400] if is_above else [-100, -200])
        pods.append(MemoryUser(letter, request, used, rng.choice([0, 100, 100, 1000] if is_above else [0, 0, 100])))
    async with Situation([NodeConfig("node-1", NODE_SIZE, NODE_SIZE)], seed=seed) as cluster:
        rankings = cluster.follow(EVICTION_RANKING)
        for priority in (100, 1000):
            await cluster.kubectl(f"create priorityclass p{priority} --value={priority}")
        filler = {"memory": f"{NODE_MIB - sum(pod.used for pod in pods) - 600}Mi", "leak": "2Mi"}
        await cluster.apply(pod_manifest("Z", "node-1", behavior=filler, priorityClassName="system-node-critical"))
        for pod in pods:
            await cluster.apply(_memory_pod(pod))
        await cluster.run_until(lambda: bool(rankings), timeout_seconds=400)
        by_uid = {_pod(cluster, pod.letter)["metadata"]["uid"]: pod for pod in pods}
    victim, rules = by_uid[rankings[0].fields["pod_uid"]], rankings[0].fields["rules"]
    require(len(rules) == len(pods) - 1, "a Pod has not started")
    equals = [
        pod for pod in pods if (pod.priority, pod.used - pod.request) == (victim.priority, victim.used - victim.request)
    ]
    require(equals == [victim], "two Pods have the same rank")
    record = cluster.decided(pod_subject(victim.letter), "kubelet.termination.evicted")[0]
    replies = {
        by_uid[uid].letter: Reply(f"Pod {by_uid[uid].letter} is not evicted first.", RANKED_LATER[rule])
        for uid, rule in rules.items()
    }
    runner_up = next(pod for pod in pods if record.values["runner_up"].endswith(pod_name(pod.letter)))
    reason = _eviction_reason(record.rule, victim, runner_up)
    replies[victim.letter] = Reply(f"The kubelet evicts Pod {victim.letter}.", reason)
    shortage = words("**The node is short of memory**", f"less than {record.values['threshold']} is available")
    rows = select_one([_memory_row(pod) for pod in pods], "Evict", victim.letter, replies)
    legend = [Mark("band", text="usage above the request, shown after your answer", tone="failed")]
    return row_turn(Row("head", "kubelet", [shortage], ["on node-1"]), rows, Axis(820, gutter=5), legend)


def _eviction_reason(rule: Rule, victim: MemoryUser, runner_up: MemoryUser) -> str:
    """Compares the evicted Pod with the next candidate, by the rule that decided between them."""
    first, second = f"Pod {victim.letter}", f"Pod {runner_up.letter}"
    excess, next_excess = victim.used - victim.request, runner_up.used - runner_up.request
    require(next_excess > 0, "only one Pod is above its request")
    reason = f"Of the Pods above their requests, {first} "
    if rule is eviction_rules.EVICT_LOWER_PRIORITY:
        reason += f"has the lowest priority, {victim.priority}. {second} is next, with {runner_up.priority}."
    else:
        reason += f"and {second} have the lowest priority. "
        reason += f"{first} is {excess}Mi above its request, and {second} only {next_excess}Mi."
    return reason if victim.request else f"{reason} A missing request counts as 0."


def _memory_pod(pod: MemoryUser) -> Object:
    container = {"resources": {"requests": {"memory": f"{pod.request}Mi"}}} if pod.request else {}
    manifest = pod_manifest(pod.letter, "node-1", behavior={"memory": f"{pod.used}Mi"}, container=container)
    if pod.priority:
        manifest["spec"]["priorityClassName"] = f"p{pod.priority}"
    return manifest


def _memory_row(pod: MemoryUser) -> Row:
    letter, request, used, priority = pod
    marks = [
        Mark("band", 0, 0, used, f"{used}Mi", "pod-0", "solid"),
        Mark("span", 1, 0, request, f"{request}Mi") if request else Mark("text", 1, text="none", tone="quiet"),
    ]
    if used > request:
        marks.append(Mark("band", 2, request, used, f"{used - request}Mi", "failed", after=ONE))
    says = f"uses {used}Mi, requests " + (f"{request}Mi" if request else "none")
    lane = Lane(3, marks, ["uses", "requests", "above by"])
    return pod_row(letter, "ready", [lane], f"priority **{priority}**", says=says)


LEVELS: Mapping[str, LevelFunction] = {"probes": probes, "pressure": pressure}

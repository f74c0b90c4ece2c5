"""Generates the cases of a stage from what the stage texts have introduced so far."""

from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import nullcontext
from functools import partial
from random import Random

from kubesim.kubelet.node_config import NodeConfig
from kubesim.labs import Run, Workload

from . import node, rules, steps
from .pods import MISSING_IMAGE
from .steps import Container, CreatePod, KubeletStep

LABELS = ("web", "web-2", "api", "cache", "shop/web", "shop/api", "kube-system/dns")
NAMES = ("app", "app-2", "sidecar", "main")
PROGRAMS = (
    Container("", "nginx"),
    Container("", "nginx:1.27", args=("nginx", "-g", "daemon off;")),
    Container("", "redis:7", args=("--maxmemory", "10mb")),
    Container("", "busybox", command=("sleep", "86400")),
    Container("", "busybox:1.36", command=("sh", "-c"), args=("sleep 86400",)),
    Container("", "alpine:3.20", args=("sleep", "86400")),
)
EXIT_CODES = (0, 0, 0, 0, 1, 2, 137, 143, 255)
CHANGE_COUNT = 8


def workload(stage: int) -> Workload:
    """The generated cases of the stage with this number. Their node has another name than in the fixed examples."""
    return Workload(
        lambda random: Generator(random, stage).steps(),
        partial(run_case, stage),
        shrink_runs=20,
        cluster={"nodes": [NodeConfig(name=node.SECOND_NODE)]},
    )


async def run_case(stage: int, run: Run, case_steps: Sequence[KubeletStep]) -> None:
    """Runs the steps, and checks that the result lasts."""
    if stage >= steps.BACK_OFF:
        run.cri_rules.append(rules.restart_waits_for_back_off)
    await node.vacate_node(run)
    case = steps.Case(run, stage)
    with node.checking_heartbeats(run) if stage >= steps.HEARTBEATS else nullcontext():
        for step in (*case_steps, steps.Start()):
            await step.apply(case)
        await run.wait(10)
        await case.settle()


class Generator:
    """Draws one case. It remembers the Pods, so that most steps apply to one that exists."""

    def __init__(self, random: Random, stage: int) -> None:
        self._random = random
        self._stage = stage
        self._pods: dict[str, CreatePod] = {}
        self._exits = Counter[tuple[str, str]]()

    def steps(self) -> Iterator[KubeletStep]:
        """Some Pods exist before the kubelet starts. Then come the changes that the stage is about."""
        yield self._create(steps.OWN_NODE)
        yield self._create(steps.OTHER_NODE)
        yield steps.Start()
        unbound = self._create(steps.NO_NODE)
        yield unbound
        for _ in range(2):
            yield self._create(steps.OWN_NODE)
        yield steps.Settle()
        yield steps.Bind(unbound.label)
        for number in range(CHANGE_COUNT if self._stage >= steps.RESTART_POLICY else 0):
            if self._stage >= steps.ADOPTION and number % 4 == 1:
                yield steps.Kill()
            yield from self._change()
            if self._stage >= steps.ADOPTION and number % 4 == 3:
                yield steps.Start()
            elif self._random.random() < 0.5:
                yield steps.Settle()
        if self._stage >= steps.STATUS:
            yield steps.PushImage()

    def _change(self) -> Iterator[KubeletStep]:
        random = self._random
        pod = random.choice(list(self._pods.values()))
        if self._stage >= steps.HEARTBEATS and random.random() < 0.2:
            yield steps.MarkNode(random.choice(["Unknown", "False"]))
        if self._stage >= steps.TERMINATION and random.random() < 0.5:
            flags = random.choice(["", "--force", "--force", f"--grace-period={random.choice([1, 7, 40])}"])
            creates_again = flags == "--force" and random.random() < 0.5
            yield steps.Delete(pod.label, flags, creates_again)
            if not creates_again:
                del self._pods[pod.label]
                yield self._create(steps.OWN_NODE)
            return
        own = [each for each in self._pods.values() if each.place != steps.OTHER_NODE]
        running = [each for each in own if all(container.image != MISSING_IMAGE for container in each.containers)]
        pod = random.choice(running or own)
        exits_max = 4 if self._stage == steps.BACK_OFF else 2
        for container in random.choices(pod.containers, k=exits_max):
            if self._exits[pod.label, container.name] < exits_max:
                self._exits[pod.label, container.name] += 1
                yield steps.Exit(pod.label, container.name, random.choice(EXIT_CODES))

    def _create(self, place: str) -> CreatePod:
        random = self._random
        count = random.randint(1, 3)
        programs = random.choices(PROGRAMS, k=count)
        if self._stage >= steps.STATUS and random.random() < (0.6 if self._stage == steps.STATUS else 0.15):
            programs[random.randrange(count)] = Container("", MISSING_IMAGE)
        names = random.sample(NAMES, count)
        containers = tuple(program._replace(name=name) for program, name in zip(programs, names, strict=True))
        policy = random.choice(["Always", "OnFailure", "Never"]) if self._stage >= steps.RESTART_POLICY else "Always"
        label = random.choice([each for each in LABELS if each not in self._pods])
        self._pods[label] = CreatePod(label, containers, policy, place)
        return self._pods[label]

"""The schema of a scenario file. docs/reference/scenarios.md is generated from these models.

Durations are written as for kubectl: `90`, `90s`, `1m30s`, `2h`, `7d`, `250ms`. Times count from the end of the
cluster's boot.
"""

import re
from typing import Annotated, Any, Literal, Self

from pydantic import BeforeValidator, Field, PlainSerializer, field_validator, model_validator
from pydantic.alias_generators import to_camel, to_snake

from kubesim.api.selectors import parse_label_selector
from kubesim.api.urls import split_url
from kubesim.api.validation.metadata import validate_labels
from kubesim.defaults import DEFAULTS
from kubesim.flags.extra_config import ExtraConfig
from kubesim.scenario.spec.containers import ContainerBehavior
from kubesim.scenario.spec.counterexample import Counterexample
from kubesim.scenario.spec.kubelets import KubeletSettings
from kubesim.scenario.spec.layout import HiddenComponent, OpenComponent
from kubesim.scenario.spec.levels import Level
from kubesim.scenario.spec.model import DEPRECATED, Model
from kubesim.scenario.spec.origin import OriginSpec
from kubesim.scenario.spec.packets import PacketStep
from kubesim.scenario.spec.questions import Question, Questions
from kubesim.scenario.spec.registries import RegistryActions
from kubesim.scenario.spec.replay import ReplaySettings
from kubesim.scenario.spec.stops import Stop
from kubesim.scenario.spec.values import Lines, Quantity, Seconds

NODE_NAME = r"^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
NAME = r"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"


class Metadata(Model):
    """The scenario's metadata."""

    name: str = Field(pattern=NAME, description="The directory name without its NN- prefix.")


class Taint(Model):
    """A taint that a node has from the start."""

    key: str = Field(description="`dedicated`, or `example.com/gpu`.")
    value: str = Field("", description="May be empty.")
    effect: Literal["NoSchedule", "PreferNoSchedule", "NoExecute"] = Field(description="The effect on Pods.")


class NodeSpec(Model):
    """One node of the cluster."""

    name: str = Field(pattern=NODE_NAME, description="A DNS name, which is also the node's hostname.")
    cpu: Quantity = Field("2", description="CPU that Pods may request, as a quantity.")
    memory: Quantity = Field(
        "4Gi", description="Memory capacity. 100 MiB less is allocatable, because of the eviction threshold."
    )
    pods: int = Field(110, ge=1, description="The maximum number of Pods.")
    labels: dict[str, str] = Field(default={}, description="Labels in addition to the standard ones.")
    taints: list[Taint] = Field(default=[], description="Initial taints.")
    runtime: Literal["containerd", "docker", "cri-o"] | None = Field(
        None, description="Its container runtime; default: the cluster's."
    )
    images: list[str] = Field(default=[], description="Images that are already cached on the node.")
    disk: Quantity = Field(
        "61255492Ki", description="Ephemeral storage, for images and writable layers. 90 % is allocatable."
    )
    resources: dict[str, Quantity] = Field(
        default={},
        description="Other resources, in whole units, or the node cannot register: `nvidia.com/gpu: 2`, "
        "`hugepages-2Mi: 1Gi`.",
    )
    allocatable: dict[str, Quantity] = Field(
        default={}, description="Allocatable resources: `{memory: 3Gi}`. The others then equal their capacity."
    )
    parallel_pulls: int | None = Field(
        1, ge=1, description="Maximum parallel image pulls; null: unlimited. A kubelet's default is 1."
    )
    kubelet: KubeletSettings | None = Field(None, description="Its kubelet configuration; default: the cluster's.")

    @model_validator(mode="after")
    def _can_register(self) -> Self:
        taints = {taint.key: taint.value for taint in self.taints}  # They have the syntax of labels.
        if errors := [*validate_labels(self.labels, "labels"), *validate_labels(taints, "taints")]:
            raise ValueError(str(errors[0]))
        return self


class ClusterSpec(Model):
    """The cluster that the scenario runs on."""

    nodes: int | list[NodeSpec] = Field(default=3, description="A count (named node-1 …) or a list of nodes.")
    behavior: Literal["plausible", "healthy", "hollow"] = Field(
        default="plausible",
        description="plausible: images are pulled and containers take time; healthy: every image is present, and "
        "every program works without being simulated; hollow: everything succeeds at once.",
    )
    scheduler_config: str = Field(
        default="",
        description="A KubeSchedulerConfiguration in the scenario's directory; default: kube-scheduler's defaults.",
    )
    scheduler_annotations: bool = Field(
        default=False,
        description="Record every scheduling attempt in annotations of the Pod, as kube-scheduler-simulator does.",
    )
    runtime: Literal["containerd", "docker", "cri-o"] = Field(
        default="containerd", description="The container runtime of nodes that do not set their own."
    )
    etcd_members: Literal[1, 3, 5] = Field(
        default=1, description="The number of etcd members; with more than one, each has its own host (etcd-0 …)."
    )
    apiservers: int = Field(
        default=1,
        ge=1,
        le=5,
        description="The number of API servers; with more than one, each has its own host (apiserver-0 …).",
    )
    rate_limits: bool = Field(
        default=DEFAULTS.rate_limits,
        description="Apply the real client-side rate limits: 20 requests a second (burst 30) for most controllers, "
        "50 (burst 100) for the scheduler.",
    )
    extra_config: dict[str, str | bool | int | float] = Field(
        default={},
        description="Flags of the components, as for `kubesim start --extra-config`: "
        "`{controller-manager.node-monitor-grace-period: 20s}`. `kubesim manual flags` lists them.",
    )
    kubelet: KubeletSettings | None = Field(
        default=None, description="The kubelet configuration of nodes that do not set their own."
    )
    images: dict[str, ContainerBehavior] = Field(
        default={}, description="Container behaviour by image; other images run until they are stopped."
    )
    strict_images: bool = Field(
        default=DEFAULTS.strict_images,
        description="An image such as `nginx:1.161` does not exist. Turn it off for placeholder images.",
    )
    default_storage: bool = Field(
        default=DEFAULTS.default_storage,
        description="The cluster has the default StorageClass `standard`, whose volumes all nodes share.",
    )
    registries: RegistryActions = Field(default=[], description="The initial state of the image registries.")
    addons: list[str] = Field(
        default=[], description="Addons to enable at the start, as `kubesim addons list` names them."
    )

    @field_validator("extra_config")
    @classmethod
    def _valid_flags(cls, flags: dict[str, object]) -> dict[str, str]:
        return ExtraConfig(flags).flags

    @model_validator(mode="after")
    def _some_nodes(self) -> Self:
        if isinstance(self.nodes, int) and not 0 <= self.nodes <= 10_000:
            raise ValueError("nodes must be a number from 0 to 10000")
        if isinstance(self.nodes, list):
            names = [node.name for node in self.nodes]
            if len(set(names)) < len(names):
                raise ValueError("two nodes have the same name")
        return self


class Count(Model):
    """How many objects there should be."""

    min: int = Field(0, ge=0, description="The minimum.")
    max: int | None = Field(None, ge=0, description="The maximum; default: unlimited.")


class Check(Model):
    """A condition on the objects of the cluster."""

    get: str = Field(description="KIND/NAME, or KIND for all of them: `deployment/web`, `pods`.")
    namespace: str = Field("default", description="`*` means all.")
    selector: str = Field("", description="A label selector.")
    where: dict[str, Any] = Field(
        default={},
        description="Dotted path to value; `[x]` picks a list's element by type, name or key: "
        "`status.conditions[Ready].status: Unknown`. In place of a value there may be tests, all of which must pass: "
        "`atLeast`, `atMost`, `above`, `below` (a number, or a quantity such as 64Mi), `olderThan`, `newerThan` (5m), "
        "`exists`, `matches` (a regular expression), `contains`, `oneOf`, `not`; and for the elements of a list `some` "
        "and `every`, with nested paths. `{field: spec.replicas}` and `{get: pod/db, field: spec.nodeName}` "
        "refer to the value of that field. The key `anyOf` lists alternatives. `partOf` compares maps, "
        "such as a selector with labels.",
    )
    count: int | Count | None = Field(None, description="How many objects match; default: at least one.")


class Fault(Model):
    """One fault. A network link has two ends: hosts (`node-2`, `control-plane`), components, or `"*"` for all.

    A component on a node is named like `kubelet/node-1`. Only `lateEvents` has addons as [targets](faults.md#targets).
    `repair` and `release` must name the same ends as the fault that they undo.
    An etcd with a single member is named `etcd-0`, and accepts only `stop` and `restart`.
    With `etcdMembers`, `etcd-leader` is the host of the leader.
    In a step, `node of deployment/db` is [the node of that Pod](faults.md#the-node-of-a-pod).
    """

    crash: str | None = Field(None, description="Kill a host or component immediately, without a signal.")
    stop: str | None = Field(None, description="Shut down a host or component gracefully.")
    restart: str | None = Field(
        None, description="Start it again. In a step, a running one is stopped first: a reboot."
    )
    pause: str | None = Field(None, description="Freeze it: it sends and receives nothing.")
    resume: str | None = Field(None, description="Unfreeze it; the queued messages are delivered.")
    skew: str | None = Field(None, description="Set a host's clock `seconds` ahead (negative: behind).")
    late_events: str | None = Field(None, description="Delay its watch events by up to `seconds`; 0 ends that.")
    corrupt: str | None = Field(None, description="Corrupt an etcd member's disk, so that it cannot start again.")
    wipe: str | None = Field(None, description="Erase an etcd member's disk; it rejoins as a new member.")
    fill: str | None = Field(None, description="Fill an etcd member's database, which raises the NOSPACE alarm.")
    free: str | None = Field(None, description="Defragment an etcd member and disarm the NOSPACE alarm.")
    partition: tuple[str, str] | None = Field(None, description="Drop all messages on the link.")
    repair: tuple[str, str] | None = Field(None, description="Remove all faults from the link.")
    hold: tuple[str, str] | None = Field(None, description="Hold back messages on the link.")
    release: tuple[str, str] | None = Field(None, description="Deliver the held messages.")
    slow: tuple[str, str] | None = Field(None, description="Delay messages by `latency`.")
    drop: tuple[str, str] | None = Field(None, description="Drop messages with `probability`.")
    one_way: bool = Field(False, description="Affect only messages from the first end to the second.")
    seconds: float = Field(0, description="For `skew` and `lateEvents`.")
    only: str = Field(
        "", description="For `lateEvents`: delay one kind, such as `pods`, or the `writes`, by exactly `seconds`."
    )
    latency: Seconds = Field(0, description="For `slow`.")
    probability: float = Field(1, ge=0, le=1, description="For `drop`, from 0 to 1.")

    @model_validator(mode="after")
    def _one_verb(self) -> Self:
        if len(self.verbs) != 1:
            raise ValueError(f"a fault must have exactly one of {', '.join(map(to_camel, FAULT_VERBS))}")
        if self.only and self.late_events is None:
            raise ValueError("`only` applies only to lateEvents")
        if self.only and not 0 <= self.seconds < float("inf"):
            raise ValueError("the `seconds` of lateEvents must be a finite number from 0")
        return self

    @property
    def verbs(self) -> list[str]:
        """The verbs that are set; exactly one after validation."""
        return [verb for verb in FAULT_VERBS if getattr(self, verb) is not None]

    @property
    def names(self) -> tuple[str, ...]:
        """The fault's targets: a host or component, or the two ends of a link."""
        value: str | tuple[str, ...] = getattr(self, self.verbs[0])
        return (value,) if isinstance(value, str) else value


FAULT_VERBS = (
    "crash", "stop", "restart", "pause", "resume", "skew", "corrupt", "wipe", "fill", "free",
    "partition", "repair", "hold", "release", "slow", "drop", "late_events",
)  # fmt: skip


class Step(Model):
    """An action of the scenario, at a given time or when a condition is met."""

    at: Seconds | None = Field(None, description="This long after the start.")
    after: Seconds | None = Field(None, description="This long after the start of the previous step.")
    when: Check | None = Field(None, description="As soon as this check passes.")
    timeout: Seconds | None = Field(
        None,
        description="With `when`: run the step anyway after this long. "
        "A step that still waits at `until` fails the run.",
    )
    meanwhile: bool = Field(
        False, description="With `at` and no command: it does not wait until the previous step's command has finished."
    )
    case: str = Field("", description="Only in this case of an [experiment](../experiments.md).")
    say: str = Field("", description="Introduces a step that has no `stops`.")
    ask: Questions = Field(default=[], description="Questions for a step that has no `stops`.")
    kubectl: Lines = Field(default=[], description="One kubectl command or a list, without the word kubectl. No pipes.")
    by_name: bool = Field(
        False,
        description="A `delete` with a selector is shown and run with the names that it matches instead, "
        "if they are of one kind and it has no `--all-namespaces`.",
    )
    fault: Fault | None = Field(None, description="A fault to inject or repair, or a list of them.")
    registry: RegistryActions = Field(default=[], description="Changes to the image registries.")
    etcd: Literal["save", "restore", "restore --bump-revision"] | None = Field(
        None,
        description="Save a snapshot or restore the latest one: see the lesson etcd-restore. Needs `etcdMembers`.",
    )
    packet: PacketStep | None = Field(None, description="Test connections, and how many must succeed.")
    refused: str = Field(
        "", description="Each command that is not interrupted must fail, with this text in its error or output."
    )
    may_fail: bool = Field(False, description="The run continues if a command fails.")
    interrupt_after: Seconds | None = Field(None, description="Interrupt a command that takes longer, and continue.")
    stops: list[Stop] | None = Field(
        None,
        description="The text and the questions of this step; `[]` shows none. Default: automatic stops.",
    )
    figure: str = Field(
        "",
        description="The [figure](../stops.md#figures) that a live cluster shows from this step on. Default: that of "
        "the step's first stop, or of the previous step.",
    )
    open: OpenComponent | None = Field(
        None,
        description="The component whose tables Details opens from this step on: `controller-manager`, "
        "`scheduler`, `apiserver`, `etcd`, `node/NAME` or `none`. Default: that of the previous step.",
    )
    hide: list[HiddenComponent] | None = Field(
        None, description="Accepted for older scenarios. It has no effect.", json_schema_extra=DEPRECATED
    )

    @field_validator("kubectl")
    @classmethod
    def _without_program(cls, lines: list[str]) -> list[str]:
        return [line.removeprefix("kubectl ") for line in lines]

    @model_validator(mode="after")
    def _one_time(self) -> Self:
        if sum(value is not None for value in (self.at, self.after, self.when)) > 1:
            raise ValueError("a step can have only one of at, after and when")
        if self.timeout is not None and self.when is None:
            raise ValueError("timeout requires when")
        if self.meanwhile and (self.at is None or self.kubectl):
            raise ValueError("meanwhile requires at, and a step without kubectl")
        acts = self.kubectl or self.fault or self.registry or self.etcd or self.packet
        shows = self.say or self.ask or "stops" in self.model_fields_set or self.figure or self.open or self.hide
        if not (acts or shows):
            raise ValueError("a step needs an action: say, ask, stops, kubectl, fault, registry, etcd or packet")
        return self

    @property
    def questions(self) -> list[Question]:
        """The questions that are asked at a fixed time."""
        return [*self.ask, *filter(None, (stop.timed_question for stop in self.stops or ()))]


class Timing(Model):
    """How `kubesim compare` compares the times at which a real cluster and kubesim meet an expectation."""

    since: Check | Literal["heartbeat"] | None = Field(
        default=None,
        description="What starts the timer that the expectation waits for: the last time that this check became true, "
        "or the last `heartbeat` of a node that is marked Unknown. Default: the start of the step.",
    )
    event: str = Field(default="", description="Describes the check of `since`: `the taint`.")
    tolerance: Seconds = Field(default=0, description="How far the times may differ by chance: a loop's period.")
    later: Seconds = Field(default=0, description="How much later a real cluster may be, for a known reason.")
    earlier: Seconds = Field(default=0, description="How much earlier it may be.")
    because: str = Field(default="", description="The reason for `later` or `earlier`.")

    @field_validator("since", mode="before")
    @classmethod
    def _is_a_cause(cls, value: object) -> object:
        if isinstance(value, str) and value != "heartbeat":
            raise ValueError("expected `heartbeat`, or a check such as {get: pod/web}")
        return value

    @model_validator(mode="after")
    def _is_complete(self) -> Self:
        if self.event and not isinstance(self.since, Check):
            raise ValueError("event requires a check in since")
        if bool(self.later or self.earlier) != bool(self.because):
            raise ValueError("later and earlier require because, and because requires one of them")
        return self

    @property
    def cause(self) -> str:
        """Describes the start of the timer."""
        if isinstance(self.since, Check):
            return self.event or "its cause"
        return "the last heartbeat" if self.since else "the start of the step"


class Expectation(Model):
    """A condition that must be met, or the run fails."""

    eventually: Check | None = Field(
        None,
        description="Holds at some moment between `from` and `by`. It may also hold earlier; `never` excludes that.",
    )
    always: Check | None = Field(None, description="Holds at every moment between `from` and `by`.")
    never: Check | None = Field(None, description="Holds at no moment between `from` and `by`.")
    stays: Check | None = Field(None, description="Holds from `by` at the latest, and then to the end.")
    in_the_end: Check | None = Field(None, description="Holds when the run ends.")
    from_: Seconds = Field(0, alias="from", description="The start of the time window.")
    by: Seconds | None = Field(None, description="The end of the time window; default: the end of the run.")
    say: str = Field("", description="A description of the expectation.")
    timing: Timing | None = Field(None, description="For a [comparison](comparisons.md#times) with a real cluster.")

    @model_validator(mode="after")
    def _one_kind(self) -> Self:
        if len(self.kinds) != 1:
            raise ValueError(f"an expectation must have exactly one of {', '.join(EXPECTATIONS)}")
        if self.by is not None and self.by < self.from_:
            raise ValueError("by is before from")
        if self.in_the_end is not None and (self.by is not None or self.from_):
            raise ValueError("inTheEnd cannot have from or by")
        if self.timing is not None and (self.always or self.never):
            raise ValueError("always and never are not met at a particular time, so they cannot have timing")
        return self

    @property
    def kinds(self) -> list[str]:
        """The kinds of expectation that are set; exactly one after validation."""
        return [kind for kind in EXPECTATIONS if getattr(self, to_snake(kind)) is not None]

    @property
    def check(self) -> Check:
        """The expectation's check."""
        check = getattr(self, to_snake(self.kinds[0]))
        assert isinstance(check, Check)
        return check

    @property
    def cause(self) -> Check | None:
        """The check that starts its timer."""
        since = self.timing.since if self.timing else None
        return since if isinstance(since, Check) else None


class RatePoint(Model):
    """A point of a load curve: the request rate at a given time."""

    after: Seconds = Field(description="This long after the load starts.")
    rate: float = Field(ge=0, le=10_000, description="Requests per second.")


SHARE = r"(100|\d\d?(\.\d+)?) ?%"


def parse_share(value: object) -> float:
    """Parses `10%` into a number from 0 to 1. A bare number is rejected, because it could mean a request count."""
    if not re.fullmatch(SHARE, str(value)):
        raise ValueError("expected a percentage from 0% to 100%, such as 10%")
    return float(str(value).removesuffix("%")) / 100


def format_share(share: float) -> str:
    """`10%`."""
    return f"{100 * share:.10f}".rstrip("0").removesuffix(".") + "%"


Share = Annotated[float, BeforeValidator(parse_share), PlainSerializer(format_share, when_used="json")]


class Answers(Model):
    """The percentage of requests that must get a certain response. Without a bound: all of them."""

    selector: str = Field("", description="The Pod that answered has these labels: `track=canary`.")
    contains: str = Field("", description="The body contains this text.")
    code: int | None = Field(None, ge=100, le=599, description="The HTTP status.")
    at_least: Share | None = Field(None, description="`5%`.")
    at_most: Share | None = Field(None, description="`15%`.")
    say: str = Field("", description="A description of the expectation.")

    @model_validator(mode="after")
    def _possible(self) -> Self:
        if not (self.selector or self.contains or self.code):
            raise ValueError("select the responses with selector, contains or code")
        if self.bounds[0] > self.bounds[1]:
            raise ValueError("atLeast is more than atMost")
        parse_label_selector(self.selector)
        return self

    @property
    def bounds(self) -> tuple[float, float]:
        """The minimum and maximum share."""
        if self.at_most is None:
            return 1.0 if self.at_least is None else self.at_least, 1.0
        return self.at_least or 0.0, self.at_most


class Traffic(Model):
    """Clients that send HTTP requests continuously and count the results."""

    name: str = Field(pattern=NAME, description="Its name in the narration and the result.")
    source: str = Field(
        "",
        alias="from",
        description="The sender: `outside`, a node, or `pod/NAME` (`pod/NAMESPACE/NAME`). Default: outside, "
        "or the first running node if `to` is a Service name, which resolves only inside the cluster. "
        "That node remains the sender until it stops, or is cut off from everything.",
    )
    to: str = Field(min_length=1, description="A name or a URL: `web`, `http://web.shop:8080/cart`, `node-1:30080`.")
    case: str = Field("", description="Only in this case of an [experiment](../experiments.md).")
    at: Seconds = Field(0, description="When the load starts.")
    until: Seconds | None = Field(None, description="When it stops; at the latest, one `timeout` before `spec.until`.")
    rate: float | list[RatePoint] = Field(
        0, description="Requests per second, regardless of responses (an open loop), or a load curve."
    )
    clients: int = Field(0, ge=0, le=1000, description="Instead of `rate`: clients that each wait for a response.")
    think: Seconds = Field(0.1, description="How long such a client pauses between requests.")
    timeout: Seconds = Field(1, description="The request timeout.")
    answered: Count | None = Field(None, description="How many requests must have been answered in the end.")
    failed: Count | None = Field(None, description="How many may have failed: {max: 0} for none.")
    answers: list[Answers] = Field(default=[], description="Expectations about the responses.")

    @model_validator(mode="after")
    def _one_loop(self) -> Self:
        if bool(self.rate) == bool(self.clients):
            raise ValueError("traffic needs either a rate or a number of clients")
        if isinstance(self.rate, float) and not 0 <= self.rate <= 10_000:
            raise ValueError("a rate must be a number from 0 to 10000")
        if self.until is not None and self.until < self.at:
            raise ValueError("until is before at")
        try:
            split_url(self.to)
        except ValueError:
            raise ValueError(f'"{self.to}" is not a name or a URL; the port must be a number up to 65535') from None
        return self

    @property
    def has_expectations(self) -> bool:
        """Whether the results of its requests can fail a run."""
        return self.answered is not None or self.failed is not None or bool(self.answers)

    def rate_at(self, seconds: float) -> float:
        """The request rate `seconds` after the load starts. A load curve is interpolated linearly."""
        if isinstance(self.rate, float):
            return self.rate
        before = self.rate[0]
        for point in self.rate:
            if seconds < point.after:
                share = (seconds - before.after) / (point.after - before.after) if point.after > before.after else 1.0
                return before.rate + max(0.0, share) * (point.rate - before.rate)
            before = point
        return before.rate


EXPECTATIONS = ("eventually", "always", "never", "stays", "inTheEnd")


class Spec(Model):
    """The scenario itself. It can also have [parameters](#parameter) and an [experiment](#experiment)."""

    title: str = Field(description="One line, as in a table of contents.")
    tags: list[str] = Field(default=[], description="Kubernetes terms to search for, such as CrashLoopBackOff or RBAC.")
    about: str = Field("", description="A paragraph or two that are shown before the run.")
    replayable: bool = Field(False, description="Whether it makes sense on a real cluster, too.")
    replay: ReplaySettings = Field(default_factory=ReplaySettings, description="What it needs on a real cluster.")
    seed: int = Field(1, description="The random seed. The same seed gives an identical run.")
    cluster: ClusterSpec = Field(default_factory=ClusterSpec, description="Default: three nodes.")
    until: Seconds = Field(description="How long the run lasts.")
    unfold: Lines = Field(default=[], description="Use `open` in the first step instead.", json_schema_extra=DEPRECATED)
    steps: list[Step] = Field(min_length=1, description="The steps in time order; at least one.")
    traffic: list[Traffic] = Field(default=[], description="Background load.")
    expect: list[Expectation] = Field(default=[], description="The expectations.")
    levels: list[Level] = Field(default=[], description="They make the scenario a [drill](../drills.md).")
    written_for_defaults: bool = Field(
        default=False,
        description="The stops and expectations describe only the default settings, so `--set` works as in a "
        "[built-in lesson](#changed-lessons).",
    )
    counterexample: Counterexample | None = Field(default=None, description="A failing property test writes this.")
    origin: OriginSpec | None = Field(default=None, description="A command that creates a scenario writes this.")

    @property
    def command(self) -> str:
        """The command that wrote the file; "" if a person did."""
        return self.origin.command if self.origin else ""

    @property
    def has_stops(self) -> bool:
        """Whether its author has written any stop."""
        return any(step.stops for step in self.steps)

    @property
    def explains_counterexample(self) -> bool:
        """Whether its stops are chosen by what a test read. An author's texts take precedence."""
        return self.counterexample is not None and not any(step.stops or step.say or step.ask for step in self.steps)

    @property
    def narrates_stops(self) -> bool:
        """Whether its stops are its only text. If a step has a second text, only the steps' texts are narrated."""
        return self.has_stops and not any(step.say or step.questions for step in self.steps if step.stops)

    def layout_at(self, number: int) -> dict[str, object]:
        """Returns `open` as it applies to a step, if anything has set it."""
        layout: dict[str, object] = {}
        if any(name.endswith("-controller") for name in self.unfold):
            layout["open"] = "controller-manager"
        elif "scheduler" in self.unfold:
            layout["open"] = "scheduler"
        for step in self.steps[: number + 1]:
            if step.open is not None:
                layout["open"] = step.open
        return layout


class Scenario(Model):
    """A scenario file."""

    api_version: Literal["kubesim.dev/v1alpha1"] = Field(description="The version of this format.")
    kind: Literal["Scenario"] = Field(description="The kind of this file.")
    metadata: Metadata = Field(description="Its name.")
    spec: Spec = Field(description="The scenario's specification.")

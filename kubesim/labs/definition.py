"""What a lab's `lab.py` declares: the student's programs, the rules and the stages."""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from kubesim.api.resources import Resource
from kubesim.api.stored import Object
from kubesim.cluster import CONTROL_PLANE
from kubesim.labs.workloads import Workload
from kubesim.runtime.cri import Container
from kubesim.testing.faults import Exploration

# The first argument of these functions is a `Run`, whose module imports this one.
Script = Callable[[Any], Awaitable[None]]
Rule = Callable[[Any, "Write"], None]
CriRule = Callable[[Any, "CriCall"], None]
# Keyword arguments of `SimCluster`, or a function that returns them before the cluster exists.
ClusterOptions = Mapping[str, Any] | Callable[[Any], Mapping[str, Any]]


@dataclass(frozen=True)
class Write:
    """A write by a student's program. Both ways to create a Binding are the subresource `binding` of the Pod.

    `before` is None for a new object. `after` is None if the object is gone, or the write has not happened yet.
    For a `deletecollection`, the rules also receive a `delete` of each object.
    """

    program: str
    verb: str
    resource: Resource
    subresource: str
    namespace: str
    name: str
    body: Any
    before: Object | None
    after: Object | None = None


@dataclass(frozen=True)
class CriCall:
    """A change that a student's program requests from the container runtime of `node`.

    `method` is RunPodSandbox, StartContainer or StopContainer. A call that kills a running container, such as
    StopPodSandbox, counts as StopContainer with a timeout of 0.
    """

    node: str
    method: str
    pod_uid: str
    container: Container | None = None
    timeout_seconds: float = 0


@dataclass(frozen=True)
class StudentProgram:
    """A program that the student writes.

    Attributes:
        name: Its process name, in the timeline and for `cluster.faults`.
        command: The default command, such as `python scheduler.py`. Files are relative to the student's directory.
        replaces: The built-in component that is disabled, as in `SimCluster(without=...)`.
        host: Where it runs: the control plane or a node's name, which is its $NODE_NAME.
        env: Additional environment variables.
        directory: For the solution of another lab: its directory, such as `../scheduler`. `command` is relative to
            it, and the command and the settings in its kubesim-lab.yaml apply.
    """

    name: str
    command: str
    replaces: str = ""
    host: str = CONTROL_PLANE
    env: Mapping[str, str] = field(default_factory=dict)
    directory: str = ""


@dataclass(frozen=True)
class FaultSearch:
    """Repeats a stage with one injected fault after another, as `kubesim.testing.simulate` does.

    Attributes:
        faults: The fault families, from `kubesim.testing.faults`.
        runs: The maximum number of runs with faults, for each program.
        grace_seconds: How much longer every deadline is in these runs.
    """

    faults: Exploration
    runs: int = 12
    grace_seconds: float = 60


@dataclass(frozen=True)
class Stage:
    """One stage. Its name is that of `script` with hyphens, and its text is in `stages/NAME.md`.

    Attributes:
        script: Drives a new cluster and waits for the expected results.
        cluster: Options that override those of the lab.
        rules: Rules in addition to those of the lab.
        search: Makes this stage a fault search.
        programs: The names of the programs that take part. The default is all.
        workload: Generated cases, which run after `script` has passed.
        must_keep_running: For a stage that teaches how to handle an error: a program that crashes or exits after a
            fault fails it. In other stages the program is restarted, and the result lists the crash.
    """

    script: Script
    cluster: ClusterOptions = field(default_factory=dict)
    rules: Sequence[Rule] = ()
    search: FaultSearch | None = None
    programs: Sequence[str] = ()
    workload: Workload | None = None
    must_keep_running: bool = False

    @property
    def name(self) -> str:
        """The stage's name."""
        return self.script.__name__.replace("_", "-")


@dataclass(frozen=True)
class Lab:
    """The value of `LAB` in `lab.py`.

    Attributes:
        stages: The stages, in order.
        programs: The student's programs. A lab that uses `Run.import_file` instead may have none.
        rules: Called after every successful write of a student's program, in every stage.
        cri_rules: Called before a student's program changes a container through `kubesim.labs.cri`.
        hints_from: The labs whose rules this one reuses. Their hints apply too.
        cluster: The cluster's options. Leader election of the built-in components is always disabled.
        settings: Defaults of values that a student can set in `kubesim-lab.yaml`; see `Run.settings`.
        prepare: Runs once before the stages, and may change `Run.settings` for them. Its failures are ignored.
        score: Runs after the last stage and fills `Run.score`: once with the student's programs, and once with the
            built-in processes that they replace.
    """

    stages: Sequence[Stage]
    programs: Sequence[StudentProgram] = ()
    rules: Sequence[Rule] = ()
    cluster: ClusterOptions = field(default_factory=dict)
    settings: Mapping[str, str] = field(default_factory=dict)
    prepare: Stage | None = None
    score: Stage | None = None
    cri_rules: Sequence[CriRule] = ()
    hints_from: Sequence[str] = ()

    def programs_of(self, stage: Stage) -> list[StudentProgram]:
        """The programs that take part in a stage."""
        return [each for each in self.programs if not stage.programs or each.name in stage.programs]

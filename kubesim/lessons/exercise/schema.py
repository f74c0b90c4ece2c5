"""What an exercise file may say: a scenario's cluster, steps and expectations, with a question, hints and a solution.

The field reference in docs/reference/exercises.md is generated from these models.
"""

from __future__ import annotations

import re
from typing import Annotated, Any, Literal, Self

from pydantic import BeforeValidator, Field, model_validator

from kubesim.lessons.scenario.model import Model
from kubesim.lessons.scenario.questions import Questions
from kubesim.lessons.scenario.schema import Check, ClusterSpec, Metadata, Step
from kubesim.lessons.scenario.values import Lines, Seconds, as_list

Sentence = Annotated[str, Field(min_length=1)]
FILE_PATH = r"^[A-Za-z0-9_][\w.-]*(/[A-Za-z0-9_][\w.-]*)*$"
SHELL_BLOCK = re.compile(r"^```sh\n(.*?)^```$", re.MULTILINE | re.DOTALL)


class Request(Model):
    """A connection that is made whenever the student asks for a check."""

    from_: str = Field(alias="from", description="A Pod (NAME or NAMESPACE/NAME), a node, or `outside`.")
    to: str = Field(description="`web`, `http://shop.example.com/cart`, `pod/NAME`, with :PORT where it matters.")
    namespace: str = Field("default", description="Of Pods and Services without one.")
    answered: bool = Field(True, description="false: the request must fail, or be answered with an error.")


class Access(Model):
    """What a user may do, as `kubectl auth can-i --as` answers it."""

    as_: str = Field(alias="as", description="`system:serviceaccount:NAMESPACE:NAME`, or a user.")
    verb: str = Field(description="`get`, `list`, `create`, `delete` …")
    resource: str = Field(description="`pods`, `deployments`, `pods/log`.")
    namespace: str = Field("default", description="Empty: in all.")
    allowed: bool = Field(True, description="false: must be forbidden.")


class Value(Model):
    """The value that a field of an object has, where it is another one in each cluster."""

    get: str = Field(description="KIND/NAME; in `lacks` also KIND, for all of them.")
    namespace: str = Field("default", description="Of that object.")
    field: str = Field(description="`spec.nodeName`")


Parts = Annotated[list[str | Value], BeforeValidator(as_list)]


class File(Model):
    """A file that the student writes, in the folder in which the exercise was started."""

    path: str = Field(pattern=FILE_PATH, description="`answer.txt`, `web/pod.yaml`.")
    contains: Parts = Field(default=[], description="All of these texts stand in it; spaces do not matter.")
    lacks: Parts = Field(
        default=[],
        description="None of these stands in it, unless it is wanted: `{get: nodes, field: metadata.name}` refuses "
        "a list of all nodes as the name of one.",
    )
    where: dict[str, Any] = Field(
        default={}, description="Fields of an object in this YAML or JSON file, as in a check."
    )

    @property
    def values(self) -> list[Value]:
        """What it takes from the cluster."""
        return [part for part in (*self.contains, *self.lacks) if isinstance(part, Value)]

    @model_validator(mode="after")
    def _something(self) -> Self:
        if not self.contains and not self.where:
            raise ValueError("say what the file contains, or where its fields are")
        return self


class Command(Model):
    """A command that is run whenever the student asks for a check, so it should change nothing.

    It runs in kubesim's own shell, which has kubectl and `kubesim ssh` and does not reach the machine.
    """

    run: Sentence = Field(description="`kubectl exec web -- cat /data/note`; it has ten seconds of the cluster.")
    succeeds: bool = Field(True, description="false: it must fail.")
    prints: Any = Field(None, description="What it prints, errors included: a text, or tests as in a check's `where`.")
    where: dict[str, Any] = Field(default={}, description="Fields of the YAML or JSON that it prints.")


class Goal(Model):
    """One thing that has to be so when the exercise is solved."""

    say: Sentence = Field(description="What the student reads: the goal in words, and not the way there.")
    now: Check | None = Field(None, description="Holds when the student asks.")
    eventually: Check | None = Field(None, description="Has held at some moment since the student began.")
    always: Check | None = Field(None, description="Has held at every moment since the student began.")
    never: Check | None = Field(None, description="Has held at no moment since the student began.")
    request: Request | None = Field(None, description="Is answered when the student asks.")
    file: File | None = Field(None, description="Is as it should be when the student asks.")
    access: Access | None = Field(None, description="Is allowed, or forbidden, when the student asks.")
    command: Command | None = Field(None, description="Ends as it should when the student asks.")
    points: int = Field(1, ge=1, description="How much it counts.")
    check_durability: bool = Field(
        True, description="false: the exercise's durability check skips this goal, for example one about a certain Pod."
    )

    @model_validator(mode="after")
    def _one_kind(self) -> Self:
        if sum(getattr(self, kind) is not None for kind in (*CHECKS, *QUESTIONS)) != 1:
            raise ValueError(f"a goal has exactly one of {', '.join((*CHECKS, *QUESTIONS))}")
        return self

    @property
    def kind(self) -> str:
        """Which of them is given."""
        return next(kind for kind in (*CHECKS, *QUESTIONS) if getattr(self, kind) is not None)

    @property
    def must_be_durable(self) -> bool:
        """Whether the durability check evaluates it. New Pods change neither the history nor a student's file."""
        return self.check_durability and self.kind in ("now", "request", "access", "command")

    @property
    def check(self) -> Check | None:
        """The check inside; None for a question."""
        found = getattr(self, self.kind)
        return found if isinstance(found, Check) else None


CHECKS = ("now", "eventually", "always", "never")
QUESTIONS = ("request", "access", "file", "command")  # They are put when the student asks.


class Repair(Model):
    """What a student might do instead of the solution. `kubesim exercise test` plays it."""

    say: Sentence = Field(description="What it is, in a few words.")
    run: Lines = Field(
        min_length=1, description="Shell commands, 40 seconds apart, which must succeed. They can read the manifests."
    )


class Mistake(Repair):
    """A repair that must never count as solved."""

    misses: str = Field("", description="The beginning of the goal that refuses it; absent: any goal.")


class ExerciseSpec(Model):
    """The exercise itself."""

    title: Sentence = Field(description="One line, as in a table of contents.")
    tags: list[str] = Field(default=[], description="Kubernetes terms to search for, such as CrashLoopBackOff or RBAC.")
    question: Sentence = Field(description="What a colleague would say who asks for help.")
    guided: bool = Field(
        False, description="The question is Markdown that shows the way: its `sh` blocks are the solution."
    )
    seed: int = Field(1, description="Chance in tests: the same seed is the same run.")
    cluster: ClusterSpec = Field(default_factory=ClusterSpec, description="Absent: three nodes.")
    control_plane_pods: bool = Field(False, description="The first node has the static Pods of the control plane.")
    until: Seconds = Field(60, description="How old the cluster is when the student gets it.")
    steps: list[Step] = Field(default=[], description="What has happened until then, as in a scenario.")
    prepare: Lines = Field(default=[], description="Shell commands after that, 20 seconds apart.")
    gives: dict[str, str] = Field(
        default={}, description="Files for the student's folder, by path. One that is there is kept."
    )
    needs: Lines = Field(
        default=[],
        description="Other programs that the student needs: `helm`. Then only the start is tested.",
    )
    expect: list[Goal] = Field(min_length=1, description="What has to be so in the end.")
    check_durability: bool = Field(
        False,
        description="The goals must also hold in a copy of the cluster, for some minutes after the Pods that have a "
        "controller are replaced.",
    )
    hints: list[Sentence] = Field(min_length=1, description="From where to look to what to change.")
    solution: Lines = Field(default=[], description="kubectl commands, without the word kubectl.")
    files: dict[str, Parts] = Field(default={}, description="What the solution writes, by file.")
    script: Lines = Field(default=[], description="Shell commands of the solution, after those two.")
    because: Sentence = Field(description="Why that is the solution.")
    ask: Questions = Field(default=[], description="Questions that a course asks once it is solved.")
    other_solutions: list[Repair] = Field(default=[], description="Unusual repairs that must be taken.")
    mistakes: list[Mistake] = Field(default=[], description="Wrong repairs that must be refused.")

    @property
    def scripts(self) -> list[str]:
        """The shell commands of the solution."""
        return [*(SHELL_BLOCK.findall(self.question) if self.guided else ()), *self.script]

    @model_validator(mode="after")
    def _solved(self) -> Self:
        if not self.solution and not self.files and not self.scripts:
            raise ValueError("solution is missing")
        for path in self.gives:
            if not re.fullmatch(FILE_PATH, path):
                raise ValueError(f'gives: "{path}" is no path inside of the student\'s folder, such as web/pod.yaml')
        for mistake in self.mistakes:
            if not any(goal.say.startswith(mistake.misses) for goal in self.expect):
                raise ValueError(f'a mistake misses "{mistake.misses}", and no goal begins so')
        return self


class ExerciseFile(Model):
    """An exercise file."""

    api_version: Literal["kubesim.dev/v1alpha1"] = Field(description="The version of this format.")
    kind: Literal["Exercise"] = Field(description="What this file is.")
    metadata: Metadata = Field(description="Its name.")
    spec: ExerciseSpec = Field(description="Everything else.")

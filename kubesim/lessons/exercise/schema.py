"""The schema of an exercise file: a scenario's cluster, steps and expectations, plus question, hints and solution.

The field reference in docs/reference/exercises.md is generated from these models.
"""

import re
from typing import Annotated, Any, Literal, Self

from pydantic import BeforeValidator, Field, model_validator

from kubesim.scenario.spec.model import Model
from kubesim.scenario.spec.questions import Questions
from kubesim.scenario.spec.schema import Check, ClusterSpec, Metadata, Step
from kubesim.scenario.spec.values import Lines, Seconds, as_list

Sentence = Annotated[str, Field(min_length=1)]
FILE_PATH = r"^[A-Za-z0-9_][\w.-]*(/[A-Za-z0-9_][\w.-]*)*$"
SHELL_BLOCK = re.compile(r"^```sh\n(.*?)^```$", re.MULTILINE | re.DOTALL)


class Request(Model):
    """A connection that is tested whenever the student runs a check."""

    from_: str = Field(alias="from", description="A Pod (NAME or NAMESPACE/NAME), a node, or `outside`.")
    to: str = Field(description="`web`, `http://shop.example.com/cart`, `pod/NAME`, with an optional :PORT.")
    namespace: str = Field("default", description="The default namespace for Pods and Services.")
    answered: bool = Field(True, description="false: the request must fail, or get an error response.")


class Access(Model):
    """A permission check, like `kubectl auth can-i --as`."""

    as_: str = Field(alias="as", description="`system:serviceaccount:NAMESPACE:NAME`, or a user.")
    verb: str = Field(description="`get`, `list`, `create`, `delete` …")
    resource: str = Field(description="`pods`, `deployments`, `pods/log`; not the name of an object.")
    namespace: str = Field("default", description="The namespace; empty means all namespaces.")
    allowed: bool = Field(True, description="false: the action must be forbidden.")


class Value(Model):
    """The value of an object's field, for values that differ between clusters."""

    get: str = Field(description="KIND/NAME. In `lacks`, KIND alone selects all objects of that kind.")
    namespace: str = Field("default", description="The namespace of the object.")
    field: str = Field(description="`spec.nodeName`")


def check_quoted(value: Any) -> Any:
    """Raises ValueError for a number or a boolean, whose spelling YAML does not keep."""
    for part in value if isinstance(value, list) else [value]:
        if isinstance(part, int | float):
            found = "a boolean" if isinstance(part, bool) else f"the number {part}"
            raise ValueError(f"expected text, found {found}; put it in quotes")
    return value


Parts = Annotated[list[str | Value], BeforeValidator(as_list), BeforeValidator(check_quoted)]


class File(Model):
    """A file that the student writes, in the directory in which the exercise was started."""

    path: str = Field(pattern=FILE_PATH, description="`answer.txt`, `web/pod.yaml`.")
    contains: Parts = Field(
        default=[],
        description="The file must contain all of these strings, as [whole words](typed-answers.md#answer-files). "
        "A space matches any whitespace.",
    )
    lacks: Parts = Field(
        default=[],
        description=(
            "The file must contain none of these, unless `contains` requires it: "
            "`{get: nodes, field: metadata.name}` rejects a list of all nodes when one name is expected."
        ),
    )
    where: dict[str, Any] = Field(
        default={}, description="Fields of an object in this YAML or JSON file, as in a check."
    )
    unchanged: bool = Field(False, description="true: the file must still have the text that `gives` provides.")

    @property
    def values(self) -> list[Value]:
        """The values that are read from the cluster."""
        return [part for part in (*self.contains, *self.lacks) if isinstance(part, Value)]

    @model_validator(mode="after")
    def _something(self) -> Self:
        if not self.contains and not self.where and not self.unchanged:
            raise ValueError("a file goal needs `contains` or `where`, or `unchanged`")
        return self


class Command(Model):
    """A command that runs whenever the student runs a check, so it should not change anything.

    It runs in kubesim's own shell, which has kubectl and `kubesim ssh` and does not reach the machine.
    """

    run: Sentence = Field(description="`kubectl exec web -- cat /data/note`; the time limit is ten virtual seconds.")
    succeeds: bool = Field(True, description="false: it must fail for any reason, including the time limit.")
    prints: Any = Field(
        None, description="The expected output, including standard error: a string, or tests as in a check's `where`."
    )
    where: dict[str, Any] = Field(default={}, description="Fields of the YAML or JSON that it prints.")


class Unchanged(Model):
    """Objects that must have the same labels, annotations, spec and data as when the exercise began.

    The status and the fields that controllers write are not compared, so an identical replacement counts as unchanged.
    """

    get: str = Field(description="KIND/NAME, or KIND for all that existed when the exercise began.")
    namespace: str = Field("default", description="`*` means all.")
    selector: str = Field("", description="A label selector.")
    only: Lines = Field(default=[], description="Compare only these fields: `spec.template.spec.containers[0].image`.")
    except_: Lines = Field(
        default=[], alias="except", description="Fields that may change: `spec.template.spec.containers[*].resources`."
    )
    throughout: bool = Field(False, description="true: a change or a deletion fails the goal even if it is undone.")

    @property
    def check(self) -> Check:
        """The check that selects the objects."""
        return Check.model_validate({"get": self.get, "namespace": self.namespace, "selector": self.selector})


UnchangedObjects = Annotated[list[Unchanged], Field(min_length=1), BeforeValidator(as_list)]


class Pods(Model):
    """A selection of Pods."""

    pod: str = Field("", description="The name of a Pod; by default, any.")
    selector: str = Field("", description="A label selector.")
    namespace: str = Field("default", description="`*` means all.")


class Peer(Pods):
    """Pods that may connect, or be connected to. `namespace: "*"` alone also includes addresses outside the cluster."""

    ports: list[int] = Field(default=[], description="The allowed ports of the destination; by default, all.")


class Isolated(Pods):
    """Pods whose NetworkPolicies must allow no other connections than those in `except`.

    The check tries existing and new Pods in existing and new namespaces, other addresses, and other ports.
    """

    direction: Literal["Ingress", "Egress"] = Field("Ingress", description="Incoming or outgoing connections.")
    except_: list[Peer] = Field(default=[], alias="except", description="The allowed clients, or destinations.")


class Permissions(Model):
    """No user, group or ServiceAccount may have gained a permission since the exercise began, except as stated here."""

    as_: str = Field(
        "", alias="as", description="Who may gain some: `system:serviceaccount:NAMESPACE:NAME`, or a user."
    )
    role: str = Field("", description="The ClusterRole whose initial rules are the limit, such as `view`.")
    namespace: str = Field("default", description="Where they may be granted; empty means cluster-wide.")
    exactly: bool = Field(False, description="true: the user must also have all permissions of that role.")

    @model_validator(mode="after")
    def _complete(self) -> Self:
        if bool(self.as_) != bool(self.role):
            raise ValueError("`as` and `role` must be set together")
        return self


class Goal(Model):
    """A condition that must be true for the exercise to be solved."""

    say: Sentence = Field(description="The text that the student sees. Describe the goal, not the solution.")
    now: Check | None = Field(None, description="Must be true when the student runs a check.")
    eventually: Check | None = Field(None, description="Must have been true at least once since the start.")
    always: Check | None = Field(None, description="Must have been true at all times since the start.")
    never: Check | None = Field(None, description="Must never have been true since the start.")
    request: Request | None = Field(
        None, description="A request that must get a response when the student runs a check."
    )
    file: File | None = Field(
        None, description="A file that must have the expected content when the student runs a check."
    )
    access: Access | None = Field(
        None, description="An action that must be allowed, or forbidden, when the student runs a check."
    )
    command: Command | None = Field(
        None, description="A command that must give the expected result when the student runs a check."
    )
    unchanged: UnchangedObjects | None = Field(
        None, description="Objects that must be as they were when the exercise began."
    )
    isolated: Isolated | None = Field(None, description="Pods that must accept, or open, no other connections.")
    permissions: Permissions | None = Field(None, description="The only RBAC permissions that may be granted.")
    otherwise: str = Field(
        "", description="What is wrong while the goal is not met, such as `the probe cannot fail`. The student sees it."
    )
    points: int = Field(1, ge=1, description="The points for this goal.")
    check_durability: bool = Field(
        True, description="false: the exercise's durability check skips this goal, for example one about a certain Pod."
    )

    @model_validator(mode="after")
    def _one_kind(self) -> Self:
        if sum(getattr(self, kind) is not None for kind in (*CHECKS, *QUESTIONS)) != 1:
            raise ValueError(f"a goal must have exactly one of {', '.join((*CHECKS, *QUESTIONS))}")
        return self

    @property
    def kind(self) -> str:
        """The kind of goal: the one of CHECKS and QUESTIONS that is set."""
        return next(kind for kind in (*CHECKS, *QUESTIONS) if getattr(self, kind) is not None)

    @property
    def must_be_durable(self) -> bool:
        """Whether the durability check evaluates it. New Pods change no history, file, spec or binding."""
        return self.check_durability and self.kind in ("now", "request", "access", "command", "isolated")

    @property
    def check(self) -> Check | None:
        """The goal's object check; None if it has none."""
        found = getattr(self, self.kind)
        return found if isinstance(found, Check) else None


CHECKS = ("now", "eventually", "always", "never", "unchanged")
# Active checks, which run when the student asks for a check.
QUESTIONS = ("request", "access", "file", "command", "isolated", "permissions")


class Repair(Model):
    """An alternative that a student might try instead of the solution. `kubesim exercise test` runs it."""

    say: Sentence = Field(description="A short description.")
    run: Lines = Field(
        min_length=1, description="Shell commands, 40 seconds apart, which must succeed. They can read the manifests."
    )


class Mistake(Repair):
    """An incorrect fix that must never count as solved."""

    misses: str = Field("", description="The first words of the goal that must fail; by default, any goal.")


class ExerciseSpec(Model):
    """The exercise itself."""

    title: Sentence = Field(description="A one-line title.")
    tags: list[str] = Field(default=[], description="Kubernetes terms to search for, such as CrashLoopBackOff or RBAC.")
    question: Sentence = Field(description="The problem, as a colleague who asks for help would describe it.")
    guided: bool = Field(
        False, description="The question is Markdown with instructions: its `sh` blocks are the solution."
    )
    in_parts: bool = Field(
        False,
        description="A page shows the question one `##` section at a time. A paragraph that begins with `**Predict:**` "
        "and is followed by a task list must be answered before the rest of its section is shown.",
    )
    seed: int = Field(1, description="The random seed for tests. The same seed gives the same run.")
    cluster: ClusterSpec = Field(default_factory=ClusterSpec, description="The cluster; by default, three nodes.")
    control_plane_pods: bool = Field(False, description="The first node has the static Pods of the control plane.")
    until: Seconds = Field(60, description="How old the cluster is when the student gets it.")
    steps: list[Step] = Field(default=[], description="The steps that set up the broken state, as in a scenario.")
    prepare: Lines = Field(default=[], description="Shell commands that run after the steps, 20 seconds apart.")
    gives: dict[str, str] = Field(
        default={}, description="Files for the student's directory, by path. Existing files are kept."
    )
    needs: Lines = Field(
        default=[],
        description="Other programs that the student needs, such as `helm`. `exercise test` needs them too.",
    )
    expect: list[Goal] = Field(min_length=1, description="The goals.")
    check_durability: bool = Field(
        False,
        description="The goals must also hold in a copy of the cluster, for some minutes after the Pods that have a "
        "controller are replaced.",
    )
    hints: list[Sentence] = Field(min_length=1, description="Hints, ordered from where to look to what to change.")
    solution: Lines = Field(default=[], description="kubectl commands, without the word kubectl.")
    files: dict[str, Parts] = Field(default={}, description="The files that the solution writes, by path.")
    script: Lines = Field(
        default=[], description="Shell commands of the solution, which run after its files and kubectl commands."
    )
    because: Sentence = Field(description="The explanation of the solution.")
    ask: Questions = Field(default=[], description="Questions that a course asks once it is solved.")
    other_solutions: list[Repair] = Field(default=[], description="Alternative fixes that must be accepted.")
    mistakes: list[Mistake] = Field(default=[], description="Incorrect fixes that must be rejected.")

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
                raise ValueError(
                    f'gives: "{path}" must be a path inside the student\'s directory, such as web/pod.yaml'
                )
        for file in (goal.file for goal in self.expect if goal.file is not None):
            if file.unchanged and file.path not in self.gives:
                raise ValueError(f'"{file.path}" must be unchanged, but `gives` does not provide it')
        for mistake in self.mistakes:
            if not any(goal.say.startswith(mistake.misses) for goal in self.expect):
                raise ValueError(f'a mistake misses "{mistake.misses}", but no goal starts with that text')
        return self


class ExerciseFile(Model):
    """An exercise file."""

    api_version: Literal["kubesim.dev/v1alpha1"] = Field(description="The version of this format.")
    kind: Literal["Exercise"] = Field(description="The kind of file.")
    metadata: Metadata = Field(description="The exercise's name.")
    spec: ExerciseSpec = Field(description="The exercise's definition.")

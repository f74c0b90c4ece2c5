"""The expressions of a policy: their variables, their compilation, and their evaluation for a request.

A variable is evaluated lazily, at most once per request. Unlike upstream, a variable can call the authorizer even when
a messageExpression uses it, and `dyn(namespaceObject)` has all metadata. As upstream, the timestamps of
`namespaceObject` are strings at run time, despite their declared type.

Upstream: k8s.io/apiserver/pkg/admission/plugin/cel/{compile,composition,condition}.go.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from kubesim.api.stored import Object
from kubesim.apiserver.admission.plugin import Attributes, Authorize
from kubesim.apiserver.auth import attributes as authorization
from kubesim.apiserver.auth.users import service_account_user
from kubesim.apiserver.cel import (
    BOOL,
    DYN,
    INT,
    STRING,
    TIMESTAMP,
    Budget,
    CompileError,
    EvaluationError,
    Program,
    Type,
    compile,  # noqa: A004
    list_of,
    map_of,
    object_type,
)
from kubesim.apiserver.cel.functions.authorization import (
    AUTHORIZER,
    RESOURCE_CHECK,
    AccessCheck,
    Decide,
    authorizer,
    resource_check,
)

_KIND = object_type("kubernetes.GroupVersionKind", dict.fromkeys(("group", "version", "kind"), STRING))
_RESOURCE = object_type("kubernetes.GroupVersionResource", dict.fromkeys(("group", "version", "resource"), STRING))
_USER = object_type(
    "kubernetes.UserInfo",
    {"username": STRING, "uid": STRING, "groups": list_of(STRING), "extra": map_of(STRING, list_of(STRING))},
)
REQUEST_TYPE = object_type(
    "kubernetes.AdmissionRequest",
    {
        **dict.fromkeys(("kind", "requestKind"), _KIND),
        **dict.fromkeys(("resource", "requestResource"), _RESOURCE),
        **dict.fromkeys(("subResource", "requestSubResource", "name", "namespace", "operation"), STRING),
        "userInfo": _USER,
        "dryRun": BOOL,
        "options": DYN,
    },
)
_CONDITION = object_type(
    "kubernetes.NamespaceCondition",
    {**dict.fromkeys(("status", "type", "reason", "message"), STRING), "lastTransitionTime": TIMESTAMP},
)
_METADATA = object_type(
    "kubernetes.NamespaceMetadata",
    {
        **dict.fromkeys(("name", "generateName", "namespace", "UID", "resourceVersion"), STRING),
        **dict.fromkeys(("labels", "annotations"), map_of(STRING, STRING)),
        **dict.fromkeys(("creationTimestamp", "deletionTimestamp"), TIMESTAMP),
        **dict.fromkeys(("deletionGracePeriodSeconds", "generation"), INT),
        "finalizers": list_of(STRING),
    },
)
NAMESPACE_TYPE = object_type(
    "kubernetes.Namespace",
    {
        "metadata": _METADATA,
        "spec": object_type("kubernetes.NamespaceSpec", {"finalizers": list_of(STRING)}),
        "status": object_type("kubernetes.NamespaceStatus", {"conditions": list_of(_CONDITION), "phase": STRING}),
    },
)
VARIABLES_TYPE = "kubernetes.variables"
POLICY_COST_MAX = 10_000_000  # For all validations of a policy, or for one mutation.
CONDITIONS_COST_MAX = 2_500_000
Compiled = Program | str  # A string is a compile error.
Conditions = list[tuple[str, Compiled]]  # Each with its expression.


class Compiler:
    """Compiles the expressions of one policy. Later expressions can use the variables that were stored before."""

    def __init__(
        self,
        *,
        has_params: bool,
        structs: Mapping[str, Type] | None = None,
        object_type_: Type = DYN,
        params_type: Type = DYN,
    ) -> None:
        self._names: dict[str, Type] = {
            "object": object_type_,
            "oldObject": object_type_,
            "request": REQUEST_TYPE,
            "namespaceObject": NAMESPACE_TYPE,
        }
        if has_params:
            self._names["params"] = params_type
        self._structs = structs  # The literals that only mutations can use.
        self._stored: dict[str, Type] = {}

    def compile(
        self,
        expression: str,
        results: Sequence[Type] = (),
        *,
        authorizes: bool = True,
        is_variable: bool = False,
        is_stored: bool = False,
    ) -> Program:
        """Compiles an expression. Raises ValueError if it does not compile or its type is not one of `results`."""
        names = dict(self._names)
        if self._stored or is_variable:
            names["variables"] = object_type(VARIABLES_TYPE, self._stored)
        if authorizes:
            names["authorizer"] = Type(AUTHORIZER)
            names["authorizer.requestResource"] = Type(RESOURCE_CHECK)
        try:
            program = compile(expression, names, None if is_variable else self._structs, is_stored=is_stored)
        except CompileError as error:
            raise ValueError(f"compilation failed: {error.text}") from None
        if results and program.result_type not in results:
            wanted = str(results[0]) if len(results) == 1 else f"one of [{' '.join(_go_name(one) for one in results)}]"
            raise ValueError(f"must evaluate to {wanted} but got {_go_name(program.result_type)}")
        return program

    def store(self, name: str, expression: str, *, is_stored: bool = False) -> Program:
        """Compiles a variable and declares it."""
        try:
            program = self.compile(expression, is_variable=True, is_stored=is_stored)
        except ValueError:
            self._stored[name] = DYN
            raise
        self._stored[name] = _variable_type(program.result_type)
        return program

    def store_all(self, spec: Object) -> dict[str, Compiled]:
        """Compiles and declares the variables of a stored policy."""
        variables: dict[str, Compiled] = {}
        for one in spec.get("variables") or ():
            try:
                variables[one["name"]] = self.store(one["name"], one["expression"], is_stored=True)
            except ValueError as error:
                variables[one["name"]] = str(error)
        return variables

    def compile_or_error(self, expression: str, *, authorizes: bool = True) -> Compiled:
        """Compiles an expression of a stored object. That object was validated, so an error is unexpected."""
        try:
            return self.compile(expression, authorizes=authorizes, is_stored=True)
        except ValueError as error:
            return str(error)

    def compile_conditions(self, spec: Object) -> Conditions:
        """Compiles the matchConditions of a stored policy or webhook."""
        expressions = [one["expression"] for one in spec.get("matchConditions") or ()]
        return [(expression, self.compile_or_error(expression)) for expression in expressions]


def _variable_type(result: Type) -> Type:
    """As upstream, objects, optionals and library types become dyn, also inside a list or map."""
    if result.fields is not None or result.name.startswith(("optional_type", "kubernetes.", "net.")):
        return DYN
    return Type(result.name, tuple(map(_variable_type, result.params)))


def _go_name(type_: Type) -> str:
    return str(type_) if type_.params else type_.runtime_name


class Variables(Mapping[str, Any]):
    """`variables`: each is evaluated at its first use."""

    def __init__(self, programs: Mapping[str, Program | str], bindings: Mapping[str, Any], budget: Budget) -> None:
        self._programs = programs
        self._bindings = bindings
        self._budget = budget
        self._values: dict[str, Any] = {}

    def __getitem__(self, name: str) -> Any:
        if name not in self._values:
            program = self._programs[name]
            if isinstance(program, str):
                raise EvaluationError(f'composited variable "{name}" fails to compile: {program}')
            try:
                self._values[name] = program.evaluate(self._bindings, self._budget)
            except EvaluationError as error:
                raise EvaluationError(f'composited variable "{name}" fails to evaluate: {error.text}') from None
        return self._values[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._programs)

    def __len__(self) -> int:
        return len(self._programs)


def bindings_of(attributes: Attributes, request: Object, authorize: Authorize) -> dict[str, Any]:
    """The variables of every expression, for an AdmissionRequest. Only policies fill in `namespaceObject`."""
    decide = _decider(attributes, authorize)
    api_request = attributes.context.request
    question = AccessCheck(
        "",
        "",
        api_request.resource.group,
        api_request.resource.plural,
        api_request.subresource,
        attributes.namespace,
        attributes.name,
    )
    return {
        "object": request["object"],
        "oldObject": request["oldObject"],
        "request": request,
        "namespaceObject": None,
        "authorizer": authorizer(decide),
        "authorizer.requestResource": resource_check(decide, question),
    }


def _decider(attributes: Attributes, authorize: Authorize) -> Decide:
    def decide(question: AccessCheck) -> tuple[bool, str]:
        user = attributes.context.user
        if question.user:
            user = service_account_user(*question.user.split(":")[2:4])
        action = authorization.Attributes(
            verb=question.verb,
            namespace=question.namespace,
            group=question.group,
            resource=question.resource,
            subresource=question.subresource,
            name=question.name,
            path=question.path,
        )
        decision = authorize(user, action)
        return decision.allowed, decision.reason

    return decide


def conditions_hold(conditions: Conditions, bindings: Mapping[str, Any]) -> bool:
    """Whether all matchConditions are true. If none is false, their errors are raised."""
    bindings = {**bindings, "namespaceObject": None}  # As upstream, it is declared for matchConditions but is null.
    budget = Budget(CONDITIONS_COST_MAX)
    errors: list[str] = []
    for expression, program in conditions:
        try:
            if evaluate(program, bindings, budget, expression) is not True:
                return False
        except EvaluationError as error:
            errors.append(error.text)
    if errors:
        raise EvaluationError(errors[0] if len(errors) == 1 else f"[{', '.join(errors)}]")
    return True


def evaluate(program: Compiled, bindings: Mapping[str, Any], budget: Budget, expression: str) -> Any:
    """Evaluates a program, or raises EvaluationError. A string in place of a program is its compile error."""
    if isinstance(program, str):
        raise EvaluationError(f"compilation error: {program}")
    try:
        return program.evaluate(bindings, budget)
    except EvaluationError as error:
        raise EvaluationError(f"expression '{expression}' resulted in error: {error.text}") from None

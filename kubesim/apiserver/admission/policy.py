"""The base of validating and mutating admission policies: each policy runs once per binding and parameter object.

A policy contains the CEL expressions, and a binding selects the requests that it applies to. Parameters are objects of
any kind that the expressions can read. A policy without a binding has no effect.

Upstream: k8s.io/apiserver/pkg/admission/plugin/policy/generic.
"""

from collections.abc import Iterator, Mapping
from typing import Any, ClassVar, NamedTuple

from kubesim.api.errors import not_found
from kubesim.api.resources import (
    MUTATING_POLICIES,
    MUTATING_POLICY_BINDINGS,
    NAMESPACES,
    VALIDATING_POLICIES,
    VALIDATING_POLICY_BINDINGS,
    Resource,
)
from kubesim.api.selectors import label_selector
from kubesim.api.stored import Object, Stored
from kubesim.apiserver.admission.matching import explain_while_selected, match_resources
from kubesim.apiserver.admission.plugin import AdmissionPlugin, Attributes, Target
from kubesim.apiserver.admission.policy_expressions import Variables, bindings_of
from kubesim.apiserver.admission.review import admission_request
from kubesim.apiserver.cel import Budget, Program
from kubesim.apiserver.explanation import Explanation
from kubesim.apiserver.managed_fields.applying import gvk_text
from kubesim.sim import Decision, subject_name

EXEMPT = (MUTATING_POLICIES, MUTATING_POLICY_BINDINGS, VALIDATING_POLICIES, VALIDATING_POLICY_BINDINGS)
NAMESPACE_FIELDS = ("metadata", "spec", "status")
NO_PARAMS = "no params found for policy binding with `Deny` parameterNotFoundAction"
NO_NAMESPACE = "cannot use namespaced paramRef in policy binding that matches cluster-scoped resources"
SUPERFLUOUS_NAMESPACE = "paramRef.namespace must not be provided for a cluster-scoped `paramKind`"


class Invocation[Compiled](NamedTuple):
    """A policy that applies to a request, with one of its bindings and one of its parameters.

    `problem` is a configuration error, if any. `binding` is None if that error is in the policy itself.
    """

    policy: Stored
    binding: Stored | None
    params: Object | None
    compiled: Compiled
    resource: Resource  # In the version that the policy matches.
    problem: str = ""

    @property
    def key(self) -> str:
        """Identifies the binding and the parameter object within one request."""
        binding = "" if self.binding is None else self.binding.name
        return binding if self.params is None else f"{binding}/{self.params['metadata']['name']}"

    @property
    def fails_closed(self) -> bool:
        """Whether an error rejects the request (failurePolicy: Fail)."""
        return bool((self.policy.object.get("spec") or {}).get("failurePolicy", "Fail") != "Ignore")


class PolicyPlugin[Compiled](AdmissionPlugin):
    """Finds the policies that apply to a request. The result of `compile_policy` is cached per revision."""

    policies: ClassVar[Resource]
    bindings: ClassVar[Resource]

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self._compiled: dict[str, tuple[int, Compiled]] = {}

    def handles(self, target: Target) -> bool:
        """Everything except policies and their bindings: otherwise a mistake in one could not be corrected."""
        return target.resource not in EXEMPT

    def compile_policy(self, spec: Object) -> Compiled:
        """Compiles the policy's expressions."""
        raise NotImplementedError

    def invocations(self, attributes: Attributes) -> Iterator[Invocation[Compiled]]:
        """Yields the invocations for a request, ordered by policy and binding name."""
        by_policy: dict[str, list[Stored]] = {}
        for binding in self.lookup_all(self.bindings):
            by_policy.setdefault((binding.object.get("spec") or {}).get("policyName", ""), []).append(binding)
        for name in sorted(by_policy):
            policy = self.lookup(self.policies, name, "")
            if policy is None:
                continue
            resource = match_resources(attributes, _spec(policy).get("matchConstraints") or {}, self.lookup)
            if resource is None:
                continue
            unbound = Invocation(policy, None, None, self._compile(policy), resource)
            if problem := self._param_kind_error(_spec(policy).get("paramKind")):
                yield unbound._replace(problem=f"failed to configure policy: {problem}")
                continue
            for binding in sorted(by_policy[name], key=lambda one: one.name):
                if match_resources(attributes, _spec(binding).get("matchResources") or {}, self.lookup) is not None:
                    yield from self._with_params(attributes, unbound, binding)

    def _compile(self, policy: Stored) -> Compiled:
        cached = self._compiled.get(policy.name)
        if cached is None or cached[0] != policy.revision:
            cached = self._compiled[policy.name] = policy.revision, self.compile_policy(_spec(policy))
        return cached[1]

    def _with_params(
        self, attributes: Attributes, unbound: Invocation[Compiled], binding: Stored
    ) -> Iterator[Invocation[Compiled]]:
        try:
            found = self._params(attributes, _spec(unbound.policy).get("paramKind"), _spec(binding).get("paramRef"))
        except ValueError as error:
            yield unbound._replace(binding=binding, problem=f"failed to configure binding: {error}")
            return
        for params in found:
            yield unbound._replace(binding=binding, params=params)

    def _params(self, attributes: Attributes, kind: Object | None, ref: Object | None) -> list[Object | None]:
        """Returns the parameter objects, or [None] if the policy takes none. Raises ValueError if they are missing."""
        if kind is None or ref is None:
            return [None]
        resource = self._kind(kind)
        assert resource is not None, "unknown kinds were already reported"
        namespace = self._params_namespace(attributes, resource, ref)
        if name := ref.get("name"):
            one = self.lookup(resource, name, namespace)
            found = [one] if one is not None else []
        else:
            selector = label_selector(ref.get("selector") or {})
            all_ = sorted(self.lookup_all(resource), key=lambda stored: stored.key)
            found = [one for one in all_ if selector.matches(one.object["metadata"].get("labels"))]
            found = [one for one in found if one.namespace == namespace]
        if not found and ref.get("parameterNotFoundAction") == "Deny":
            raise ValueError(NO_PARAMS)
        return [{**one.object, "apiVersion": resource.api_version} for one in found]

    def _kind(self, kind: Object) -> Resource | None:
        wanted = kind.get("apiVersion"), kind.get("kind")
        return next((one for one in self.served() if (one.api_version, one.kind) == wanted), None)

    def _param_kind_error(self, kind: Object | None) -> str:
        if kind is None or self._kind(kind) is not None:
            return ""
        return f"failed to find resource referenced by paramKind: '{gvk_text(kind)}'"

    def _params_namespace(self, attributes: Attributes, resource: Resource, ref: Object) -> str:
        given: str = ref.get("namespace") or ""
        if not resource.namespaced:
            if given:
                raise ValueError(SUPERFLUOUS_NAMESPACE)
            return ""
        namespace = given or attributes.namespace
        if not namespace:
            raise ValueError(NO_NAMESPACE)
        return namespace

    def activation(
        self,
        attributes: Attributes,
        invocation: Invocation[Compiled],
        variables: Mapping[str, Program | str],
        budget: Budget,
    ) -> dict[str, Any]:
        """The values of all names that a policy's expressions can use."""
        values = bindings_of(attributes, admission_request(attributes, invocation.resource), self.authorize)
        values["namespaceObject"] = self._namespace_object(attributes)
        values["params"] = invocation.params
        values["variables"] = Variables(variables, values, budget)
        return values

    def _namespace_object(self, attributes: Attributes) -> Object | None:
        """The variable `namespaceObject`; None for a cluster-scoped object."""
        request = attributes.context.request
        if not request.resource.namespaced:
            return None
        namespace = self.lookup(NAMESPACES, request.namespace, "")
        if namespace is None:
            raise not_found(NAMESPACES, request.namespace)
        return {name: namespace.object[name] for name in NAMESPACE_FIELDS if name in namespace.object}


def explain_rejection(attributes: Attributes, invocation: Invocation[Any], decision: Decision) -> Explanation:
    """Explains a rejection by a policy. It depends on the policy, its binding and its parameters."""
    policy = _spec(invocation.policy)
    binding = {} if invocation.binding is None else _spec(invocation.binding)
    depends_on = [subject_name(each) for each in (invocation.policy, invocation.binding) if each is not None]
    ref = binding.get("paramRef") or {}
    if invocation.params is not None:
        depends_on.append(subject_name(Stored(0, invocation.params)))
    elif policy.get("paramKind") and ref.get("name"):  # The missing object can be cluster-scoped or namespaced.
        kind = policy["paramKind"]["kind"]
        namespace = ref.get("namespace") or attributes.namespace
        depends_on += [f"{kind} {ref['name']}", f"{kind} {namespace}/{ref['name']}"]
    matches = (policy.get("matchConstraints") or {}, binding.get("matchResources") or {})
    return explain_while_selected(attributes, decision, depends_on, *matches)


def _spec(stored: Stored) -> Object:
    spec: Object = stored.object.get("spec") or {}
    return spec

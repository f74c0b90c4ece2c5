"""Type checking of validating policies: `object` has the type of the kinds that the policy matches.

Type errors do not disable the policy; they are reported in `status.typeChecking.expressionWarnings`. Rules with
wildcards are not checked, since their kinds are unknown. At most ten kinds are checked. Upstream also warns about
every use of `authorizer.requestResource`.

Upstream: k8s.io/apiserver/pkg/admission/plugin/policy/validating/typechecking.go, pkg/cel/common/schemas.go.
"""

from collections.abc import Iterator, Mapping

from kubesim.api.resources import Resource
from kubesim.api.schema import Node, Schema
from kubesim.api.schema.node import BOOL as NODE_BOOL
from kubesim.api.schema.node import BYTES as NODE_BYTES
from kubesim.api.schema.node import FLOAT, INT32, INT64, LIST, MAP, MICRO_TIME, OBJECT, QUANTITY, TIME
from kubesim.api.schema.node import STRING as NODE_STRING
from kubesim.api.stored import Object
from kubesim.apiserver.admission.policy_expressions import Compiler
from kubesim.apiserver.cel import BOOL, BYTES, DOUBLE, DYN, INT, STRING, TIMESTAMP, Type, list_of, map_of, schema_type
from kubesim.apiserver.cel.escaping import unescape
from kubesim.apiserver.crd.catalogue import Catalogue

KINDS_MAX = 10
_SCALARS = {
    NODE_STRING: STRING, NODE_BOOL: BOOL, INT32: INT, INT64: INT, FLOAT: DOUBLE, NODE_BYTES: BYTES, TIME: TIMESTAMP,
    MICRO_TIME: TIMESTAMP,
}  # fmt: skip


class PolicyTypeChecker:
    """Checks policies against the schemas of built-in and custom kinds."""

    def __init__(self, schema: Schema, catalogue: Catalogue) -> None:
        self._schema = schema
        self._catalogue = catalogue

    def warnings(self, policy: Object) -> list[Object]:
        """Returns the policy's expressionWarnings."""
        spec: Object = policy.get("spec") or {}
        found = []
        for index, validation in enumerate(spec.get("validations") or ()):
            for name in ("expression", "messageExpression"):
                if not validation.get(name):
                    continue
                if text := self._check(spec, validation[name]):
                    found.append({"fieldRef": f"spec.validations[{index}].{name}", "warning": text})
        return found

    def _check(self, spec: Object, expression: str) -> str:
        texts = []
        for resource in kinds_of(spec, self._catalogue):
            object_type = self._type_of(resource)
            if object_type is None:
                continue
            has_params = spec.get("paramKind") is not None
            compiler = Compiler(has_params=has_params, object_type_=object_type, params_type=self._type_of_params(spec))
            compiler.store_all(spec)
            try:
                compiler.compile(expression)
            except ValueError as error:
                problem = str(error).removeprefix("compilation failed: ")
                texts.append(f"{resource.group}/{resource.version}, Kind={resource.kind}: {problem}\n")
        return "\n".join(texts)

    def _type_of(self, resource: Resource) -> Type | None:
        custom = self._catalogue.custom(resource)
        if custom is None:
            node = self._schema.kind(*resource.gvk)
            return None if node is None else type_of_node(node, resource.kind)
        fields = schema_type(custom.schema, is_resource=True).fields
        # Unlike the rules of a CRD, a policy sees all metadata.
        return None if fields is None else Type(resource.kind, (), {**fields, "metadata": DYN})

    def _type_of_params(self, spec: Object) -> Type:
        kind = spec.get("paramKind") or {}
        group, _, version = kind.get("apiVersion", "").rpartition("/")
        for resource in self._catalogue.resources(group, version):
            if resource.kind == kind.get("kind"):
                return self._type_of(resource) or DYN
        return DYN


def kinds_of(spec: Object, catalogue: Catalogue) -> list[Resource]:
    """The kinds that the policy's rules name, by group, version and kind."""
    found: set[Resource] = set()
    for rule in (spec.get("matchConstraints") or {}).get("resourceRules") or ():
        groups = rule.get("apiGroups") or ()
        versions = rule.get("apiVersions") or ()
        if "*" in groups or "*" in versions:
            continue
        plurals = [one for one in rule.get("resources") or () if "*" not in one and "/" not in one]
        api_versions = [f"{group}/{version}".removeprefix("/") for group in groups for version in versions]
        fitting = [row for each in api_versions for plural in plurals if (row := catalogue.find(each, plural))]
        found.update(fitting[: KINDS_MAX - len(found)])
    return sorted(found, key=lambda row: (row.group, row.version, row.kind))


def type_of_node(node: Node, name: str) -> Type:
    """The type of a field of a built-in kind."""
    if node.kind == OBJECT:
        return Type(name, (), _Fields(node, name))
    if node.kind == MAP and node.item is not None:
        return map_of(STRING, type_of_node(node.item, f"{name}.@elem"))
    if node.kind == LIST and node.item is not None:
        return list_of(type_of_node(node.item, f"{name}.@idx"))
    return _SCALARS.get(node.kind, DYN)


class _Fields(Mapping[str, Type]):
    """The fields of an object type. Their types are computed lazily, because schemas can be recursive."""

    def __init__(self, node: Node, name: str) -> None:
        self._node = node
        self._name = name

    def __getitem__(self, field: str) -> Type:
        child = self._node.fields[unescape(field)]
        # A quantity has no single OpenAPI type, so upstream also reports `resources.limits` as undefined.
        if (child.item or child).kind == QUANTITY:
            raise KeyError(field)
        return type_of_node(child, f"{self._name}.{field}")

    def __iter__(self) -> Iterator[str]:
        return iter(self._node.fields)

    def __len__(self) -> int:
        return len(self._node.fields)

"""PodSecurity (Pod Security Admission): enforces the Pod Security Standard that a namespace's labels select.

`enforce` rejects Pods. `warn` adds a warning to the response, for Pods and for workloads with a Pod template. Setting
`enforce` on a namespace returns warnings about existing Pods that violate it, but does not affect them.
Upstream: plugin/pkg/admission/security/podsecurity, k8s.io/pod-security-admission/admission. Left out: exemptions
(there are none by default), audit annotations.
"""

from collections.abc import Iterable

from kubesim.api.errors import ForbiddenError, invalid
from kubesim.api.meta import controller_of, field
from kubesim.api.resources import NAMESPACES, PODS
from kubesim.api.stored import Object, Stored
from kubesim.apiserver.admission.plugin import CREATE, UPDATE, AdmissionPlugin, Attributes, Target
from kubesim.apiserver.explanation import Explanation
from kubesim.apiserver.pod_security import PRIVILEGED, LevelVersion, evaluate_pod, forbidden_detail, policy_to_evaluate
from kubesim.apiserver.pod_security.levels import is_stricter
from kubesim.sim import Effect, Rule

CHECKED_SUBRESOURCES = ("", "ephemeralcontainers", "resize")
PODS_MAX = 3000


class PodSecurity(AdmissionPlugin):
    """Checks Pods against the level of their namespace."""

    name = "PodSecurity"

    def handles(self, target: Target) -> bool:
        """Namespaces, Pods, and kinds with a Pod template."""
        if target.operation not in (CREATE, UPDATE):
            return False
        if target.resource == PODS:
            return target.subresource in CHECKED_SUBRESOURCES
        has_template = bool(self.kind_of(target.resource).strategy.pod_spec)
        return not target.subresource and (has_template or target.resource == NAMESPACES)

    def validate(self, attributes: Attributes) -> None:
        """Rejects a Pod that violates the enforce level, and warns about violations of the warn level."""
        resource = attributes.context.request.resource
        if resource == NAMESPACES:
            self._check_namespace(attributes)
            return
        namespace = self.lookup(NAMESPACES, attributes.context.request.namespace, "")
        labels = (namespace.object["metadata"].get("labels") or {}) if namespace is not None else {}
        if len(labels) == 1 and "kubernetes.io/metadata.name" in labels:  # Fast path: most have no other label.
            return
        policy, _ = policy_to_evaluate(labels)
        if policy.enforce.level == policy.warn.level == PRIVILEGED:
            return
        obj = attributes.obj
        if resource != PODS:
            template = field(obj, self.kind_of(resource).strategy.pod_spec.rpartition(".")[0])
            if template is not None:
                _warn_about_violations(
                    attributes, policy.warn, template.get("metadata") or {}, template.get("spec") or {}
                )
            return
        if attributes.old is not None and not is_significant_pod_update(obj, attributes.old):
            return
        metadata = obj["metadata"]
        spec = obj.get("spec") or {}
        violations = evaluate_pod(policy.enforce, metadata, spec)
        if violations:
            raise _violation_error(attributes, policy.enforce, forbidden_detail(violations))
        _warn_about_violations(attributes, policy.warn, metadata, spec)

    def _check_namespace(self, attributes: Attributes) -> None:
        metadata = attributes.obj["metadata"]
        policy, problems = policy_to_evaluate(metadata.get("labels") or {})
        if attributes.old is None:
            if problems:
                raise invalid(NAMESPACES, metadata["name"], problems)
            return
        old_policy, old_problems = policy_to_evaluate(attributes.old["metadata"].get("labels") or {})
        if problems and problems != old_problems:
            raise invalid(NAMESPACES, metadata["name"], problems)
        new = policy.enforce
        old = old_policy.enforce
        if new in (old, (PRIVILEGED, new.minor)) or (new.minor == old.minor and not is_stricter(new, old)):
            return
        pods = self.in_namespace(PODS, metadata["name"])
        for warning in evaluate_pods_in_namespace(pods, metadata["name"], new):
            warn(attributes, warning)


def _violation_error(attributes: Attributes, enforced: LevelVersion, detail: str) -> ForbiddenError:
    namespace = attributes.context.request.namespace
    explanation = Explanation(
        VIOLATED(level=str(enforced), violations=detail, enforced_in=namespace),
        (f"Namespace {namespace}",),
        lambda changed: policy_to_evaluate(changed["metadata"].get("labels") or {})[0].enforce == enforced,
    )
    return attributes.refuse(f'violates PodSecurity "{enforced}": {detail}', explanation)


def warn(attributes: Attributes, text: str) -> None:
    """Adds a warning, only once even if the update is retried."""
    if text not in attributes.context.warnings:
        attributes.context.warnings.append(text)


def _warn_about_violations(attributes: Attributes, wanted: LevelVersion, metadata: Object, spec: Object) -> None:
    violations = evaluate_pod(wanted, metadata, spec)
    if violations:
        warn(attributes, f'would violate PodSecurity "{wanted}": {forbidden_detail(violations)}')


def evaluate_pods_in_namespace(pods: Iterable[Stored], namespace: str, wanted: LevelVersion) -> list[str]:
    """The warnings about Pods that violate a level: one for each reason, with the first Pod's name."""
    ordered = _prioritize_pods(pods)
    names_by_reason: dict[str, list[str]] = {}
    for pod in ordered[:PODS_MAX]:
        violations = evaluate_pod(wanted, pod.object["metadata"], pod.object.get("spec") or {})
        if violations:
            names_by_reason.setdefault(", ".join(each.reason for each in violations), []).append(pod.name)
    warnings = []
    if len(ordered) > PODS_MAX:
        checked = f"the first {PODS_MAX} of {len(ordered)} existing pods"
        warnings.append(f"new PodSecurity enforce level only checked against {checked}")
    if names_by_reason:
        warnings.append(
            f'existing pods in namespace "{namespace}" violate the new PodSecurity enforce level "{wanted}"'
        )
    return warnings + sorted(f"{_summarize_names(names)}: {reason}" for reason, names in names_by_reason.items())


def _summarize_names(names: list[str]) -> str:
    others = len(names) - 1
    if not others:
        return names[0]
    return f"{min(names)} (and {others} other {'pod' if others == 1 else 'pods'})"


def _prioritize_pods(pods: Iterable[Stored]) -> list[Stored]:
    first = []
    more = []
    seen: set[str] = set()
    for pod in pods:
        owner = controller_of(pod.object)
        if owner is not None and owner["uid"] in seen:
            more.append(pod)
            continue
        first.append(pod)
        if owner is not None:
            seen.add(owner["uid"])
    return first + more


def is_significant_pod_update(pod: Object, old: Object) -> bool:
    """Whether an update has to be checked: it changes an image or adds an ephemeral container."""
    spec = pod.get("spec") or {}
    before = old.get("spec") or {}
    if spec is before:
        return False
    for name in ("containers", "initContainers"):
        images, old_images = ([each.get("image") for each in s.get(name) or ()] for s in (spec, before))
        if images != old_images:
            return True
    images_before = {each.get("name"): each.get("image") for each in before.get("ephemeralContainers") or ()}
    debug = spec.get("ephemeralContainers") or ()
    return any(images_before.get(each.get("name")) != each.get("image") for each in debug)


VIOLATED = Rule(
    "admission.pod-security",
    Effect.REFUSES,
    brief="Pod Security Standard {level} violated",
    text="Pod Security Admission rejected a request to {verb} {target}, because namespace {enforced_in} enforced the "
    "level {level}. The violations were: {violations}.",
    remedy="Fix these fields in the Pod or its template, or change the label pod-security.kubernetes.io/enforce of "
    "namespace {enforced_in}.",
    controlled_by="Namespace label pod-security.kubernetes.io/enforce",
)

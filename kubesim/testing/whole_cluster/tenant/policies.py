"""Generates admission policies of every kind, and Pods that they admit, change or reject."""

from hypothesis import strategies as st

from kubesim.api.stored import Object
from kubesim.testing.whole_cluster.generators.clusters import choice, optional
from kubesim.testing.whole_cluster.state import State
from kubesim.testing.whole_cluster.tenant.objects import (
    TENANT,
    Action,
    Actions,
    cluster_scoped,
    deletions_of,
    namespaced,
    some,
    tenant_pod,
)

ENFORCE = "pod-security.kubernetes.io/enforce"
LEVELS = ("privileged", "baseline", "restricted")  # The last is the strictest.
RESTRICTED = {
    "runAsNonRoot": True,
    "runAsUser": 1000,
    "allowPrivilegeEscalation": False,
    "capabilities": {"drop": ["ALL"]},
    "seccompProfile": {"type": "RuntimeDefault"},
}
TEAM = "team"  # The label that one policy requires, and another adds.
VERSION = "admissionregistration.k8s.io/v1"
NAMESPACE_SELECTOR = {"matchLabels": {"kubernetes.io/metadata.name": TENANT}}
NEW_PODS = [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}]
MATCH = {"namespaceSelector": NAMESPACE_SELECTOR, "resourceRules": NEW_PODS}
HAS_TEAM = f"has(object.metadata.labels) && '{TEAM}' in object.metadata.labels"
ADD_TEAM = f"Object{{metadata: Object.metadata{{labels: {{'{TEAM}': 'a'}}}}}}"
VALIDATION = {"matchConstraints": MATCH, "validations": [{"expression": HAS_TEAM}]}
MUTATION = {
    "matchConstraints": MATCH,
    "reinvocationPolicy": "Never",
    "mutations": [{"patchType": "ApplyConfiguration", "applyConfiguration": {"expression": ADD_TEAM}}],
}
WEBHOOK_KINDS = ("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration")
# The value of the global default is 0, so that it does not make the workloads preempt each other.
DEFAULT_PRIORITY = cluster_scoped("scheduling.k8s.io/v1", "PriorityClass", "normal", value=0, globalDefault=True)
REFERENCED = (
    cluster_scoped("scheduling.k8s.io/v1", "PriorityClass", "patient", value=5, preemptionPolicy="Never"),
    cluster_scoped("node.k8s.io/v1", "RuntimeClass", "plain", handler="runc"),
    namespaced("v1", "ServiceAccount", "robot"),
)
SETTLE_SECONDS = (2.0, 2.0, 0.0)  # The properties accept that the API server does not know a very new policy.
KINDS = (
    "LimitRange",
    "ResourceQuota",
    "ValidatingAdmissionPolicyBinding",
    "MutatingAdmissionPolicyBinding",
    *WEBHOOK_KINDS,
    "PriorityClass",
    "RuntimeClass",
)


@st.composite
def steps(draw: st.DrawFn, state: State) -> list[Action]:
    """Changes the policies, and creates Pods."""
    actions = draw(some(deletions_of(state, *KINDS, "Pod"), 0, 0, 1))
    for policy in draw(some(policies(), 1, 2)):
        actions += policy
    actions.append(draw(choice(*SETTLE_SECONDS)))
    return [*actions, *draw(some(pods(), 2, 3)), *draw(some(deployments(), 0, 0, 1))]


def policies() -> st.SearchStrategy[list[Action]]:
    """The objects of one policy, or the label that selects a Pod Security Standard."""
    levels = choice(*LEVELS).map(lambda name: f"label namespace {TENANT} --overwrite {ENFORCE}={name}")
    singles = st.one_of(limit_ranges(), quotas(), quotas(), levels, st.just(DEFAULT_PRIORITY), webhooks())
    return st.one_of(
        singles.map(lambda action: [action]),
        st.just(list(REFERENCED)),
        st.just(with_binding("ValidatingAdmissionPolicy", VALIDATION, validationActions=["Deny"])),
        st.just(with_binding("MutatingAdmissionPolicy", MUTATION)),
    )


def with_binding(kind: str, spec: Object, **binding: object) -> list[Action]:
    """An admission policy and its binding."""
    return [
        cluster_scoped(VERSION, kind, TEAM, spec=spec),
        cluster_scoped(VERSION, f"{kind}Binding", TEAM, spec={"policyName": TEAM, **binding}),
    ]


@st.composite
def limit_ranges(draw: st.DrawFn) -> Action:
    """A LimitRange for the CPU of containers."""
    amounts = {"min": "20m", "defaultRequest": "50m", "default": "200m", "max": draw(choice("400m", "200m"))}
    limit = {"type": "Container", **{name: {"cpu": amount} for name, amount in amounts.items()}}
    return namespaced("v1", "LimitRange", "cpu", spec={"limits": [limit]})


@st.composite
def quotas(draw: st.DrawFn) -> Action:
    """A ResourceQuota."""
    limits = {
        "pods": choice("1", "2", "4"),
        "requests.cpu": choice(None, "200m"),
        "persistentvolumeclaims": choice("1"),
    }
    return namespaced("v1", "ResourceQuota", "limits", spec={"hard": draw(optional(**limits))})


@st.composite
def webhooks(draw: st.DrawFn) -> Action:
    """A webhook whose Service does not exist."""
    webhook = {
        "name": "missing.example.com",
        "clientConfig": {"service": {"namespace": TENANT, "name": "missing"}},
        "rules": NEW_PODS,
        "namespaceSelector": NAMESPACE_SELECTOR,
        "failurePolicy": draw(choice("Ignore", "Fail")),
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
    }
    return cluster_scoped(VERSION, draw(choice(*WEBHOOK_KINDS)), "missing", webhooks=[webhook])


@st.composite
def pods(draw: st.DrawFn) -> Object:
    """A Pod with the fields that the policies read."""
    amounts = [{"requests": {"cpu": each}} for each in ("100m", "100m", "10m", "300m")]
    amounts.append({"requests": {"cpu": "100m"}, "limits": {"cpu": "400m"}})
    main = optional(resources=choice(None, *amounts), securityContext=choice(None, RESTRICTED, {"privileged": True}))
    references = [{"priorityClassName": "patient"}, {"runtimeClassName": "plain"}, {"serviceAccountName": "robot"}]
    pod = tenant_pod("app", draw(main), **draw(choice(*[{}] * 5, *references)))
    if draw(st.booleans()):
        pod["metadata"]["labels"] = {TEAM: "b"}
    return pod


def deployments() -> Actions:
    """A Deployment, whose ReplicaSet sends several requests at once."""

    def deployment(pod: Object, replicas: int) -> Object:
        labels = {"app": "shop"}
        template = {"metadata": {"labels": labels | pod["metadata"].get("labels", {})}, "spec": pod["spec"]}
        spec = {"replicas": replicas, "selector": {"matchLabels": labels}, "template": template}
        return namespaced("apps/v1", "Deployment", "shop", spec=spec)

    return st.builds(deployment, pods(), choice(1, 3))

"""The default FlowSchemas and PriorityLevelConfigurations of API Priority and Fairness.

They classify requests (`flow_classification.py`), but this server never queues a request.

Upstream: k8s.io/apiserver/pkg/apis/flowcontrol/bootstrap.
"""

from collections.abc import Iterator

from kubesim.api.stored import Object

ALL = ("*",)
LOCK_VERBS = ("get", "create", "update")
ALL_USERS = ("group system:unauthenticated", "group system:authenticated")
MANAGER = "user system:kube-controller-manager"
SCHEDULER = "user system:kube-scheduler"
SYSTEM_ACCOUNTS = ("account *",)
ANNOTATIONS = {"apf.kubernetes.io/autoupdate-spec": "true"}
DANGLING = "Dangling"
USER = "ByUser"
NAMESPACE = "ByNamespace"

# Name → nominalConcurrencyShares, lendablePercent, and (queues, handSize, queueLengthLimit) if the level queues.
LIMITED: dict[str, tuple[int, int, tuple[int, int, int] | None]] = {
    "catch-all": (5, 0, None),
    "global-default": (20, 50, (128, 6, 50)),
    "leader-election": (10, 0, (16, 4, 50)),
    "node-high": (40, 25, (64, 6, 50)),
    "system": (30, 33, (64, 6, 50)),
    "workload-high": (40, 50, (128, 6, 50)),
    "workload-low": (100, 90, (128, 6, 50)),
}

DEFAULT_LEVELS = ("exempt", *LIMITED)

# A resource rule of a FlowSchema: verbs, API groups, resources, clusterScope.
Rule = tuple[tuple[str, ...], tuple[str, ...], tuple[str, ...], bool]
EVERYTHING: Rule = (ALL, ALL, ALL, True)
LEASES: Rule = (LOCK_VERBS, ("coordination.k8s.io",), ("leases",), False)
PROBES: Object = {"verbs": ["get"], "nonResourceURLs": ["/healthz", "/readyz", "/livez"]}
ALL_PATHS: Object = {"verbs": ["*"], "nonResourceURLs": ["*"]}

# Name, priority level, matching precedence, distinguisher method, subjects, resource rules, non-resource rules.
SCHEMAS: tuple[tuple[str, str, int, str, tuple[str, ...], tuple[Rule, ...], tuple[Object, ...]], ...] = (
    ("exempt", "exempt", 1, "", ("group system:masters",), (EVERYTHING,), (ALL_PATHS,)),
    ("probes", "exempt", 2, "", ALL_USERS, (), (PROBES,)),
    ("system-leader-election", "leader-election", 100, USER, (MANAGER, SCHEDULER, *SYSTEM_ACCOUNTS), (LEASES,), ()),
    (
        "system-node-high", "node-high", 400, USER, ("group system:nodes",),
        ((ALL, ("",), ("nodes", "nodes/status"), True), (ALL, ("coordination.k8s.io",), ("leases",), False)), (),
    ),
    *(
        (name, level, precedence, distinguisher, subjects, (EVERYTHING,), (ALL_PATHS,))
        for name, level, precedence, distinguisher, subjects in (
            ("system-nodes", "system", 500, USER, ("group system:nodes",)),
            ("kube-controller-manager", "workload-high", 800, NAMESPACE, (MANAGER,)),
            ("kube-scheduler", "workload-high", 800, NAMESPACE, (SCHEDULER,)),
            ("kube-system-service-accounts", "workload-high", 900, NAMESPACE, SYSTEM_ACCOUNTS),
            ("service-accounts", "workload-low", 9000, USER, ("group system:serviceaccounts",)),
            ("global-default", "global-default", 9900, USER, ALL_USERS),
            ("catch-all", "catch-all", 10000, USER, ALL_USERS),
        )
    ),
)  # fmt: skip


def priority_levels() -> Iterator[Object]:
    """The default PriorityLevelConfigurations."""
    exempt = {"nominalConcurrencyShares": 0, "lendablePercent": 0}
    yield _object("exempt", {"type": "Exempt", "exempt": exempt}, {})
    for name, (shares, lendable, queues) in LIMITED.items():
        response: Object = {"type": "Reject"}
        if queues is not None:
            queuing = dict(zip(("queues", "handSize", "queueLengthLimit"), queues, strict=True))
            response = {"type": "Queue", "queuing": queuing}
        limited = {"nominalConcurrencyShares": shares, "limitResponse": response, "lendablePercent": lendable}
        yield _object(name, {"type": "Limited", "limited": limited}, {})


def flow_schemas(now: str) -> Iterator[Object]:
    """The default FlowSchemas. `now` is the transition time of their Dangling condition."""
    for name, level, precedence, distinguisher, subjects, resources, paths in SCHEMAS:
        rule: Object = {"subjects": [_subject(subject) for subject in subjects]}
        if resources:
            rule["resourceRules"] = [_resource_rule(*found) for found in resources]
        if paths:
            rule["nonResourceRules"] = list(paths)
        spec: Object = {"priorityLevelConfiguration": {"name": level}, "matchingPrecedence": precedence}
        if distinguisher:
            spec["distinguisherMethod"] = {"type": distinguisher}
        yield _object(name, {**spec, "rules": [rule]}, {"conditions": [dangling_condition(level, now, exists=True)]})


def dangling_condition(level: str, now: str, *, exists: bool) -> Object:
    """The condition of a FlowSchema that tells whether its priority level exists."""
    outcome = "and it exists" if exists else "but there is no such object"
    return {
        "type": DANGLING,
        "status": str(not exists),
        "lastTransitionTime": now,
        "reason": "Found" if exists else "NotFound",
        "message": f'This FlowSchema references the PriorityLevelConfiguration object named "{level}" {outcome}',
    }


def _object(name: str, spec: Object, status: Object) -> Object:
    metadata = {"name": name, "generation": 1, "annotations": dict(ANNOTATIONS)}
    return {"metadata": metadata, "spec": spec, "status": status}


def _subject(text: str) -> Object:
    kind, _, name = text.partition(" ")
    if kind == "account":
        return {"kind": "ServiceAccount", "serviceAccount": {"name": name, "namespace": "kube-system"}}
    return {"kind": kind.capitalize(), kind: {"name": name}}


def _resource_rule(
    verbs: tuple[str, ...], groups: tuple[str, ...], resources: tuple[str, ...], cluster_scope: bool
) -> Object:
    rule: Object = {"verbs": list(verbs), "apiGroups": list(groups), "resources": list(resources)}
    if cluster_scope:
        rule["clusterScope"] = True
    return {**rule, "namespaces": ["*"]}

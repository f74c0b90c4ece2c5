"""Properties of admission: the API server stores a Pod if and only if the policies of `policies.py` allow it."""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence

from kubesim.api.meta import field, with_fields
from kubesim.api.quantity import milli
from kubesim.api.stored import Object
from kubesim.testing.whole_cluster.progress.situation import Situation
from kubesim.testing.whole_cluster.state import ApiObject, State
from kubesim.testing.whole_cluster.store_history import Write
from kubesim.testing.whole_cluster.tenant.objects import TENANT, tenant_object, tenant_objects
from kubesim.testing.whole_cluster.tenant.policies import ENFORCE, LEVELS, RESTRICTED, TEAM, WEBHOOK_KINDS

COUNTED_KINDS = ("Pod", "PersistentVolumeClaim")


def admitted_pods(write: Write) -> Iterator[str]:
    """A new Pod has the defaults of each policy, and satisfies it, in some state that the API server can have seen."""
    if not write.creates("Pod"):
        return
    pod = write.new
    problems = ({*violations(pod.raw, view), *missing_mutations(pod, view)} for view in write.views)
    if found := set.intersection(*problems):
        yield f"{pod} was admitted: {', '.join(sorted(found))}"


def wrong_rejection(pod: Object, views: Sequence[State]) -> Iterator[str]:
    """A Pod is rejected only if it violates a policy or a quota in some state that the API server can have seen."""
    for view in views:
        defaulted = with_defaults(pod, view)
        if any(violations(defaulted, view)) or exceeds_quota(defaulted, view):
            return
    yield f"Pod {pod['metadata']['name']} was rejected, although no policy forbids it"


def violations(pod: Object, state: State) -> Iterator[str]:
    """The reasons to reject a Pod that has its defaults, apart from quotas."""
    spec = pod["spec"]
    namespace = state.get("Namespace", TENANT)
    if namespace is None or namespace.is_terminating:
        yield "its namespace is deleted"
    elif LEVELS.index(security_level(spec)) < LEVELS.index(namespace.labels.get(ENFORCE, "privileged")):
        yield "it violates the Pod Security Standard"
    if tenant_object(state, "ServiceAccount", spec.get("serviceAccountName", "default")) is None:
        yield "its ServiceAccount does not exist"
    for kind, name in (("PriorityClass", "priorityClassName"), ("RuntimeClass", "runtimeClassName")):
        if name in spec and state.get(kind, spec[name]) is None:
            yield f"its {kind} does not exist"
    if state.get("ValidatingAdmissionPolicyBinding", TEAM) and not field(pod, f"metadata.labels.{TEAM}"):
        yield "it violates the ValidatingAdmissionPolicy"
    webhooks = (state.get(kind, "missing") for kind in WEBHOOK_KINDS)
    if any(each and each.raw["webhooks"][0]["failurePolicy"] == "Fail" for each in webhooks):
        yield "a webhook cannot be called"
    for limit_range in tenant_objects(state, "LimitRange"):
        bounds = limit_range.spec["limits"][0]
        amounts = [bounds["min"]["cpu"], cpu(pod, "requests"), cpu(pod, "limits"), bounds["max"]["cpu"]]
        if None in amounts or amounts != sorted(amounts, key=milli):
            yield "it violates the LimitRange"


def missing_mutations(pod: ApiObject, state: State) -> Iterator[str]:
    """The changes of mutating admission that a stored Pod lacks."""
    if state.get("MutatingAdmissionPolicyBinding", TEAM) and pod.labels.get(TEAM) != "a":
        yield "the MutatingAdmissionPolicy was not applied"
    name = pod.spec.get("priorityClassName", "")
    if not name and any(each.get("globalDefault") for each in state.all("PriorityClass")):
        yield "it lacks the default PriorityClass"
    priority_class = state.get("PriorityClass", name)
    if pod.spec["priority"] != (priority_class.get("value", 0) if priority_class else 0):
        yield "its priority is not that of its PriorityClass"


def with_defaults(pod: Object, state: State) -> Object:
    """A manifest as mutating admission changes it."""
    if state.get("MutatingAdmissionPolicyBinding", TEAM):
        pod = with_fields(pod, {"labels": {TEAM: "a"}}, "metadata")
    for limit_range in tenant_objects(state, "LimitRange"):
        defaults = limit_range.spec["limits"][0]
        resources = {
            "requests": {"cpu": cpu(pod, "requests") or defaults["defaultRequest"]["cpu"]},
            "limits": {"cpu": cpu(pod, "limits") or defaults["default"]["cpu"]},
        }
        pod = with_fields(pod, {"containers": [{**pod["spec"]["containers"][0], "resources": resources}]}, "spec")
    return pod


def cpu(pod: Object, kind: str) -> str | None:
    """The CPU in the `requests` or `limits` of a Pod's only container."""
    amount: str | None = field(pod["spec"]["containers"][0], f"resources.{kind}.cpu")
    return amount


def security_level(spec: Object) -> str:
    """The strictest Pod Security Standard that a generated Pod meets."""
    main = spec["containers"][0]
    context = main.get("securityContext") or {}
    if context.get("privileged") or "ports" in main or field(spec, "securityContext.sysctls"):
        return "privileged"
    return "restricted" if context == RESTRICTED else "baseline"


def usage(objects: Iterable[Object]) -> Counter[str]:
    """What Pods and PVCs count against a quota, in thousandths."""
    total: Counter[str] = Counter()
    for obj in objects:
        total[f"{obj['kind'].lower()}s"] += 1000
        if obj["kind"] == "Pod":
            total["requests.cpu"] += milli(cpu(obj, "requests") or 0)
    return total


def counted(state: State) -> list[ApiObject]:
    """The objects that certainly count against a quota."""
    pods = [pod for pod in tenant_objects(state, "Pod") if pod.is_active]
    return [*pods, *tenant_objects(state, "PersistentVolumeClaim")]


def exceeds_quota(pod: Object, state: State) -> bool:
    """Whether the status of a quota has no room for a Pod, or requires a request that the Pod lacks."""
    for quota in tenant_objects(state, "ResourceQuota"):
        hard = quota.get("status.hard", {})
        if "requests.cpu" in hard and cpu(pod, "requests") is None:
            return True
        used = quota.get("status.used", {})
        for name, amount in usage([pod]).items():
            if name in hard and (name not in used or milli(used[name]) + amount > milli(hard[name])):
                return True
    return False


def quota_limits(write: Write) -> Iterator[str]:
    """A Pod or a PVC is admitted only if each quota has room for it."""
    if not any(map(write.creates, COUNTED_KINDS)) or not write.is_reliable:
        return
    for quota in tenant_objects(write.views[0], "ResourceQuota"):
        if write.after.version_of(quota) is None:
            continue
        # As upstream, the controller can overwrite the usage with a count that lacks the newest objects.
        older = [each.raw for each in counted(write.after) if write.views[0].version_of(each)]
        total = usage([*older, write.new.raw])
        for name, amount in usage([write.new.raw]).items():
            limits = [each.get("status.hard", {}).get(name) for each in write.versions(quota)]
            if all(limits) and not amount:
                yield f"{write.new} was admitted without {name}, which {quota} limits"
            elif all(limits) and total[name] > max(map(milli, limits)):
                yield f"{write.new} was admitted, although {quota} has no room for {name}"


def quota_usage(situation: Situation) -> Iterator[str]:
    """A quota's status has its limits, and the usage of the objects that exist."""
    used = usage(each.raw for each in counted(situation.state))
    for quota in tenant_objects(situation.state, "ResourceQuota"):
        if quota.get("status.hard") != quota.spec["hard"]:
            yield f"{quota} enforces {quota.get('status.hard')} instead of {quota.spec['hard']}"
        for name in quota.spec["hard"]:
            reported = quota.get("status.used", {}).get(name)
            if reported is None or milli(reported) != used[name]:
                yield f"{quota} counts {reported} {name} instead of {used[name] / 1000:g}"

"""The progress of the objects that follow a set of Pods."""

from collections.abc import Iterator

from kubesim.testing.checks.settled import is_managed_slice, publishes_ready_pods
from kubesim.testing.whole_cluster.desired import counts_all_pods, expected_pods, healthy_min
from kubesim.testing.whole_cluster.progress.situation import Situation, wrong_counts


def budgets(situation: Situation) -> Iterator[str]:
    """Its status has the healthy Pods, and allows exactly the surplus to be disrupted."""
    for budget in situation.workloads("PodDisruptionBudget"):
        if budget.condition("DisruptionAllowed").get("reason") == "SyncFailed":
            continue
        pods = situation.state.selected(budget.spec.get("selector"))
        healthy = sum(pod.is_ready for pod in pods)
        # As upstream, scaling triggers a sync only through the Pods, so the budget of a blocked workload is outdated.
        if healthy == len(pods) == expected_pods(budget, situation.state):
            yield from wrong_counts(budget, desiredHealthy=healthy_min(budget, situation.state))
        surplus = healthy - budget.status.get("desiredHealthy", 0) if budget.status.get("expectedPods") else 0
        yield from wrong_counts(budget, currentHealthy=healthy, disruptionsAllowed=max(0, surplus))
        if budget.status.get("disruptedPods"):
            yield f"{budget} still lists disrupted Pods"


def quotas(situation: Situation) -> Iterator[str]:
    """Its usage is the number of active Pods."""
    active = sum(pod.is_active for pod in situation.state.all("Pod"))
    for quota in situation.workloads("ResourceQuota"):
        if counts_all_pods(quota) and quota.get("status.used.pods") != str(active):
            yield f"{quota} counts {quota.get('status.used.pods')} Pods instead of {active}"


def autoscalers(situation: Situation) -> Iterator[str]:
    """Its target is within its bounds, unless a user has scaled it to zero."""
    for autoscaler in situation.workloads("HorizontalPodAutoscaler"):
        spec = autoscaler.spec
        target = situation.state.get(spec["scaleTargetRef"]["kind"], spec["scaleTargetRef"]["name"])
        replicas = target.spec.get("replicas") if target else 0
        if replicas and not spec["minReplicas"] <= replicas <= spec["maxReplicas"]:
            yield f"{target} has {replicas} replicas"


def endpoints(situation: Situation) -> Iterator[str]:
    """Its EndpointSlices list each ready Pod as ready, and no other."""
    state = situation.state
    for service in situation.workloads("Service"):
        if not publishes_ready_pods(service.raw):
            continue
        slices = (each for each in state.all("EndpointSlice") if is_managed_slice(each.raw, service.name))
        listed = (endpoint for each in slices for endpoint in each.get("endpoints", ()))
        published = {each["addresses"][0] for each in listed if each["conditions"]["ready"]}
        pods = state.selected({"matchLabels": service.spec["selector"]})
        ready = {pod.status["podIP"] for pod in pods if pod.is_ready}
        if published != ready:
            yield f"{service} has the ready endpoints {sorted(published)} instead of {sorted(ready)}"

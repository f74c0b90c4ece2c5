"""What the instructions suggest after "Try it yourself": commands that fit the cluster, and repairs of its faults."""

from collections.abc import Iterator

from kubesim.addons.catalogue import SYSTEM_NAMESPACES
from kubesim.api.resources import DAEMON_SETS, DEPLOYMENTS, PODS, REPLICA_SETS, STATEFUL_SETS
from kubesim.api.stored import Object, Stored
from kubesim.cluster import SimCluster
from kubesim.etcd.balancer import Balancer
from kubesim.phrases import format_duration
from kubesim.scenario import Loaded

INVITATION = """The {kind}'s steps and its traffic have ended, so only you change this cluster. {first}:

```sh
{repair}kubectl get pods -o wide{namespace}
```

{purpose}, and watch the figure:

```sh
{change}{namespace}
```

Then let kubesim explain what happened:

```sh
kubesim why {subject}{namespace}
```"""
EXPERIMENT = """The experiment runs its own steps in this cluster, for {duration} in all.
You can look at the cluster and change it at any time:

```sh
kubectl get pods -o wide
```

Speed up the simulation, or pause it with `kubesim pause`:

```sh
kubesim speed 10
```"""
WORKLOADS = (DEPLOYMENTS, STATEFUL_SETS, REPLICA_SETS, DAEMON_SETS, PODS)  # In the order of preference.


def experiment_invitation(loaded: Loaded) -> str:
    """Markdown with commands to try in a running experiment."""
    return EXPERIMENT.format(duration=format_duration(loaded.scenario.spec.until))


def experiment_settings(loaded: Loaded) -> str:
    """Markdown that lists the settings and the case of an experiment."""
    from kubesim.scenario.experiment.settings import settings_in  # Most scenarios have none.

    items = []
    for name, setting in settings_in(loaded.parameters).items():
        items.append(f"- {setting.title}: **{setting.label(loaded.choices[name])}**")
    if loaded.experiment is not None and loaded.case:
        items.append(f"- Case: **{loaded.experiment.cases[loaded.case]}**")
    return "\n".join(items)


def invitation(cluster: SimCluster, kind: str) -> str:
    """Markdown with commands to try in a lesson's cluster."""
    first = "Look at its Pods"
    repair = ""
    if all(process.host.is_on and not process.is_running for process in cluster.apiserver_processes):
        first = "Start its API server, and look at its Pods"
        repair = "kubesim component start apiserver\nsleep 1\n"
    return INVITATION.format(kind=kind, first=first, repair=repair, **_suggest_change(cluster))


def _suggest_change(cluster: SimCluster) -> dict[str, str]:
    """Changes the lesson's first workload. If it has none, creates one beside its Pods."""
    found = next((each for resource in WORKLOADS for each in cluster.all(resource) if _is_of_lesson(each)), None)
    namespace = "" if found is None or found.namespace == "default" else f" -n {found.namespace}"
    purpose = "Create a Deployment"
    change = "kubectl create deployment hello --image=nginx --replicas=2"
    subject = "deployment/hello"
    if found is not None and (kind := found.object["kind"]) != "Pod":
        subject = f"{kind.lower()}/{found.name}"
        if kind == "DaemonSet":
            purpose = f"Replace the Pods of the DaemonSet `{found.name}`"
            change = f"kubectl rollout restart {subject}"
        else:
            purpose = f"Scale up the {kind} `{found.name}`"
            change = f"kubectl scale {subject} --replicas={found.object['spec']['replicas'] + 2}"
    return {"purpose": purpose, "change": change, "subject": subject, "namespace": namespace}


def _is_of_lesson(stored: Stored) -> bool:
    return stored.namespace not in SYSTEM_NAMESPACES and "deletionTimestamp" not in stored.object["metadata"]


def repairs(cluster: SimCluster) -> Iterator[Object]:
    """For each active fault, the `label` of a button, and the `fault` of the control API that ends it."""
    for name, host in cluster.faults.hosts.items():
        if not host.is_on:
            yield {"label": f"Power on {name}", "fault": {"restart": name}}
            continue
        for process in host.processes.values():
            if not process.is_running:
                yield {"label": f"Start {process.name}", "fault": {"restart": process.name}}
    for name, only in cluster.sim.network.latencies.seconds:
        yield {
            "label": f"End the delay of {only} for {name}",
            "fault": {"lateEvents": name, "seconds": 0, "only": only},
        }
    pairs = set()
    for (source, target), link in cluster.sim.network.links().items():
        if link.lag_seconds:
            yield {
                "label": f"End the delay of watch events for {target}",
                "fault": {"lateEvents": target, "seconds": 0},
            }
        elif not link.is_plain() and (target, source) not in pairs:
            pairs.add((source, target))
            yield {"label": f"Repair the link from {source} to {target}", "fault": {"repair": [source, target]}}
    if isinstance(cluster.etcd, Balancer):
        for name, disk in cluster.etcd.cluster.disks.items():
            if disk.is_full:
                yield {"label": f"Free the disk of {name}", "fault": {"free": name}}

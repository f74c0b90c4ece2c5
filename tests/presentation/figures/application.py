"""Generates an application with many workloads of all built-in kinds."""

from collections.abc import Sequence
from typing import Any

# Name, kind, replicas, and the CPU request in millicores. A replacement of search-index fits on no node.
WORKLOADS = [
    ("storefront", "Deployment", 3, 50), ("checkout", "Deployment", 2, 50), ("orders-db", "StatefulSet", 1, 100),
    ("payment", "Deployment", 1, 50), ("catalogue", "Deployment", 2, 50), ("search-index", "Deployment", 3, 1100),
    ("basket", "Deployment", 1, 50), ("log-agent", "DaemonSet", 0, 10), ("shipping", "Deployment", 1, 50),
    ("queue", "StatefulSet", 3, 50), ("migrate", "Job", 1, 10), ("nightly-report", "CronJob", 1, 10),
    ("accounts", "Deployment", 2, 20), ("recommendations", "Deployment", 1, 20), ("reviews", "Deployment", 1, 20),
    ("session-cache", "Deployment", 1, 20), ("mailer", "Deployment", 1, 20), ("inventory", "Deployment", 2, 20),
    ("image-resizer", "Deployment", 1, 20),
    *(
        (f"{topic}-{role}", "Deployment", 1, 5)
        for topic in ("tax", "coupon", "invoice", "return", "wishlist", "audit", "price", "rating", "stock", "gift")
        for role in ("api", "worker", "cache", "sync")
    ),
]  # fmt: skip


def workload(name: str, kind: str, replicas: int = 1, cpu: int = 5, namespace: str = "default") -> dict[str, Any]:
    labels = {"app": name}
    container: dict[str, Any] = {"name": "main", "image": "nginx:1.27", "resources": {"requests": {"cpu": f"{cpu}m"}}}
    spec: dict[str, Any] = {"template": {"metadata": {"labels": labels}, "spec": {"containers": [container]}}}
    if kind in ("Job", "CronJob"):
        container |= {"image": "busybox:1.36", "command": ["sleep", "5"]}
        spec["template"]["spec"]["restartPolicy"] = "Never"
        spec = spec if kind == "Job" else {"schedule": "*/2 * * * *", "jobTemplate": {"spec": spec}}
    else:
        spec |= {"selector": {"matchLabels": labels}} | ({} if kind == "DaemonSet" else {"replicas": replicas})
    version = "batch/v1" if "Job" in kind else "apps/v1"
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "namespace": namespace}, "spec": spec}


def application(count: int, namespaces: Sequence[str] = ("default",)) -> list[dict[str, Any]]:
    """Returns the manifests of `count` workloads, which take turns in the namespaces."""
    items = [
        {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}
        for name in namespaces
        if name != "default"
    ]
    items += [workload(*each, namespaces[index % len(namespaces)]) for index, each in enumerate(WORKLOADS[:count])]
    return items

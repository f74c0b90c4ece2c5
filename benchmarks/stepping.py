"""`kubesim step` in a served cluster that is not idle. The figures are the CPU time of the cluster's process."""

from typing import Any

from benchmarks.measure import Figure
from benchmarks.user import DEPLOYMENTS, User, deployment, new_user

BUSY_COMMANDS = (
    *(f"create deployment app-{number} --image=nginx --replicas=3" for number in range(3)),
    "create deployment broken --image=busybox --replicas=3 -- false",
)


def stepping() -> list[Figure]:
    """An hour with a Pod that fits on no node, and an hour with a crash loop and a CronJob."""
    with new_user() as user:
        user.run("start")
        user.ask("POST", DEPLOYMENTS, unschedulable_deployment())
        pending = time_hour(user)
    with new_user() as user:
        user.run("start")
        kubectl = ("kubectl", "--builtin", "--")
        for command in BUSY_COMMANDS:
            user.run(*kubectl, *command.split())
        user.run(*kubectl, "create", "cronjob", "report", "--image=busybox", "--schedule=*/5 * * * *", "--", "true")
        busy = time_hour(user)
    return [
        Figure("kubesim step 1h with a Pending Pod", pending, "CPU s"),
        Figure("kubesim step 1h with a crash loop and a CronJob", busy, "CPU s"),
    ]


def unschedulable_deployment() -> dict[str, Any]:
    large = deployment("large", 1)
    large["spec"]["template"]["spec"]["containers"][0]["resources"] = {"requests": {"cpu": "1000"}}
    return large


def time_hour(user: User) -> float:
    user.run("pause")
    user.run("step", "5m")
    before = user.service_seconds()
    user.run("step", "1h")
    return user.service_seconds() - before

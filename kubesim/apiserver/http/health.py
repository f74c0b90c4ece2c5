"""The health endpoints `/healthz`, `/livez` and `/readyz`.

Each consists of named checks, which `/readyz?verbose` lists and which also have their own paths, such as `/livez/etcd`.
`/metrics/slis` reports the same checks as metrics. Only the checks that read from etcd can fail.

Upstream: k8s.io/apiserver/pkg/server/healthz. Left out: the counter kubernetes_healthchecks_total.
"""

from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence

from kubesim.api.errors import NotFoundError
from kubesim.apiserver.component_statuses import ETCD_ERROR

CheckEtcd = Callable[[], Awaitable[bool]]

ETCD_CHECKS = ("etcd", "etcd-readiness")
COMMON = ("ping", "log", "etcd")
_BEFORE_REGISTRATION = (
    "start-apiserver-admission-initializer",
    "generic-apiserver-start-informers",
    "priority-and-fairness-config-consumer",
    "priority-and-fairness-filter",
    "storage-object-count-tracker-hook",
    "start-apiextensions-informers",
    "start-apiextensions-controllers",
    "crd-informer-synced",
    "start-system-namespaces-controller",
    "start-cluster-authentication-info-controller",
    "start-kube-apiserver-identity-lease-controller",
    "start-kube-apiserver-identity-lease-garbage-collector",
    "storage-readiness",
    "start-legacy-token-tracking-controller",
    "start-service-ip-repair-controllers",
    "rbac/bootstrap-roles",
    "scheduling/bootstrap-system-priority-classes",
    "priority-and-fairness-config-producer",
    "bootstrap-controller",
    "start-kubernetes-service-cidr-controller",
    "aggregator-reload-proxy-client-cert",
    "start-kube-aggregator-informers",
    "apiservice-status-local-available-controller",
    "apiservice-status-remote-available-controller",
    "apiservice-registration-controller",
    "apiservice-discovery-controller",
    "kube-apiserver-autoregistration",
)
_AFTER_REGISTRATION = ("apiservice-openapi-controller", "apiservice-openapiv3-controller")
HOOKS = (
    *(f"poststarthook/{name}" for name in _BEFORE_REGISTRATION),
    "autoregister-completion",
    *(f"poststarthook/{name}" for name in _AFTER_REGISTRATION),
)
CHECKS: dict[str, tuple[str, ...]] = {
    "healthz": COMMON + HOOKS,
    "livez": COMMON + HOOKS,
    "readyz": (*COMMON, "etcd-readiness", "informer-sync", *HOOKS, "shutdown"),
}


async def health(path: str, query: Mapping[str, Sequence[str]], check_etcd: CheckEtcd) -> tuple[int, str]:
    """Returns the status code and text for a health path. Raises NotFoundError for an unknown check."""
    endpoint, _, check = path.strip("/").partition("/")
    checks = CHECKS[endpoint]
    if check:
        if check not in checks:
            raise NotFoundError("the server could not find the requested resource")
        if await _failed_checks([check], check_etcd):
            return 500, f"internal server error: {ETCD_ERROR}\n"
        return 200, "ok"
    excluded = set(query.get("exclude", ()))
    lines = []
    failed = await _failed_checks((name for name in checks if name not in excluded), check_etcd)
    for name in checks:
        if name in excluded:
            lines.append(f"[+]{name} excluded: ok")
        elif name in failed:
            lines.append(f"[-]{name} failed: reason withheld")
        else:
            lines.append(f"[+]{name} ok")
    if unknown := sorted(excluded - set(checks)):
        names = ",".join(f'"{name}"' for name in unknown)
        lines.append(f"warn: some health checks cannot be excluded: no matches for {names}")
    if failed:
        return 500, "\n".join([*lines, f"{endpoint} check failed\n"])
    return 200, "\n".join([*lines, f"{endpoint} check passed\n"]) if "verbose" in query else "ok"


async def sli_metrics(check_etcd: CheckEtcd) -> str:
    """Returns the result of every check in the Prometheus text format."""
    failed = await _failed_checks(ETCD_CHECKS, check_etcd)
    lines = [
        "# HELP kubernetes_healthcheck [STABLE] This metric records the result of a single healthcheck.",
        "# TYPE kubernetes_healthcheck gauge",
    ]
    for name, endpoint in sorted((name, endpoint) for endpoint, checks in CHECKS.items() for name in checks):
        lines.append(f'kubernetes_healthcheck{{name="{name}",type="{endpoint}"}} {0 if name in failed else 1}')
    return "\n".join([*lines, ""])


async def _failed_checks(names: Iterable[str], check_etcd: CheckEtcd) -> list[str]:
    """Runs the named checks, with at most one read from etcd."""
    etcd_checks = [name for name in names if name in ETCD_CHECKS]
    return etcd_checks if etcd_checks and not await check_etcd() else []

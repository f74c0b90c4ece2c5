"""The cgroup v2 files in /sys/fs/cgroup that show a container its resource limits.

A CPU limit is a quota of microseconds per 100 ms period, and a CPU request is a weight from 1 to 10,000.
Upstream: MilliCPUToQuota and MilliCPUToShares in pkg/kubelet/cm, ConvertCPUSharesToCgroupV2Value in
github.com/opencontainers/cgroups.
"""

from math import ceil, log2

from kubesim.api.quantity import milli
from kubesim.containers.container import Container
from kubesim.containers.environment import File

FOLDER = "/sys/fs/cgroup"
PERIOD_US = 100_000
QUOTA_US_MIN = 1000
SHARES_MIN = 2
SHARES_MAX = 262144
SHARES_OF_A_CORE = 1024


def cgroup_files(container: Container) -> dict[str, File]:
    """The cgroup files with a container's limits and CPU weight, by path."""
    cpu = container.limit("cpu")
    memory = container.limit("memory")
    resources = container.spec.resources if container.spec is not None else None
    requested = resources.requests.get("cpu") if resources is not None else None
    quota = max(cpu * PERIOD_US // 1000, QUOTA_US_MIN) if cpu else "max"
    lines = {
        "cpu.max": f"{quota} {PERIOD_US}",
        "cpu.weight": weight_of(milli(requested) if requested is not None else cpu or 0),
        "memory.max": memory or "max",
    }
    return {f"{FOLDER}/{name}": File(f"{line}\n".encode()) for name, line in lines.items()}


def weight_of(thousandths: int) -> int:
    """Converts a CPU request to a cgroup weight, with a curve that maps one core to about 100."""
    shares = min(max(thousandths * SHARES_OF_A_CORE // 1000, SHARES_MIN), SHARES_MAX)
    if shares in (SHARES_MIN, SHARES_MAX):
        return 1 if shares == SHARES_MIN else 10_000
    exponent = log2(shares)
    return ceil(10 ** ((exponent**2 + 125 * exponent) / 612 - 7 / 34))

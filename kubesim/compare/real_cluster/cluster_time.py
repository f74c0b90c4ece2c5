"""Adopts the clock of an external cluster, and checks its version.

A real cluster runs in wall-clock time, and one from `kubesim start` at a configurable speed. A replay uses the
cluster's time: against a served cluster at speed 20, the event loop runs twenty times as fast as the wall clock and
uses the cluster's date. The times in a scenario then mean the same as in a simulation.
"""

import re
from datetime import datetime

import msgspec

from kubesim import KUBERNETES_MINOR
from kubesim.api import json_codec
from kubesim.api.errors import ApiError, TransportError
from kubesim.client.http import HttpTransport
from kubesim.compare.real_cluster.errors import RealClusterError
from kubesim.sim import Simulation
from kubesim.sim.clock import UNIX_EPOCH

CLOCK = "/kubesim/v1/clock"


async def adopt_cluster_time(sim: Simulation, transport: HttpTransport) -> float:
    """Makes `sim` follow the cluster's time, and returns its speed. Connection timeouts stay in real seconds."""
    if not transport.access.profile:
        return 1.0
    try:
        clock = json_codec.loads(await transport.read(CLOCK))
        speed, date = float(clock["speed"]), datetime.fromisoformat(clock["date"])
    except ApiError, TransportError, ValueError, KeyError:
        return 1.0  # The server for this context is not a kubesim cluster.
    if clock.get("mode") == "paused":
        raise RealClusterError("the cluster's clock is paused; `kubesim resume` resumes it")
    sim.loop.may_fall_behind = False
    sim.loop.pace(speed)
    sim.clock.set_skew(0)
    theirs = (date - UNIX_EPOCH).total_seconds() + clock["seconds"] % 1
    sim.clock.set_skew(theirs - sim.clock.unix_ns() / 1e9)
    transport.patience = speed
    return speed


# Preflight checks: the cluster must respond, accept the credentials and have a supported version.
#
# kubesim emulates one minor release. Its components and replays usually also work with a nearby release, and minikube,
# kind and k3d default to older ones. So a small skew causes a warning, and a larger one an error.

OURS = (1, KUBERNETES_MINOR)
SKEW_MAX = 3  # In minor releases.


class ServerVersion(msgspec.Struct, frozen=True):
    """The version that the apiserver reports."""

    text: str  # v1.36.2
    major: int
    minor: int
    is_kubesim: bool = False  # Only the server can tell: its context may have any name.

    def skew(self) -> int:
        """How many minor releases the server is ahead of kubesim; negative if it is behind."""
        return (self.major - OURS[0]) * 1000 + self.minor - OURS[1]

    def is_older_than(self, release: str) -> bool:
        """Whether the server precedes a minor release such as `v1.35`."""
        return (self.major, self.minor) < tuple(map(int, release.removeprefix("v").split(".")))


async def get_server_version(transport: HttpTransport) -> ServerVersion:
    """The server's version. Raises RealClusterError if it is unreachable or rejects the credentials."""
    access = transport.access
    where = f'the cluster of context "{access.context}" ({access.server})'
    try:
        answer = json_codec.loads(await transport.read("/version"))
        await transport.read("/api")  # A path that requires authorization.
    except TransportError as error:
        raise RealClusterError(f"{where} cannot be reached: {error}") from None
    except ApiError as error:
        if error.code == 401:
            raise RealClusterError(
                f'{where} rejected the user "{access.user}" (401 Unauthorized); renew its credentials'
            ) from None
        raise RealClusterError(f"{where} refuses: {error.message}") from None
    except json_codec.JSONDecodeError:
        raise RealClusterError(f"{where} is not a Kubernetes API server: /version did not return JSON") from None
    return version_of(answer, where)


def version_of(answer: object, where: str) -> ServerVersion:
    """Parses the response of /version."""
    text = str(answer.get("gitVersion", "")) if isinstance(answer, dict) else ""
    found = re.match(r"v?(\d+)\.(\d+)", text)
    if found is None:
        raise RealClusterError(f"{where} does not report its version")
    is_kubesim = isinstance(answer, dict) and answer.get("gitCommit") == "kubesim"
    return ServerVersion(text, int(found[1]), int(found[2]), is_kubesim)


def skew_warning(version: ServerVersion, *, any_version: bool = False) -> str:
    """The warning about a server's version, or "". Raises RealClusterError if the version skew is too large."""
    skew = version.skew()
    ours = "v{}.{}".format(*OURS)
    if skew == 0:
        return ""
    age = "newer" if skew > 0 else "older"
    words = f"the cluster is {version.text}, {age} than the version that kubesim emulates ({ours})"
    if abs(skew) > SKEW_MAX and not any_version:
        raise RealClusterError(f"{words} by more than {SKEW_MAX} minor releases; use --any-version to continue anyway")
    return f"{words}: some messages and behavior may differ"

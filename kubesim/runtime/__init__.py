"""The container runtime of a node: the CRI, its three implementations, images and registries.

Reading order: `cri.py` (the data types), `runtime_service.py` (sandboxes and containers), `processes.py` (exits and
OOM kills) and `image_service.py`. What runs inside a container is in `kubesim.containers`.
"""

from kubesim.containers.behaviour import Behaviour
from kubesim.containers.http_message import HttpAnswer, HttpRequest
from kubesim.containers.profile import HOLLOW, PLAUSIBLE, Profile
from kubesim.containers.workload import Workload
from kubesim.runtime.containerd import Containerd
from kubesim.runtime.cri_o import CriO
from kubesim.runtime.disks import Disks
from kubesim.runtime.docker import CriDockerd
from kubesim.runtime.pod_ports import PodPorts
from kubesim.runtime.registry import Registries
from kubesim.runtime.runtimes import HOLLOW_VERSION, RUNTIMES, make_registries, make_runtime
from kubesim.runtime.simulated_runtime import SimulatedRuntime

ContainerRuntime = SimulatedRuntime  # An alias named after the interface that it implements.

__all__ = [
    "Behaviour",
    "ContainerRuntime",
    "Containerd",
    "CriDockerd",
    "CriO",
    "Disks",
    "HOLLOW",
    "HOLLOW_VERSION",
    "HttpAnswer",
    "HttpRequest",
    "PLAUSIBLE",
    "PodPorts",
    "Profile",
    "RUNTIMES",
    "Registries",
    "SimulatedRuntime",
    "Workload",
    "make_registries",
    "make_runtime",
]

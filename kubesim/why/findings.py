"""What `why` finds by looking for faults that no status reports and that no request has met yet."""

from typing import NamedTuple

import msgspec

from kubesim.api.stored import Stored
from kubesim.api.views import Container
from kubesim.why.root_cause import RootCause


class Finding(NamedTuple):
    """One fault. The first object has it, and the others are affected. A fault of the cluster may have no object."""

    text: str
    objects: tuple[Stored, ...] = ()
    remedy: str = ""
    may_be_intended: bool = False
    is_blocked: bool = False  # Whether the state of the first object is the deeper cause.
    root: RootCause | None = None  # By default, the spec of the first object.


class Inspection(msgspec.Struct):
    """The facts about one namespace of a running simulation that its history lacks. `inspection/` collects them."""

    namespace: str
    has_dns: bool  # Whether Pods query CoreDNS.
    control_plane_node: str = ""  # The node with which the control plane stops, if there is one.
    restarted_ns: int | None = None  # When the cluster booted from stored objects, and got its earlier faults again.
    findings: list[Finding] = []
    starting: list[Stored] = []  # Pods whose program does not listen yet.
    not_run: list[Stored] = []  # Pods whose program is not simulated.
    assumed_load: list[Stored] = []  # Pods that have just served requests at the default CPU cost.
    earlier_load: list[Stored] = []  # Pods that have served such requests, but not recently.
    unknown_servers: list[tuple[Stored, Container]] = []  # The containers that only respond with their Pod's name.
    skipped_programs: list[tuple[Stored, str]] = []  # Pods whose log reports a program that is not run, and its name.
    untried: list[Stored] = []  # Services and Ingresses for which only a real request would show the response.
    skipped_pods: int = 0
    open_ports: set[tuple[str, int]] = set()  # The keys and ports of endpoints. Only used for membership tests.
    manifests: dict[str, Finding] = {}  # By control plane process: what happened to its static Pod manifest.

"""The part that all drafts share: the manifest that installs an application, and a cluster that fits it."""

import json
from collections.abc import Sequence
from typing import NamedTuple

from kubesim.api.manifest import without
from kubesim.api.meta import field
from kubesim.api.services import ZONE
from kubesim.api.stored import Object
from kubesim.api.yaml_writer import UNLIMITED_WIDTH, dump_all
from kubesim.cluster.default_storage import STORED_CLASS
from kubesim.drafts.errors import DraftError
from kubesim.history.scenario_writer import Files
from kubesim.importing.cluster.world import key_of
from kubesim.importing.compose.objects.conversion import ManifestDumper
from kubesim.kubectl.manifests import ManifestError
from kubesim.origin import current_origin
from kubesim.testing.applications.installing.assumptions import INSTALL_ORDER, PROGRAMS_WORK, plan_installation
from kubesim.testing.applications.installing.nodes import ClusterShape, fit_nodes
from kubesim.testing.applications.installing.webhooks import KINDS as WEBHOOK_KINDS

MANIFEST = "app.yaml"
BUILT_IN_NAMESPACES = ("default", "kube-system", "kube-public")
EXISTING = (
    STORED_CLASS,
    *({"kind": "Namespace", "metadata": {"name": name}} for name in BUILT_IN_NAMESPACES),
)
FIRST_KINDS = INSTALL_ORDER[: INSTALL_ORDER.index("Secret")]  # Admission reads them when a later object is created.
UNSTATED = ("The load is low", "The programs listen")  # These assumptions hold only in `test app`.
HEAD = """\
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: "{name}"
spec:
"""


class Setup(NamedTuple):
    """An application on a cluster. Its `objects` name their namespaces."""

    objects: list[Object]
    nodes: list[Object]
    addons: tuple[str, ...]
    assumptions: list[str]
    seed: int = 1

    def with_nodes(self, count: int) -> Setup:
        """The same with another number of nodes."""
        return self._replace(nodes=_nodes_for(self.objects, count))

    def replay_settings(self) -> str:
        """The lines of a `spec` that let a real cluster run it."""
        names = [obj["metadata"]["name"] for obj in self.objects if obj["kind"] == "Namespace"]
        names = [name for name in names if name not in BUILT_IN_NAMESPACES]
        settings: Object = {"namespaces": json.dumps(names)} if names else {}
        if any(
            obj["kind"] == "PersistentVolumeClaim" or field(obj, "spec.volumeClaimTemplates") for obj in self.objects
        ):
            settings["hostPathStorage"] = "true"
        if any(obj["kind"] == "CronJob" for obj in self.objects):
            settings["clockPeriod"] = "60s"
        marked = "  replayable: true  # `kubesim compare scenario` can run it on your minikube.\n"
        return marked + (f"  replay: {_flow(settings)}\n" if settings else "")

    def files(self, name: str, introduction: str, body: str) -> Files:
        """A scenario's files. The two texts are the fields of its `spec` before and after the cluster."""
        lines = [f"  seed: {self.seed}  # It decides which Pods share a node."] if self.seed != 1 else []
        lines += ["  cluster:", "    nodes:", *(f"      - {_flow(node)}" for node in self.nodes)]
        lines += [f"    addons: [{', '.join(self.addons)}]"] if self.addons else []
        lines += [f"  origin: {_flow(current_origin('new').as_object())}"]
        scenario = HEAD.format(name=name) + introduction + "\n".join(lines) + "\n" + body
        objects = map(_without_default_namespace, self.objects)
        return {"scenario.yaml": scenario, MANIFEST: dump_all(objects, width=UNLIMITED_WIDTH, dumper=ManifestDumper)}


class Draft(NamedTuple):
    """A scenario that has run as it is written, and sentences about it for its author."""

    files: Files
    notes: list[str]


def set_up(objects: Sequence[Object]) -> Setup:
    """Adds what the application expects from its cluster, as `kubesim test app` does. Raises DraftError."""
    try:
        installation = plan_installation(objects, EXISTING)
    except ManifestError as error:
        raise DraftError(str(error)) from None
    assumptions = [each for each in installation.assumptions if each not in PROGRAMS_WORK]
    assumptions = [each for each in assumptions if not each.startswith(UNSTATED)]
    installed = [obj for obj in installation.objects if obj["kind"] not in WEBHOOK_KINDS]
    if len(installed) < len(installation.objects):
        assumptions.append("The application's admission webhooks are left out.")
    places = {(obj["kind"], obj["metadata"].get("name")): place for place, obj in enumerate(objects)}
    installed.sort(key=lambda obj: -1 if obj["kind"] in FIRST_KINDS else places.get(key_of(obj)[::2], -1))
    return Setup(installed, _nodes_for(installed, None), installation.addons, assumptions)


def _nodes_for(objects: Sequence[Object], count: int | None) -> list[Object]:
    """The nodes have zones only if the manifests mention them."""
    has_zones = ZONE in json.dumps(objects, default=str)
    try:
        nodes = fit_nodes(ClusterShape(nodes=count, zones=None if has_zones else 1), [objects]).nodes
    except ManifestError as error:
        raise DraftError(str(error)) from None
    if has_zones:
        return nodes
    labelled = ({**node, "labels": without(node["labels"], (ZONE,))} for node in nodes)
    return [node if node["labels"] else without(node, ("labels",)) for node in labelled]


def _flow(mapping: Object) -> str:
    """A mapping as one line of YAML. The values of labels are quoted, because they may look like numbers."""
    fields = (f"{key}: {json.dumps(value) if isinstance(value, dict) else value}" for key, value in mapping.items())
    return "{" + ", ".join(fields) + "}"


def _without_default_namespace(obj: Object) -> Object:
    if obj["metadata"].get("namespace") != "default":
        return obj
    return {**obj, "metadata": without(obj["metadata"], ("namespace",))}


def format_time(seconds: float) -> str:
    """`30s`, `2m`, `2m30s`."""
    minutes, rest = divmod(round(seconds), 60)
    if not minutes:
        return f"{rest}s"
    return f"{minutes}m{rest}s" if rest else f"{minutes}m"

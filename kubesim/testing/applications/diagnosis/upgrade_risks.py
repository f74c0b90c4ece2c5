"""Warnings about the changes between two releases that the simulated upgrade cannot show as an outage."""

from collections.abc import Iterator

from kubesim.api.meta import field
from kubesim.api.stored import Object
from kubesim.testing.applications.diagnosis.risks import undeclared_probe_port
from kubesim.testing.applications.installing.upgrade_plan import UpgradePlan, uses_of_new_secrets
from kubesim.testing.applications.model.findings import Fix, Risk, WarningKind
from kubesim.testing.applications.model.ports import probed_ports

# Kind → why its removal is worth a warning, and the advice.
REMOVALS = {
    "Service": ("its clients lose their address", "Keep it until no client uses it."),
    "PersistentVolumeClaim": ("its data can be lost", "Keep it, or back up its volume first."),
}
ORPHANED_VOLUMES = ("no Pod uses its volumes afterwards", "Keep its name, or migrate the data.")


def upgrade_risks(plan: UpgradePlan) -> Iterator[Risk]:
    """All warnings about an upgrade."""
    for check in (_removals, replica_resets, _unknown_secrets, _unknown_service_accounts, _moved_probes):
        yield from check(plan)


def _removals(plan: UpgradePlan) -> Iterator[Risk]:
    """Warnings about what the upgrade takes away from clients and data, which the manifests do not show."""
    for subject in plan.deleted:
        obj = plan.old[subject]
        removal = ORPHANED_VOLUMES if field(obj, "spec.volumeClaimTemplates") else REMOVALS.get(obj["kind"])
        if removal is not None:
            summary = f"The upgrade deletes {subject}, so {removal[0]}"
            yield Risk(WarningKind.REMOVED, subject, summary, Fix(subject, "metadata.name", removal[1]))
    for subject in (each for each in plan.updated if plan.new[each]["kind"] == "Service"):
        remaining = _port_references(plan.new[subject])
        if gone := [each for each in _port_references(plan.old[subject]) if each not in remaining]:
            summary = f"{subject} no longer has the port {' or '.join(gone)}, which its clients may use"
            advice = "Add the new port beside the old one, and remove the old one when no client uses it."
            yield Risk(WarningKind.REMOVED, subject, summary, Fix(subject, "spec.ports", advice))


def _port_references(service: Object) -> list[str]:
    """The numbers and names by which clients can refer to the ports of a Service."""
    ports = field(service, "spec.ports") or ()
    return list(dict.fromkeys(str(port[key]) for port in ports for key in ("port", "name") if port.get(key)))


def replica_resets(plan: UpgradePlan) -> Iterator[Risk]:
    """A removed `spec.replicas` returns to its default, before an autoscaler can act."""
    for subject in plan.updated:
        before = field(plan.old[subject], "spec.replicas") or 0
        if before > 1 and field(plan.new[subject], "spec.replicas") is None:
            summary = f"The upgrade removes spec.replicas, which scales {subject} from {before} to 1"
            advice = "Keep the field, or upgrade while one replica is enough. An HPA scales up only afterwards."
            yield Risk(WarningKind.REMOVED, subject, summary, Fix(subject, "spec.replicas", advice))


def _unknown_secrets(plan: UpgradePlan) -> Iterator[Risk]:
    """Warnings about the Secrets that have to be created before the upgrade."""
    users = {secret: subject for subject, secret, previous in uses_of_new_secrets(plan) if not previous}
    for secret, subject in users.items():
        summary = f"{subject} now needs {secret}, which neither release has"
        fix = Fix(secret, "metadata.name", "Check the name, and create the Secret before the upgrade.")
        yield Risk(WarningKind.NEW_SECRET, secret, summary, fix)


def _unknown_service_accounts(plan: UpgradePlan) -> Iterator[Risk]:
    for subject, obj in plan.new.items():
        if obj["kind"] == "ServiceAccount" and subject in plan.supplied and subject not in plan.old:
            fix = Fix(subject, "metadata.name", "Check the name, and create the ServiceAccount before the upgrade.")
            summary = f"Pods now need {subject}, which neither release has"
            yield Risk(WarningKind.NEW_SERVICE_ACCOUNT, subject, summary, fix)


def _moved_probes(plan: UpgradePlan) -> Iterator[Risk]:
    """A probe that changes to a port that no container declares, once for each workload."""
    path = "spec.template.spec.containers"
    for subject in plan.updated:
        before = {each["name"]: probed_ports(each) for each in field(plan.old[subject], path) or ()}
        containers = field(plan.new[subject], path) or ()
        declared = [port.get("containerPort") for each in containers for port in each.get("ports") or ()]
        moved = [
            (each["name"], probe, port)
            for each in containers
            for probe, port in probed_ports(each).items()
            if declared and isinstance(port, int) and port not in declared
            if before.get(each["name"], {}).get(probe, port) != port
        ]
        if moved:
            yield undeclared_probe_port(subject, path, *moved[0])

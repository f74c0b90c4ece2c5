"""The admission webhooks that an application serves itself, and the fix for one that blocks Pods.

A webhook's program is assumed to accept every object. What is tested is whether Pods can be replaced while it is down,
so it is called only for Pods and ReplicaSets.
"""

import base64
from collections.abc import Iterator, Sequence
from contextlib import suppress

from kubesim.api.meta import field, with_fields
from kubesim.api.resources import MUTATING_WEBHOOKS, SERVICES, VALIDATING_WEBHOOKS
from kubesim.api.stored import Object
from kubesim.apiserver.admission.webhooks import FAILED
from kubesim.cluster import SimCluster
from kubesim.sim import subject_name
from kubesim.testing.applications.model.demands import MALFORMED
from kubesim.testing.applications.model.findings import Fix
from kubesim.why.statement import Statement

KINDS = ("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration")
CALLED_FOR = (("", "pods"), ("apps", "replicasets"))
CA_BUNDLE = base64.b64encode(b"placeholder").decode()  # The certificates of simulated programs are not verified.
EXCLUDE_OWN_PODS = (
    "While the webhook is down, the Pods that it matches cannot be created, so it must not match its own. Exclude its "
    "namespace, or set failurePolicy: Ignore."
)
SERVED = (
    "These webhooks are registered once the application serves them. They have valid certificates, are called only for "
    "Pods and ReplicaSets, and accept every object unchanged: {}."
)


def served_configuration(configuration: Object, objects: Sequence[Object]) -> Object | None:
    """A configuration as it is installed; None if none of its webhooks has its Service among the objects."""
    services = [_key(obj["metadata"]) for obj in objects if obj["kind"] == "Service"]
    with suppress(*MALFORMED):
        if served := [each for each in configuration["webhooks"] if _service_of(each) in services]:
            called = [
                {**with_fields(each, {"caBundle": CA_BUNDLE}, "clientConfig"), "rules": rules}
                for each in served
                if (rules := list(_rules_for_pods(each)))
            ]
            # It is installed even without webhooks, so that it replaces that of the previous release.
            return {**configuration, "webhooks": called}
    return None


def called_services(obj: Object) -> list[str]:
    """The Services, as NAMESPACE/NAME, that an installed webhook configuration calls; none for any other object."""
    return list(map(_service_of, obj["webhooks"])) if obj["kind"] in KINDS else []


def for_failed_webhook(cluster: SimCluster, reasons: Sequence[Statement]) -> Fix | None:
    """The fix if the API server rejects a request because it cannot call a webhook."""
    failed = [each.decision.values["webhook"] for each in reasons if each.decision and each.rule == FAILED.id]
    for configuration in (*cluster.all(MUTATING_WEBHOOKS), *cluster.all(VALIDATING_WEBHOOKS)):
        for webhook in (each for each in configuration.object.get("webhooks") or () if each["name"] in failed):
            subject = subject_name(configuration)
            service = cluster.get(SERVICES, _service_of(webhook))
            ports = [each["port"] for each in field(service.object, "spec.ports") or ()] if service else []
            if ports and field(webhook, "clientConfig.service.port") not in ports:
                return Fix(subject, "webhooks[].clientConfig.service.port", "Use a port of the webhook's Service.")
            return Fix(subject, "webhooks[].namespaceSelector", EXCLUDE_OWN_PODS)
    return None


def _key(reference: Object) -> str:
    return f"{reference.get('namespace')}/{reference.get('name')}"


def _service_of(webhook: Object) -> str:
    return _key(field(webhook, "clientConfig.service") or {})


def _rules_for_pods(webhook: Object) -> Iterator[Object]:
    for rule in webhook.get("rules") or ():
        for group, resource in CALLED_FOR:
            if {group, "*"} & {*rule["apiGroups"]} and {resource, f"{resource}/*", "*", "*/*"} & {*rule["resources"]}:
                yield {**rule, "apiGroups": [group], "resources": [resource]}

"""Checks with dry runs that adapting a workload hides nothing from validation and admission."""

from collections.abc import Iterator, Sequence
from contextlib import suppress

from kubesim.api.errors import ApiError
from kubesim.api.meta import field, with_fields
from kubesim.api.stored import Object
from kubesim.api.wire import Options
from kubesim.client.client import Client
from kubesim.importing.cluster.objects import resource_of
from kubesim.testing.applications.model.demands import MALFORMED

DRY_RUN = Options(dry_run=True, field_validation="Strict")
POD_NAME = "kubesim-dry-run"
ADAPTED = "kubesim.dev/adapted"  # The label that exempts an adapted workload from validating admission policies.
BINDING = "ValidatingAdmissionPolicyBinding"
TEMPLATES = ("spec.template", "spec.jobTemplate", "spec.jobTemplate.spec.template")


def with_policy_exemptions(originals: Sequence[Object], adapted: Sequence[Object]) -> list[Object]:
    """Lets the application's policies judge only the original workloads, because they may require a removed field."""
    if originals == adapted or not any(obj["kind"] == BINDING for obj in adapted):
        return list(adapted)
    return [_with_exemption(obj, is_adapted=obj != original) for original, obj in zip(originals, adapted, strict=True)]


def _with_exemption(obj: Object, *, is_adapted: bool) -> Object:
    with suppress(*MALFORMED):
        if obj["kind"] == BINDING:
            written = field(obj, "spec.matchResources.objectSelector.matchExpressions") or ()
            expressions = [*written, {"key": ADAPTED, "operator": "DoesNotExist"}]
            return with_fields(obj, {"matchExpressions": expressions}, "spec", "matchResources", "objectSelector")
        if is_adapted:
            templates = [path.split(".") for path in TEMPLATES if field(obj, path)]
            for path in ((), *templates):
                obj = with_fields(obj, {ADAPTED: "true"}, *path, "metadata", "labels")
    return obj


async def hides_rejection(client: Client, original: Object, adapted: Object) -> bool:
    """Whether the API server rejects the original workload or its Pods for a reason that the adapted one lacks."""
    error = await _first_error(client, original)
    return bool(error) and error != await _first_error(client, adapted)


async def _first_error(client: Client, workload: Object) -> str:
    for obj in _with_pod(workload):
        resource = resource_of(obj["kind"], obj["apiVersion"])
        if resource is None:
            return ""  # The installation reports the unknown kind.
        try:
            await client.create(resource, obj, options=DRY_RUN)
        except ApiError as error:
            if error.reason != "AlreadyExists":
                return error.message
    return ""


def _with_pod(workload: Object) -> Iterator[Object]:
    """The workload, and then a Pod as its controller creates it. The workload has to be valid by then."""
    yield workload
    template = field(workload, "spec.template") or field(workload, "spec.jobTemplate.spec.template")
    if not template:
        return
    volumes = {each["name"]: each for each in template["spec"].get("volumes") or ()}
    for claim in workload["spec"].get("volumeClaimTemplates") or ():
        name = field(claim, "metadata.name")
        volumes[name] = {"name": name, "persistentVolumeClaim": {"claimName": name}}
    metadata = {**(template.get("metadata") or {}), "name": POD_NAME, "namespace": workload["metadata"]["namespace"]}
    spec = with_fields(template["spec"], {"volumes": list(volumes.values())})
    yield {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}

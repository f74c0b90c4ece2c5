"""ServiceAccount: assigns a ServiceAccount to every Pod, and mounts its token.

A Pod without a serviceAccountName gets `default`. The Pod is rejected until that ServiceAccount exists, which is why
the first Pods in a new namespace may fail briefly. Unless automounting is off, the Pod gets a projected volume with a
token, the cluster's CA certificate and the namespace name, mounted into its containers. A ServiceAccount can restrict
its Pods to the Secrets that it lists.
Upstream: plugin/pkg/admission/serviceaccount.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from kubesim.api.meta import with_fields
from kubesim.api.resources import PODS, SERVICE_ACCOUNTS
from kubesim.api.services import MIRROR_POD
from kubesim.api.stored import Object
from kubesim.api.validation.field import show
from kubesim.api.validation.metadata import path_segment
from kubesim.apiserver.admission.plugin import CREATE, AdmissionPlugin, Attributes, Target
from kubesim.apiserver.explanation import Explanation
from kubesim.apiserver.kinds.core.service_account import ENFORCE_ANNOTATION
from kubesim.apiserver.validation.projections import TOKEN_PROJECTION
from kubesim.sim import Effect, Rule

DEFAULT_ACCOUNT = "default"
MOUNT_PATH = "/var/run/secrets/kubernetes.io/serviceaccount"
VOLUME_PREFIX = "kube-api-access-"
CONTAINER_LISTS = ("initContainers", "containers")


class ServiceAccount(AdmissionPlugin):
    """Sets a Pod's ServiceAccount and mounts its token."""

    name = "ServiceAccount"

    def handles(self, target: Target) -> bool:
        """New Pods."""
        return target == (CREATE, PODS, "")

    def mutate(self, attributes: Attributes) -> Object:
        """Sets the Pod's ServiceAccount, imagePullSecrets and token volume."""
        context = attributes.context
        obj = attributes.obj
        spec: Object = obj.get("spec") or {}
        if MIRROR_POD in (obj["metadata"].get("annotations") or {}):
            _check_mirror(attributes, spec)
            return obj
        name = spec.get("serviceAccountName") or spec.get("serviceAccount") or DEFAULT_ACCOUNT
        namespace = context.request.namespace
        account = self.lookup(SERVICE_ACCOUNTS, name, namespace)
        if account is None:
            reason = f"serviceaccount {show(name)} not found"
            if path_segment(name):
                reason = f"invalid resource name {show(name)}: [{' '.join(path_segment(name))}]"
            raise attributes.refuse(
                f"error looking up service account {namespace}/{name}: {reason}",
                Explanation(MISSING(account=name), (f"ServiceAccount {namespace}/{name}",)),
            )
        if (account.object["metadata"].get("annotations") or {}).get(ENFORCE_ANNOTATION) == "true":
            for problem in limit_secret_references(spec, account.object):
                raise attributes.refuse(problem)
        changes: dict[str, Any] = {"serviceAccountName": name, "serviceAccount": name}
        if account.object.get("imagePullSecrets") and not spec.get("imagePullSecrets"):
            changes["imagePullSecrets"] = account.object["imagePullSecrets"]
        if _should_automount(spec, account.object):
            changes |= _mount_token(spec, VOLUME_PREFIX + context.sim.chance.name_suffix())
        return with_fields(obj, changes, "spec")


def _check_mirror(attributes: Attributes, spec: Object) -> None:
    """A mirror Pod may not reference a ServiceAccount or Secrets."""
    if spec.get("serviceAccountName"):
        raise attributes.refuse("a mirror pod may not reference service accounts")
    if next(_secrets_of(spec), None) is not None:
        raise attributes.refuse("a mirror pod may not reference secrets")


def _secrets_of(spec: Object) -> Iterator[tuple[str, str]]:
    """The Secrets that a Pod refers to, each with the place of the reference."""
    for volume in spec.get("volumes") or ():
        if volume.get("secret"):
            yield "volume with", volume["secret"].get("secretName", "")
    for list_name, title in (("initContainers", "init container"), ("containers", "container")):
        for container in spec.get(list_name) or ():
            for variable in container.get("env") or ():
                source = (variable.get("valueFrom") or {}).get("secretKeyRef")
                if source:
                    where = f"{title} {container.get('name', '')} with envVar {variable.get('name', '')} referencing"
                    yield where, source.get("name", "")


def limit_secret_references(spec: Object, account: Object) -> Iterator[str]:
    """Yields an error for each Secret that the Pod references and its ServiceAccount does not list."""
    name = account["metadata"]["name"]
    listed = {each.get("name") for each in account.get("secrets") or ()}
    for where, secret in _secrets_of(spec):
        if secret not in listed:
            what = f'{where} secret.secretName="{secret}"'
            yield f"{what} is not allowed because service account {name} does not reference that secret"
    pull = {each.get("name") for each in account.get("imagePullSecrets") or ()}
    for index, each in enumerate(spec.get("imagePullSecrets") or ()):
        if each.get("name") not in pull:
            what = f'imagePullSecrets[{index}].name="{each.get("name", "")}"'
            yield f"{what} is not allowed because service account {name} does not reference that imagePullSecret"


def _should_automount(spec: Object, account: Object) -> bool:
    """The Pod's automountServiceAccountToken overrides the ServiceAccount's. The default is true."""
    for holder in (spec, account):
        if holder.get("automountServiceAccountToken") is not None:
            return bool(holder["automountServiceAccountToken"])
    return True


def _mount_token(spec: Object, volume: str) -> dict[str, Any]:
    """Returns the spec changes: the token volume, and a mount in every container that has none at that path."""
    changes: dict[str, Any] = {}
    mount = {"name": volume, "readOnly": True, "mountPath": MOUNT_PATH}
    needed = False
    for name in CONTAINER_LISTS:
        containers = spec.get(name)
        if not containers:
            continue
        changes[name] = [_with_mount(container, mount) for container in containers]
        needed = needed or any(new is not old for new, old in zip(changes[name], containers, strict=True))
    if not needed:
        return {}
    return {**changes, "volumes": [*(spec.get("volumes") or ()), _token_volume(volume)]}


def _with_mount(container: Object, mount: Object) -> Object:
    mounts = container.get("volumeMounts") or []
    if any(present.get("mountPath") == MOUNT_PATH for present in mounts):
        return container
    return {**container, "volumeMounts": [*mounts, mount]}


def _token_volume(name: str) -> Object:
    return {"name": name, "projected": TOKEN_PROJECTION}


MISSING = Rule(
    "admission.service-account-missing",
    Effect.REFUSES,
    brief="ServiceAccount {account} did not exist",
    text="The API server rejected a request to {verb} {target}, because ServiceAccount {account} did not exist in "
    "that namespace.",
    remedy="Create ServiceAccount {account} in the Pod's namespace, or change serviceAccountName.",
    controlled_by="spec.serviceAccountName",
)

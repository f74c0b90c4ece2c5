"""ServiceAccount: assigns a ServiceAccount to every Pod, and mounts its token.

A Pod without a serviceAccountName gets `default`. A controller creates that ServiceAccount in each new namespace, so
the plugin waits for it for one to two seconds before it rejects the Pod. Unless automounting is off, the Pod gets a
projected volume with a token, the cluster's CA certificate and the namespace name, mounted into its containers. A
ServiceAccount can restrict its Pods to the Secrets that it lists.
Upstream: plugin/pkg/admission/serviceaccount. Left out: waiting when an ephemeral container is added.
"""

import asyncio
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Any

import msgspec

from kubesim.api.errors import ApiError
from kubesim.api.meta import with_fields
from kubesim.api.pod_references import PROJECTED_TOKEN, api_references
from kubesim.api.resources import PODS, SERVICE_ACCOUNTS
from kubesim.api.services import MIRROR_POD
from kubesim.api.stored import Object, Stored
from kubesim.api.validation.field import show
from kubesim.api.validation.metadata import path_segment
from kubesim.api.views import Pod
from kubesim.apiserver.admission.plugin import CREATE, UPDATE, AdmissionPlugin, Attributes, Target
from kubesim.apiserver.explanation import Explanation
from kubesim.apiserver.kinds.core.service_account import ENFORCE_ANNOTATION
from kubesim.apiserver.validation.projections import TOKEN_PROJECTION
from kubesim.flags.values import TRUE
from kubesim.sim import Effect, Rule

DEFAULT_ACCOUNT = "default"
DEFAULT_ACCOUNT_ATTEMPTS = 10
RETRY_MILLISECONDS = range(100, 200)  # One request uses the same interval for all its attempts.
MOUNT_PATH = "/var/run/secrets/kubernetes.io/serviceaccount"
VOLUME_PREFIX = "kube-api-access-"
CONTAINER_LISTS = ("initContainers", "containers")
CONTAINER_TITLES = {
    "initContainers": "init container",
    "containers": "container",
    "ephemeralContainers": "ephemeral container",
}
MIRROR_PROBLEMS = {
    "serviceaccounts": "a mirror pod may not reference service accounts",
    "secrets": "a mirror pod may not reference secrets",
    PROJECTED_TOKEN: "a mirror pod may not use ServiceAccountToken volume projections",
}


class ServiceAccount(AdmissionPlugin):
    """Sets a Pod's ServiceAccount and mounts its token."""

    name = "ServiceAccount"

    def handles(self, target: Target) -> bool:
        """New Pods and new ephemeral containers."""
        return target in ((CREATE, PODS, ""), (UPDATE, PODS, "ephemeralcontainers"))

    def mutate(self, attributes: Attributes) -> Object:
        """Sets the Pod's ServiceAccount, imagePullSecrets and token volume."""
        context = attributes.context
        obj = attributes.obj
        spec: Object = obj.get("spec") or {}
        if attributes.old is not None:
            if MIRROR_POD not in (attributes.old["metadata"].get("annotations") or {}):  # Validation rejects those.
                requested = {"ephemeralContainers": spec.get("ephemeralContainers")}
                self._check_ephemeral_containers(attributes, attributes.old["spec"] | requested)
            return obj
        if MIRROR_POD in (obj["metadata"].get("annotations") or {}):
            _check_mirror(attributes)
            return obj
        name = _account_name(spec)
        account = self._get_service_account(attributes, name)
        for problem in limit_secret_references(spec, account.object, CONTAINER_LISTS):
            raise attributes.refuse(problem)
        changes: dict[str, Any] = {"serviceAccountName": name, "serviceAccount": name}
        if account.object.get("imagePullSecrets") and not spec.get("imagePullSecrets"):
            changes["imagePullSecrets"] = account.object["imagePullSecrets"]
        if _should_automount(spec, account.object):
            changes |= _mount_token(spec, VOLUME_PREFIX + context.sim.chance.name_suffix())
        return with_fields(obj, changes, "spec")

    async def wait_for_dependency(self, attributes: Attributes, /) -> bool:
        """Waits for the ServiceAccount `default`, if the Pod needs it. Any other is looked up only once."""
        context = attributes.context
        find = partial(self.lookup, SERVICE_ACCOUNTS, DEFAULT_ACCOUNT, context.request.namespace)
        is_mirror = MIRROR_POD in (attributes.obj["metadata"].get("annotations") or {})
        if is_mirror or _account_name(attributes.obj.get("spec") or {}) != DEFAULT_ACCOUNT or find() is not None:
            return False
        retry_seconds = context.sim.chance.stream("service-account-admission").choice(RETRY_MILLISECONDS) / 1000
        for _ in range(DEFAULT_ACCOUNT_ATTEMPTS - 1):
            await asyncio.sleep(retry_seconds)
            if find() is not None:
                return True
        return False

    def _check_ephemeral_containers(self, attributes: Attributes, spec: Object) -> None:
        if not spec.get("serviceAccountName"):
            namespace = attributes.context.request.namespace
            raise attributes.refuse(f"no service account specified for pod {namespace}/{attributes.name}")
        account = self._get_service_account(attributes, spec["serviceAccountName"])
        only_ephemeral = {"ephemeralContainers": spec.get("ephemeralContainers")}
        for problem in limit_secret_references(only_ephemeral, account.object, ("ephemeralContainers",)):
            raise ApiError(problem)  # Upstream also returns 500, not 403.

    def _get_service_account(self, attributes: Attributes, name: str) -> Stored:
        namespace = attributes.context.request.namespace
        account = self.lookup(SERVICE_ACCOUNTS, name, namespace)
        if account is None:
            reason = f"serviceaccount {show(name)} not found"
            if path_segment(name):
                reason = f"invalid resource name {show(name)}: [{' '.join(path_segment(name))}]"
            raise attributes.refuse(
                f"error looking up service account {namespace}/{name}: {reason}",
                Explanation(MISSING(account=name), (f"ServiceAccount {namespace}/{name}",)),
            )
        return account


def _account_name(spec: Object) -> str:
    return str(spec.get("serviceAccountName") or spec.get("serviceAccount") or DEFAULT_ACCOUNT)


def _check_mirror(attributes: Attributes) -> None:
    """A mirror Pod may not reference a ServiceAccount or Secrets."""
    for kind in api_references(msgspec.convert(attributes.obj, Pod).spec):
        if kind in MIRROR_PROBLEMS:
            raise attributes.refuse(MIRROR_PROBLEMS[kind])


def _secrets_of(spec: Object, container_lists: Sequence[str]) -> Iterator[tuple[str, str]]:
    """The Secrets that a Pod refers to, each with the place of the reference."""
    for volume in spec.get("volumes") or ():
        if volume.get("secret"):
            yield "volume with", volume["secret"].get("secretName", "")
    for list_name in container_lists:
        title = CONTAINER_TITLES[list_name]
        for container in spec.get(list_name) or ():
            for variable in container.get("env") or ():
                source = (variable.get("valueFrom") or {}).get("secretKeyRef")
                if source:
                    where = f"{title} {container.get('name', '')} with envVar {variable.get('name', '')} referencing"
                    yield where, source.get("name", "")
            for entry in container.get("envFrom") or ():
                if (source := entry.get("secretRef")) is not None:
                    yield f"{title} {container.get('name', '')} with envFrom referencing", source.get("name", "")


def limit_secret_references(spec: Object, account: Object, container_lists: Sequence[str]) -> Iterator[str]:
    """Yields an error for each of the Pod's Secrets that its ServiceAccount does not list, if it enforces that."""
    if (account["metadata"].get("annotations") or {}).get(ENFORCE_ANNOTATION) not in TRUE:
        return
    name = account["metadata"]["name"]
    listed = {each.get("name") for each in account.get("secrets") or ()}
    for where, secret in _secrets_of(spec, container_lists):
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


def _mount_token(spec: Object, new_name: str) -> dict[str, Any]:
    """Returns the spec changes: the token volume, and a mount in every container that has none at that path."""
    changes: dict[str, Any] = {}
    volumes = spec.get("volumes") or ()
    existing = next((each["name"] for each in volumes if each.get("name", "").startswith(VOLUME_PREFIX)), "")
    mount = {"name": existing or new_name, "readOnly": True, "mountPath": MOUNT_PATH}
    needed = False
    for name in CONTAINER_LISTS:
        containers = spec.get(name)
        if not containers:
            continue
        changes[name] = [_with_mount(container, mount) for container in containers]
        needed = needed or any(new is not old for new, old in zip(changes[name], containers, strict=True))
    if not needed:
        return {}
    if not existing:
        changes["volumes"] = [*volumes, _token_volume(new_name)]
    return changes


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

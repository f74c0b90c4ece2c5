"""Finds a Pod's references to API objects. Static Pods and their mirror Pods must not have any.

Upstream: HasAPIObjectReference in pkg/api/pod/util.go. Left out: the references of network volumes.
"""

from __future__ import annotations

from kubesim.api.views import PodSpec

PROJECTED_TOKEN = "serviceaccounts (via projected volumes)"


def api_reference(spec: PodSpec) -> str:
    """The first kind of API object that the Pod refers to, or ""."""
    return next(iter(api_references(spec)), "")


def api_references(spec: PodSpec) -> list[str]:
    """The kinds of API objects that the Pod refers to, as error messages name them."""
    containers = (*spec.containers, *spec.init_containers)
    values = {kind for container in containers for each in container.env for kind in each.value_from or ()}
    env_from = [each for container in containers for each in container.env_from]
    sources = [source for volume in spec.volumes for source in (volume.projected or {}).get("sources") or ()]
    projected = {kind for source in sources for kind in source}
    reads_secret = "secretKeyRef" in values or any(each.secret_ref for each in env_from)
    reads_config_map = "configMapKeyRef" in values or any(each.config_map_ref for each in env_from)
    mounts_secret = "secret" in projected or any(volume.secret for volume in spec.volumes)
    mounts_config_map = "configMap" in projected or any(volume.config_map for volume in spec.volumes)
    needs = {
        "serviceaccounts": spec.service_account_name,
        "secrets": spec.image_pull_secrets or reads_secret or mounts_secret,
        "configmaps": reads_config_map or mounts_config_map,
        "resourceclaims": spec.resource_claims,
        PROJECTED_TOKEN: "serviceAccountToken" in projected,
        "csidrivers (via CSI volumes)": any(volume.csi for volume in spec.volumes),
        "persistentvolumeclaims": any(volume.persistent_volume_claim for volume in spec.volumes),
        "persistentvolumeclaims (via ephemeral volumes)": any(volume.ephemeral for volume in spec.volumes),
    }
    return [name for name, is_needed in needs.items() if is_needed]

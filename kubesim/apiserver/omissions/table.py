"""The omissions that a user can trigger through the API: one table for warnings, `why` and the manual.

A row belongs here only if it changes a result that a user can observe, and if an ordinary manifest does not match it.
Upstream has no counterpart.
"""

from collections.abc import Callable
from typing import Any, NamedTuple

from kubesim.api.stored import Object

POD = "Pod"  # Its rows also apply to Pod templates, and its `containers` include the init containers.
CLAIM = "PersistentVolumeClaim"  # Its rows also apply to the PVC templates of StatefulSets and ephemeral volumes.
NGINX = "nginx.ingress.kubernetes.io/"
NGINX_SIMULATED = ("rewrite-target", "use-regex", "ssl-redirect", "force-ssl-redirect", "backend-protocol")
NGINX_CONFIG_MAPS = ("ingress-nginx-controller", "tcp-services", "udp-services")
NETWORK_DISK_DRIVER = "disk.csi.kubesim.dev"
REMOTE_VOLUMES = (
    "iscsi|fc|cephfs|rbd|glusterfs|flexVolume|flocker|quobyte|scaleIO|storageos|portworxVolume|cinder|"
    "awsElasticBlockStore|gcePersistentDisk|azureDisk|azureFile|vsphereVolume|photonPersistentDisk"
)
NO_DEVICES = "no device is allocated, and a Pod waits only until the ResourceClaims that it names exist"
NO_NFS_SERVER = "the server is not contacted, so the mount always succeeds and shows only what Pods wrote to that path"
NO_DATA_SOURCE = "nothing is cloned or restored, and the volume starts empty"
NO_ENFORCEMENT = "the profile must exist on the node, but it restricts nothing"


class Omission(NamedTuple):
    """A field that kubesim does not act on.

    In `path`, `a[]` is each item of a list, `a|b` is either field, and `*` is each key of a map. An empty path is the
    whole object. The row matches if a value there is set and `applies` accepts it; for `*`, that value is the key.
    """

    kind: str
    path: str
    effect: str  # What happens instead, as a clause that follows "is not simulated:".
    applies: Callable[[Any, Object], bool] = lambda _value, _obj: True
    only: str = ""  # `applies` in words.
    title: str = ""  # The subject in the manual, if `path` is not readable enough.
    is_partial: bool = False  # Whether the field has some of its effects.

    @property
    def negation(self) -> str:
        """The words before "simulated"."""
        return "not fully" if self.is_partial else "not"


def _is_other_nginx_annotation(key: str, _ingress: Object) -> bool:
    return key.startswith(NGINX) and key.removeprefix(NGINX) not in NGINX_SIMULATED


def _is_named(obj: Object, namespace: str, *names: str) -> bool:
    return obj["metadata"].get("namespace") == namespace and obj["metadata"].get("name") in names


def _has_more_server_blocks(corefile: str, config_map: Object) -> bool:
    if not _is_named(config_map, "kube-system", "coredns"):
        return False
    depth = blocks = 0
    for line in corefile.splitlines():
        for word in line.partition("#")[0].split():
            blocks += word == "{" and depth == 0
            depth += (word == "{") - (word == "}")
    return blocks > 1


OMISSIONS = (
    Omission(POD, "spec.hostPID", "the containers do not see the node's processes"),
    Omission(POD, "spec.setHostnameAsFQDN", "`hostname` prints the short name"),
    Omission(POD, "spec.resourceClaims", NO_DEVICES),
    Omission(POD, "spec.containers[].volumeDevices", "the block device does not appear in the container"),
    Omission(
        POD,
        f"spec.volumes[].{REMOTE_VOLUMES}|csi",
        "no storage server or driver is contacted, and the volume behaves like an emptyDir",
        title="`spec.volumes[].csi`, `iscsi` and the other network volumes",
    ),
    Omission(POD, "spec.volumes[].nfs", NO_NFS_SERVER, is_partial=True),
    Omission(
        POD,
        "spec.volumes[].projected.sources[].clusterTrustBundle.signerName",
        "no bundle is published for this signer; the API server's CA is in the ConfigMap kube-root-ca.crt",
        lambda signer, _: signer == "kubernetes.io/kube-apiserver-serving",
        only="`kubernetes.io/kube-apiserver-serving`",
    ),
    *(
        Omission(POD, f"{owner}.securityContext.{profile}.localhostProfile", NO_ENFORCEMENT, is_partial=True)
        for owner in ("spec", "spec.containers[]")
        for profile in ("seccompProfile", "appArmorProfile")
    ),
    Omission(
        POD,
        "metadata.annotations.*",
        "traffic is not limited",
        lambda key, _: key in ("kubernetes.io/ingress-bandwidth", "kubernetes.io/egress-bandwidth"),
        title="the annotations `kubernetes.io/ingress-bandwidth` and `egress-bandwidth`",
    ),
    Omission(
        "RuntimeClass",
        "handler",
        "its Pods run like any other, even if no node has this handler",
        lambda handler, _: handler != "runc",
        only="other than `runc`",
    ),
    Omission(
        "PersistentVolume",
        f"spec.{REMOTE_VOLUMES}",
        "no storage server is contacted, so the mount always succeeds, and the volume starts empty",
        title="`spec.iscsi` and the other network volumes",
    ),
    Omission("PersistentVolume", "spec.nfs", NO_NFS_SERVER, is_partial=True),
    Omission(
        "PersistentVolume",
        "spec.csi",
        "the driver is not called, so the volume starts empty, or is never attached if a CSIDriver requires that",
        lambda source, _: source.get("driver") != NETWORK_DISK_DRIVER,
        only="of a driver other than that of the addon `network-disk`",
    ),
    Omission(CLAIM, "spec.dataSource", NO_DATA_SOURCE, only="(or `dataSourceRef`, which is copied to it)"),
    Omission(CLAIM, "spec.dataSourceRef", NO_DATA_SOURCE, lambda _, obj: obj["kind"] != CLAIM, only="in a template"),
    Omission(
        "VolumeAttributesClass", "parameters", "a bound volume is not modified when its PVC changes to this class"
    ),
    Omission(
        "Ingress",
        "metadata.annotations.*",
        "the ingress controller routes requests as if this annotation were absent",
        _is_other_nginx_annotation,
        title=f"the annotations `{NGINX}…` other than {', '.join(f'`{name}`' for name in NGINX_SIMULATED)}",
    ),
    Omission(
        "ConfigMap",
        "data",
        "the ingress controller does not read this ConfigMap",
        lambda _, obj: _is_named(obj, "ingress-nginx", *NGINX_CONFIG_MAPS),
        only=f"of {', '.join(f'`{name}`' for name in NGINX_CONFIG_MAPS)} in `ingress-nginx`",
    ),
    Omission(
        "ConfigMap",
        "data.Corefile",
        "CoreDNS reads only the server block of the root zone, so stub domains have no effect",
        _has_more_server_blocks,
        only="of `kube-system/coredns`, with more than one server block",
        is_partial=True,
    ),
    Omission(
        "Service",
        "metadata.annotations.*",
        "MetalLB assigns `spec.loadBalancerIP` or the first free address, and never shares one",
        lambda key, _: key.startswith(("metallb.universe.tf/", "metallb.io/")),
        title="the annotations `metallb.universe.tf/…` and `metallb.io/…`",
    ),
    Omission("IPAddress", "", "it does not reserve the address, and Services have no IPAddress objects"),
    Omission(
        "HorizontalPodAutoscaler",
        "spec.metrics[].external.metric.selector",
        "the addon custom-metrics has one value for each metric name, whatever the labels",
    ),
    Omission("ResourceClaim", "", NO_DEVICES),
    Omission("ResourceClaimTemplate", "", "no ResourceClaims are created from it"),
    Omission("ResourceSlice", "", "its devices are never allocated"),
    Omission("DeviceClass", "", "its devices are never allocated"),
    Omission("DeviceTaintRule", "", "no device is tainted, no Pod is evicted, and its status stays empty"),
    Omission("StorageVersionMigration", "", "no objects are rewritten, and its status stays empty"),
    Omission(
        "PriorityLevelConfiguration",
        "spec.limited",
        "requests are classified, but never queued or rejected",
        is_partial=True,
    ),
    Omission(
        "CustomResourceDefinition",
        "spec.conversion.webhook",
        "the webhook is called, but server-side apply does not track a field across versions that rename it",
        lambda _, obj: sum(bool(version.get("served")) for version in obj["spec"]["versions"]) > 1,
        only="with several served versions",
        is_partial=True,
    ),
    Omission("ValidatingAdmissionPolicy", "spec.auditAnnotations", "they do not appear in the audit log"),
    Omission(
        "CertificateSigningRequest",
        "spec.signerName",
        "a kubelet's request is not approved automatically; use `kubectl certificate approve`",
        lambda signer, _: signer == "kubernetes.io/kube-apiserver-client-kubelet",
        only="`kubernetes.io/kube-apiserver-client-kubelet`",
        is_partial=True,
    ),
    Omission(
        "Secret",
        "type",
        "the API server does not accept bootstrap tokens",
        lambda type_, _: type_ == "bootstrap.kubernetes.io/token",
        only="`bootstrap.kubernetes.io/token`",
    ),
)

"""Describes Pod volumes, PersistentVolumes, PersistentVolumeClaims and StorageClasses."""

import re

from kubesim.api.quantity import milli
from kubesim.kubectl.describe.lines import (
    ANNOTATION_BYTES_MAX,
    NONE,
    UNSET,
    Context,
    Fields,
    Lines,
    bracketed,
    column,
    given,
    go_bool,
    head,
    indented,
    labels,
    labels_and_annotations,
    labels_in_line,
    names,
    phase,
    probed_conditions,
    section,
    truncate,
    typed_reference,
)

MOUNT = "mount on the host that shares a pod's lifetime)"
AZURE = "mount on the host and bind mount to the pod)"
DISK = "(a Persistent Disk resource in"
# For each volume source: its description, and the fields to show. A field's title is its capitalized name unless one is
# given (`Title=field`, with `_` for a space). A field with `+` is shown only for a PersistentVolume.
# In kubectl's order of precedence: a volume that a claim template replaces is not validated, so it can have several.
SOURCES = {
    "hostPath": ("HostPath (bare host directory volume)", "path HostPathType=type"),
    "emptyDir": ("EmptyDir (a temporary directory that shares a pod's lifetime)", "medium sizeLimit"),
    "gcePersistentDisk": (
        f"GCEPersistentDisk {DISK} Google Compute Engine)",
        "PDName=pdName fsType partition readOnly",
    ),
    "awsElasticBlockStore": (f"AWSElasticBlockStore {DISK} AWS)", "volumeID fsType partition readOnly"),
    "gitRepo": ("GitRepo (a volume that is pulled from git when the pod is created)", "repository revision"),
    "secret": ("Secret (a volume populated by a Secret)", "secretName optional"),
    "configMap": ("ConfigMap (a volume populated by a ConfigMap)", "name optional"),
    "nfs": ("NFS (an NFS mount that lasts the lifetime of a pod)", "server path readOnly"),
    "iscsi": (
        "ISCSI (an ISCSI Disk resource that is attached to a kubelet's host machine and then exposed to the pod)",
        "targetPortal IQN=iqn lun iscsiInterface fsType readOnly portals DiscoveryCHAPAuth=chapAuthDiscovery "
        "SessionCHAPAuth=chapAuthSession secretRef initiatorName",
    ),
    "glusterfs": (f"Glusterfs (a Glusterfs {MOUNT}", "EndpointsName=endpoints +endpointsNamespace path readOnly"),
    "persistentVolumeClaim": (
        "PersistentVolumeClaim (a reference to a PersistentVolumeClaim in the same namespace)",
        "claimName readOnly",
    ),
    "ephemeral": (
        "EphemeralVolume (an inline specification for a volume that gets created and deleted with the pod)",
        "",
    ),
    "rbd": (
        f"RBD (a Rados Block Device {MOUNT}",
        "CephMonitors=monitors RBDImage=image fsType RBDPool=pool RadosUser=user keyring secretRef readOnly",
    ),
    "quobyte": (f"Quobyte (a Quobyte {MOUNT}", "registry volume readOnly"),
    "downwardAPI": ("DownwardAPI (a volume populated by information about the pod)", ""),
    "azureDisk": (f"AzureDisk (an Azure Data Disk {AZURE}", "diskName diskURI kind fsType cachingMode readOnly"),
    "vsphereVolume": (f"vSphereVolume {DISK} vSphere)", "volumePath fsType storagePolicyName"),
    "cinder": (f"Cinder {DISK} OpenStack)", "volumeID fsType readOnly secretRef"),
    "photonPersistentDisk": (f"PhotonPersistentDisk {DISK} photon platform)", "pdID fsType"),
    "portworxVolume": ("PortworxVolume (a Portworx Volume resource)", "volumeID"),
    "scaleIO": (
        "ScaleIO (a persistent volume backed by a block device in ScaleIO)",
        "gateway system Protection_Domain=protectionDomain Storage_Pool=storagePool Storage_Mode=storageMode "
        "volumeName +SecretName=secretRef.name +SecretNamespace=secretRef.namespace fsType readOnly",
    ),
    "cephfs": (f"CephFS (a CephFS {MOUNT}", "monitors path user secretFile secretRef readOnly"),
    "storageos": ("StorageOS (a StorageOS Persistent Disk resource)", "volumeName volumeNamespace fsType readOnly"),
    "fc": ("FC (a Fibre Channel disk)", "targetWWNs LUN=lun fsType readOnly"),
    "azureFile": (f"AzureFile (an Azure File Service {AZURE}", "secretName +secretNamespace shareName readOnly"),
    "flexVolume": (
        "FlexVolume (a generic volume resource that is provisioned/attached using an exec based plugin)",
        "driver fsType secretRef readOnly options",
    ),
    "flocker": ("Flocker (a Flocker volume mounted by the Flocker agent)", "datasetName datasetUUID"),
    "projected": ("Projected (a volume that contains injected data from multiple sources)", ""),
    "csi": (
        "CSI (a Container Storage Interface (CSI) volume source)",
        "driver fsType +volumeHandle readOnly volumeAttributes",
    ),
    "image": ("Image (a container image or OCI artifact)", "reference pullPolicy"),
    "local": ("LocalVolume (a persistent volume backed by local storage on a node)", "path"),
}
TITLES = {"fsType": "FSType:", "iscsiInterface": "ISCSIInterface"}  # Upstream has no colon after the second.
IF_MISSING = {"partition": "0", "lun": NONE, "initiatorName": NONE, "type": NONE, "endpointsNamespace": UNSET}
BEFORE_KEY = re.compile(r"^[\w:]*\t(?! )", re.MULTILINE)
ACCESS_MODES = {"ReadWriteOnce": "RWO", "ReadOnlyMany": "ROX", "ReadWriteMany": "RWX", "ReadWriteOncePod": "RWOP"}
DEFAULT_CLASS = ("storageclass.kubernetes.io/is-default-class", "storageclass.beta.kubernetes.io/is-default-class")


def volumes(spec: Fields, *, is_template: bool) -> Lines:
    """The volumes of a Pod."""
    yield "  " * is_template + ("Volumes:" if spec.volumes else f"Volumes:\t{NONE}")
    for volume in spec.volumes:
        yield f"  {' ' * is_template}{volume.name}:"
        yield from _source(volume, is_persistent=False)


def _source(holder: Fields, *, is_persistent: bool) -> Lines:
    kind = next((name for name in SOURCES if name in holder), None)
    if kind is None:
        yield "  <unknown>"
        return
    source, (words, shown) = getattr(holder, kind), SOURCES[kind]
    yield f"    Type:\t{words}"
    for each in shown.split():
        if is_persistent or not each.startswith("+"):
            own, _, name = each.removeprefix("+").rpartition("=")
            title = TITLES.get(name) or f"{own.replace('_', ' ') or name[0].upper() + name[1:]}:"
            yield f"    {title}\t{_source_field(source, name, is_persistent=is_persistent)}"
    yield from indented(_source_parts(kind, source), "    ")


def _source_field(source: Fields, name: str, *, is_persistent: bool) -> str:
    """One field, as Go prints its type."""
    found = getattr(source, name)
    match name:
        case "readOnly" | "optional" | "chapAuthDiscovery" | "chapAuthSession":
            return go_bool(found)
        case "monitors" | "portals":
            return bracketed(found)
        case "targetWWNs":
            return ", ".join(found)
        case "options":
            return "map" + bracketed(f"{key}:{value}" for key, value in found.pairs())
        case "sizeLimit":
            return str(found) if found and milli(found) > 0 else UNSET
        case "volumeAttributes":
            pairs = (truncate(f"{key}={value}", ANNOTATION_BYTES_MAX) for key, value in found.pairs())
            return "\n        \t".join(indented(pairs, "    ")) or NONE
        case "secretRef" if name not in source:
            return "nil"
        case "secretRef" if is_persistent:
            return f"&SecretReference{{Name:{found.name},Namespace:{found.namespace},}}"
        case "secretRef":
            return f"&LocalObjectReference{{Name:{found.name},}}"
        case "secretRef.name" | "secretRef.namespace":
            return str(getattr(source.secretRef, name.partition(".")[2]))
    return str(source.get(name, IF_MISSING.get(name, "")))


def _source_parts(kind: str, source: Fields) -> Lines:
    if kind == "downwardAPI":
        yield "Items:"
        for item in source.items:
            yield f"  {item.fieldRef.fieldPath or item.resourceFieldRef.resource} -> {item.path}"
    elif claim := source.volumeClaimTemplate:
        yield f"StorageClass:\t{_class_of(claim)}"
        yield f"Volume:\t{claim.spec.volumeName}"
        # Upstream indents each key again here, but not the further lines of a value.
        yield from (BEFORE_KEY.sub(r"\g<0>    ", line) for line in labels_and_annotations(claim))
        yield from _claimed(claim)
    for part in source.sources:
        if named := part.secret or part.configMap:
            yield f"{'Secret' if part.secret else 'ConfigMap'}Name:\t{named.name}"
            yield f"Optional:\t{go_bool(named.optional)}"
        elif "downwardAPI" in part:
            yield "DownwardAPI:\ttrue"
        yield from given(part.serviceAccountToken, expirationSeconds="TokenExpirationSeconds")


def persistent_volume(obj: Fields, context: Context) -> Lines:
    """A PersistentVolume."""
    spec = obj.spec
    yield from head(obj)
    yield f"Finalizers:\t{bracketed(obj.metadata.finalizers)}"
    yield f"StorageClass:\t{_class_of(obj)}"
    yield f"Status:\t{phase(obj, context)}"
    yield f"Claim:\t{spec.claimRef.namespace}/{spec.claimRef.name}" if "claimRef" in spec else "Claim:\t"
    yield f"Reclaim Policy:\t{spec.persistentVolumeReclaimPolicy}"
    yield f"Access Modes:\t{_access_modes(spec)}"
    yield from given(spec, volumeMode="VolumeMode")
    yield f"Capacity:\t{spec.capacity.storage or 0}"
    terms = spec.nodeAffinity.required.nodeSelectorTerms
    yield "Node Affinity:\t\n  Required Terms:\t" if terms else f"Node Affinity:\t{NONE}"
    for number, term in enumerate(terms):
        yield column(f"    Term {number}", map(_requirement, term.matchExpressions), below="    ")
    yield f"Message:\t{obj.status.message}"
    yield "Source:"
    yield from _source(spec, is_persistent=True)


def persistent_volume_claim(obj: Fields, context: Context) -> Lines:
    """A PersistentVolumeClaim and the Pods that use it, by name or as an ephemeral volume."""
    yield from names(obj)
    yield f"StorageClass:\t{_class_of(obj)}"
    yield f"Status:\t{phase(obj, context)}"
    yield f"Volume:\t{obj.spec.volumeName}"
    yield from labels_and_annotations(obj)
    yield f"Finalizers:\t{bracketed(obj.metadata.finalizers)}"
    yield from _claimed(obj)
    owners = [owner.uid for owner in obj.metadata.ownerReferences]
    users = []
    for pod in context.related["pods"]:
        uses = sum(volume.persistentVolumeClaim.claimName == obj.metadata.name for volume in pod.spec.volumes)
        users += [pod.metadata.name] * (uses or pod.metadata.uid in owners)
    yield column("Used By", sorted(users))
    yield from probed_conditions(obj, context, "lastProbeTime")


def _claimed(claim: Fields) -> Lines:
    is_bound = bool(claim.spec.volumeName)
    yield f"Capacity:\t{claim.status.capacity.get('storage', 0) if is_bound else ''}"
    yield f"Access Modes:\t{_access_modes(claim.status) if is_bound else ''}"
    yield from given(claim.spec, volumeMode="VolumeMode")
    yield from typed_reference("DataSource", claim.spec.dataSource)


def claim_templates(templates: list[Fields]) -> Lines:
    """The volumeClaimTemplates of a StatefulSet."""
    yield "Volume Claims:" if templates else f"Volume Claims:\t{NONE}"
    for claim in templates:
        yield f"  Name:\t{claim.metadata.name}"
        yield f"  StorageClass:\t{_class_of(claim)}"
        yield labels("  Labels", claim.metadata.labels)
        yield labels("  Annotations", claim.metadata.annotations)
        yield f"  Capacity:\t{claim.spec.resources.requests.get('storage', '<default>')}"
        yield f"  Access Modes:\t{bracketed(claim.spec.accessModes)}"


def storage_class(obj: Fields, _: Context) -> Lines:
    """A StorageClass."""
    is_default = any(obj.metadata.annotations.get(key) == "true" for key in DEFAULT_CLASS)
    yield from names(obj)
    yield f"IsDefaultClass:\t{'Yes' if is_default else 'No'}"
    yield f"Annotations:\t{labels_in_line(obj.metadata.annotations)}"
    yield f"Provisioner:\t{obj.provisioner}"
    yield f"Parameters:\t{labels_in_line(obj.parameters)}"
    yield f"AllowVolumeExpansion:\t{obj.get('allowVolumeExpansion')}"
    yield from section("MountOptions", obj.mountOptions) if obj.mountOptions else [f"MountOptions:\t{NONE}"]
    yield from given(obj, reclaimPolicy="ReclaimPolicy", volumeBindingMode="VolumeBindingMode")
    if obj.allowedTopologies:
        yield "AllowedTopologies:\t"
    for number, term in enumerate(obj.allowedTopologies):
        yield column(f"  Term {number}", map(_requirement, term.matchLabelExpressions), below="  ")


def volume_attributes_class(obj: Fields, _: Context) -> Lines:
    """A VolumeAttributesClass."""
    yield from names(obj)
    yield f"Annotations:\t{labels_in_line(obj.metadata.annotations)}"
    yield f"DriverName:\t{obj.driverName}"
    yield f"Parameters:\t{labels_in_line(obj.parameters)}"


def csi_node(obj: Fields, context: Context) -> Lines:
    """A CSINode: the CSI drivers of a node."""
    yield from head(obj)
    yield f"CreationTimestamp:\t{context.date(obj.metadata.creationTimestamp)}"
    yield "Spec:\n  Drivers:" if obj.spec.drivers else "Spec:"
    for driver in obj.spec.drivers:
        yield f"    {driver.name}:\n      Node ID:\t{driver.nodeID}"
        yield from indented(section("Allocatables", given(driver.allocatable, count="Count")), "      ")
        if driver.topologyKeys:
            yield f"      Topology Keys:\t{bracketed(driver.topologyKeys)}"


def _class_of(obj: Fields) -> str:
    return str(obj.metadata.annotations.get("volume.beta.kubernetes.io/storage-class", obj.spec.storageClassName))


def _access_modes(holder: Fields) -> str:
    return ",".join(short for mode, short in ACCESS_MODES.items() if mode in holder.accessModes)


def _requirement(of: Fields) -> str:
    return f"{of.key} {of.get('operator', 'in').lower()}" + (f" [{', '.join(of.values)}]" if of.values else "")

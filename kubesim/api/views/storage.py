"""Storage classes, CSI drivers and the attachment of volumes to nodes.

Upstream: k8s.io/api/storage/v1/types.go.
"""

from kubesim.api.views.base import View
from kubesim.api.views.meta import ApiObject


class StorageClass(ApiObject, frozen=True):
    """Describes how to provision volumes."""

    provisioner: str = ""
    volume_binding_mode: str = ""


class CSIDriverSpec(View, frozen=True):
    """Whether volumes of a driver have to be attached; None means yes."""

    attach_required: bool | None = None


class CSIDriver(ApiObject, frozen=True):
    """A CSI volume driver."""

    spec: CSIDriverSpec = CSIDriverSpec()


class VolumeError(View, frozen=True):
    """Why a volume could not be attached."""

    message: str = ""


class VolumeAttachmentSource(View, frozen=True):
    """The volume to attach."""

    persistent_volume_name: str = ""


class VolumeAttachmentSpec(View, frozen=True):
    """Which volume to attach to which node."""

    node_name: str = ""
    source: VolumeAttachmentSource = VolumeAttachmentSource()


class VolumeAttachmentStatus(View, frozen=True):
    """Whether the volume is attached, or the error."""

    attach_error: VolumeError | None = None
    attached: bool = False


class VolumeAttachment(ApiObject, frozen=True):
    """Asks a CSI driver to attach a volume to a node."""

    spec: VolumeAttachmentSpec = VolumeAttachmentSpec()
    status: VolumeAttachmentStatus = VolumeAttachmentStatus()

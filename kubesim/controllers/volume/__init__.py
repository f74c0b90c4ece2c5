"""The storage controllers: they bind, attach, expand and protect PersistentVolumes (PVs) and their claims (PVCs).

Start with `persistent_volume_controller.py`, and then read `attach_detach_controller.py`.
`provisioner.py` and `host_path.py` create volumes; they are not part of kube-controller-manager.
Upstream: pkg/controller/volume.
"""

from kubesim.controllers.volume.attach_detach_controller import AttachDetachController
from kubesim.controllers.volume.attributes_class_protection import AttributesClassProtectionController
from kubesim.controllers.volume.ephemeral_controller import EphemeralVolumeController
from kubesim.controllers.volume.expand_controller import ExpandController
from kubesim.controllers.volume.persistent_volume_controller import PersistentVolumeBinder
from kubesim.controllers.volume.protection_controllers import ClaimProtectionController, VolumeProtectionController

__all__ = [
    "AttachDetachController",
    "AttributesClassProtectionController",
    "ClaimProtectionController",
    "EphemeralVolumeController",
    "ExpandController",
    "PersistentVolumeBinder",
    "VolumeProtectionController",
]

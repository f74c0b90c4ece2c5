"""Which fields of PVCs and PersistentVolumes may change."""

from typing import Any

import pytest

from kubesim.api.errors import InvalidError
from kubesim.api.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES
from kubesim.api.stored import Object
from kubesim.sim import Simulation

CLAIM: Object = {
    "metadata": {"name": "data"},
    "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}, "storageClassName": "s"},
}
VOLUME: Object = {
    "metadata": {"name": "disk"},
    "spec": {"accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"}, "hostPath": {"path": "/a"}},
}


async def test_a_rejected_pvc_update_shows_the_diff_of_the_spec(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(PERSISTENT_VOLUME_CLAIMS, CLAIM)
        with pytest.raises(InvalidError) as refusal:
            await api.patch(PERSISTENT_VOLUME_CLAIMS, "data", {"spec": {"storageClassName": "x"}})
        lines = str(refusal.value).splitlines()
        assert lines[0].endswith("except resources.requests and volumeAttributesClassName for bound claims")
        assert lines[2:] == [
            "   }",
            "  },",
            '  "VolumeName": "",',
            '- "StorageClassName": "s",',
            '+ "StorageClassName": "x",',
            '  "VolumeMode": "Filesystem",',
            '  "DataSource": null,',
            '  "DataSourceRef": null,',
        ]


async def test_a_bound_pvc_may_grow_but_not_shrink(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        made = (await api.create(PERSISTENT_VOLUME_CLAIMS, CLAIM)).object
        status = {"phase": "Bound", "capacity": {"storage": "1Gi"}}
        await api.update(PERSISTENT_VOLUME_CLAIMS, {**made, "status": status}, subresource="status")
        patch = {"spec": {"resources": {"requests": {"storage": "1Mi"}}}}
        with pytest.raises(InvalidError, match="storage: Forbidden: field can not be less than"):
            await api.patch(PERSISTENT_VOLUME_CLAIMS, "data", patch)


async def test_the_source_of_a_pv_is_immutable_but_its_capacity_is_not(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(PERSISTENT_VOLUMES, VOLUME)
        with pytest.raises(InvalidError, match="persistentvolumesource is immutable after creation"):
            await api.patch(PERSISTENT_VOLUMES, "disk", {"spec": {"hostPath": {"path": "/b"}}})
        with pytest.raises(InvalidError, match='Unsupported value: "Never": supported values: "Delete", "Recycle"'):
            await api.patch(PERSISTENT_VOLUMES, "disk", {"spec": {"persistentVolumeReclaimPolicy": "Never"}})
        await api.patch(PERSISTENT_VOLUMES, "disk", {"spec": {"capacity": {"storage": "2Gi"}}})

"""Whether a new Pod of a database has the old one's data."""

import pytest

from kubesim.drafts.setup import set_up
from kubesim.drafts.storage import Storage, storage_of
from kubesim.drafts.trial import installed
from kubesim.sim import run
from kubesim.testing.applications.model.workloads import Workload
from tests.drafts.applications import database, manifest

DATA = "/var/lib/postgresql/data"
SIZE = {"storage": "1Gi"}
CLAIM = {"persistentVolumeClaim": {"claimName": "data"}}


@pytest.mark.parametrize(
    ("volume", "path", "class_name", "storage"),
    [
        (CLAIM, "/docker-entrypoint-initdb.d", None, Storage.CONTAINER),
        ({"emptyDir": {}}, DATA, None, Storage.EMPTY_DIR),
        ({"hostPath": {"path": "/data"}}, DATA, None, Storage.HOST_PATH),
        (CLAIM, DATA, None, Storage.CLAIM),
        (CLAIM, DATA, "manual", Storage.HOST_PATH),
    ],
)
def test_the_volume_at_the_data_decides(volume, path, class_name, storage):
    objects = database(volumeMounts=[{"name": "data", "mountPath": path}])
    objects[0]["spec"]["template"]["spec"]["volumes"] = [{"name": "data", **volume}]
    shared = {"accessModes": ["ReadWriteOnce"]} | ({"storageClassName": class_name} if class_name else {})
    objects.append(manifest("PersistentVolumeClaim", "data", spec=shared | {"resources": {"requests": SIZE}}))
    if class_name:
        objects.append(
            manifest("PersistentVolume", "data", spec=shared | {"capacity": SIZE, "hostPath": {"path": "/a"}})
        )
    setup = set_up(objects)

    async def found():
        async with installed(setup) as scenario_run:
            await scenario_run.cluster.run_for(30)
            return storage_of(scenario_run.cluster, Workload("Deployment", "default", "db"), setup.objects)

    assert run(found) is storage

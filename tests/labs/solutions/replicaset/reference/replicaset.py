"""A ReplicaSet controller with informers, expectations and leader election."""

import threading
import time
import uuid

from expectations import Expectations
from informer import Informer
from kubernetes import client, config
from kubernetes.leaderelection import electionconfig, leaderelection
from kubernetes.leaderelection.resourcelock.leaselock import LeaseLock

RESYNC_SECONDS = 30
RETRY_SECONDS = 2


class Controller:
    def __init__(self):
        self.core = client.CoreV1Api()
        self.apps = client.AppsV1Api()
        self.expectations = Expectations()

    def run(self):
        changed = threading.Event()
        pods = Informer(self.core.list_pod_for_all_namespaces, changed)
        replica_sets = Informer(self.apps.list_replica_set_for_all_namespaces, changed)
        while True:
            changed.wait(RESYNC_SECONDS)
            changed.clear()
            if not self.reconcile_all(replica_sets.objects(), pods.objects()):
                time.sleep(RETRY_SECONDS)  # A failed write may have taken effect. Let its event arrive.
                changed.set()

    def reconcile_all(self, replica_sets, pods):
        """Returns whether all requests succeeded."""
        active = [pod for pod in pods if is_active(pod)]
        self.expectations.observe(active)
        succeeded = True
        for replica_set in replica_sets:
            owned = [pod for pod in active if is_controlled_by(pod, replica_set)]
            try:
                if self.expectations.are_met(replica_set) and not replica_set.metadata.deletion_timestamp:
                    self.scale(replica_set, owned)
                self.update_status(replica_set, owned)
            except Exception as error:
                print(f"cannot reconcile {replica_set.metadata.name}:", getattr(error, "status", error))
                succeeded = False
        return succeeded

    def scale(self, replica_set, pods):
        namespace = replica_set.metadata.namespace
        for _ in range(replica_set.spec.replicas - len(pods)):
            pod = self.core.create_namespaced_pod(namespace, new_pod(replica_set))
            self.expectations.expect(replica_set, pod, is_active=True)
        for pod in sorted(pods, key=is_ready, reverse=True)[replica_set.spec.replicas :]:
            self.core.delete_namespaced_pod(pod.metadata.name, namespace)
            self.expectations.expect(replica_set, pod, is_active=False)

    def update_status(self, replica_set, pods):
        ready = sum(is_ready(pod) for pod in pods)
        status = {
            "replicas": len(pods),
            "fullyLabeledReplicas": len(pods),
            "readyReplicas": ready,
            "availableReplicas": ready,
            "observedGeneration": replica_set.metadata.generation,
        }
        stored = self.apps.api_client.sanitize_for_serialization(replica_set.status)
        if any(stored.get(field, 0) != value for field, value in status.items()):
            metadata = replica_set.metadata
            self.apps.patch_namespaced_replica_set_status(metadata.name, metadata.namespace, {"status": status})


def new_pod(replica_set):
    owner = client.V1OwnerReference(
        api_version="apps/v1",
        kind="ReplicaSet",
        name=replica_set.metadata.name,
        uid=replica_set.metadata.uid,
        controller=True,
        block_owner_deletion=True,
    )
    template = replica_set.spec.template
    metadata = client.V1ObjectMeta(
        generate_name=f"{replica_set.metadata.name}-",
        labels=template.metadata.labels,
        annotations=template.metadata.annotations,
        owner_references=[owner],
    )
    return client.V1Pod(metadata=metadata, spec=template.spec)


def is_active(pod):
    return not pod.metadata.deletion_timestamp and pod.status.phase not in ("Succeeded", "Failed")


def is_ready(pod):
    return any(each.type == "Ready" and each.status == "True" for each in pod.status.conditions or ())


def is_controlled_by(pod, replica_set):
    return any(each.controller and each.uid == replica_set.metadata.uid for each in pod.metadata.owner_references or ())


def main():
    config.load_kube_config()
    election = electionconfig.Config(
        LeaseLock("my-replicaset", "kube-system", identity=uuid.uuid4()),
        lease_duration=15,
        renew_deadline=8,
        retry_period=4,
        onstarted_leading=Controller().run,
        onstopped_leading=lambda: print("lost the Lease"),
    )
    # The controller runs in a daemon thread, so it ends with the program when this call returns.
    leaderelection.LeaderElection(election).run()


if __name__ == "__main__":
    main()

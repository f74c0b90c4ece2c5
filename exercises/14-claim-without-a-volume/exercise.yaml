apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: claim-without-a-volume
spec:
  title: A wiki that waits for its disk
  question: |
    "The wiki is Pending. There is plenty of CPU and memory, so what is it waiting for? It came with its manifests from
    the cloud, where it had a fast disk. Any disk will do here, with 2 GiB. There is nothing on it yet."
  cluster:
    nodes: 1
    addons: [default-storageclass, storage-provisioner]
  steps:
    - at: 0s
      kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: persistentvolumeclaim/wiki
        where:
          status.phase: Bound
          status.capacity.storage: {atLeast: 2Gi}
      say: The claim wiki has a volume of 2 GiB
    - now:
        get: deployment/wiki
        where:
          status.availableReplicas: 1
          spec.template.spec.volumes[data].persistentVolumeClaim.claimName: wiki
          spec.template.spec.containers[0].image: example.com/wiki:1
          spec.template.spec.containers[0].volumeMounts[data].mountPath: /data
      say: The wiki is available, and writes to it
  hints:
    - "`kubectl describe pod` says what the scheduler misses. It is no node."
    - "`kubectl describe pvc wiki` says who should make the volume. Is there such a StorageClass?"
    - The class of a claim cannot be changed once it is made. Without data on it, the claim can be made anew.
    - Delete the claim, and create it again with `storageClassName` standard, or without that field.
  solution:
    - delete pvc wiki
    - apply -f solution.yaml
  because: |
    A claim names a StorageClass, and the provisioner of that class makes the volume. Nobody provides "premium-ssd"
    here, so the claim waits for ever, and the Pod with it.
  otherSolutions:
    - say: A volume of that class, made by hand
      run: >-
        echo '{apiVersion: v1, kind: PersistentVolume, metadata: {name: disk}, spec: {storageClassName: premium-ssd,
        capacity: {storage: 5Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /data/wiki}}}' | kubectl apply -f -
    - say: A larger claim
      run: kubectl delete pvc wiki && sed s/2Gi/3000Mi/ solution.yaml | kubectl apply -f -
  mistakes:
    - say: An emptyDir in place of the claim
      run: >-
        kubectl patch deployment/wiki -p 'spec: {template: {spec: {volumes: [{name: data, persistentVolumeClaim: null,
        emptyDir: {}}]}}}'
      misses: The wiki is
    - say: A claim that is too small
      run: kubectl delete pvc wiki && sed s/2Gi/2Mi/ solution.yaml | kubectl apply -f -
      misses: The claim

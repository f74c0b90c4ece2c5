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
    - command:
        run: >-
          volume=$(kubectl get deployment wiki -o jsonpath='{..volumeMounts[?(@.mountPath=="/data")].name}');
          claim=$(kubectl get deployment wiki -o jsonpath="{..volumes[?(@.name=='$volume')]..claimName}");
          kubectl get pvc "${claim:-none}" -o json
        where:
          status.phase: Bound
          status.capacity.storage: {atLeast: 2Gi}
      say: The claim that is mounted at /data has a volume of 2 GiB
    - now:
        get: deployment/wiki
        where:
          status.availableReplicas: 1
          status.unavailableReplicas: {exists: false}
          spec.template.spec.containers[0].image: example.com/wiki:1
          spec.template.spec.containers[0].volumeMounts: {some: {mountPath: /data, readOnly: {not: true}}}
          spec.template.spec.volumes: {some: {persistentVolumeClaim.claimName: {exists: true}}}
      say: The wiki is available, and can write to it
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
    - say: A second claim
      run: >-
        echo '{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: pages}, spec: {accessModes:
        [ReadWriteOnce], resources: {requests: {storage: 2Gi}}}}' | kubectl apply -f - && kubectl patch deployment/wiki
        -p 'spec: {template: {spec: {volumes: [{name: data, persistentVolumeClaim: {claimName: pages}}]}}}'
  mistakes:
    - say: An emptyDir in place of the claim
      run: >-
        kubectl patch deployment/wiki -p 'spec: {template: {spec: {volumes: [{name: data, persistentVolumeClaim: null,
        emptyDir: {}}]}}}'
      misses: The wiki is
    - say: A claim that is too small
      run: kubectl delete pvc wiki && sed s/2Gi/2Mi/ solution.yaml | kubectl apply -f -
      misses: The claim

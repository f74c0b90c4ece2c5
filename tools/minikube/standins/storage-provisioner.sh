#!/bin/sh
# Replaces minikube's storage provisioner: creates a hostPath PersistentVolume for each of its PersistentVolumeClaims,
# and deletes released volumes whose reclaim policy is Delete. It records no Events.
PROVISIONER=k8s.io/minikube-hostpath

provision() {
  fields='{.status.phase} {.metadata.namespace} {.metadata.name} {.metadata.uid} {.spec.resources.requests.storage}'
  fields="$fields {.spec.accessModes} {.spec.storageClassName}"
  fields="$fields {.metadata.annotations.volume\.kubernetes\.io/storage-provisioner}"
  kubectl get pvc --all-namespaces --watch -o jsonpath="$fields"'{"\n"}' |
    while read -r phase namespace name uid size modes class provisioner; do
      [ "$phase $provisioner" = "Pending $PROVISIONER" ] || continue
      path=/tmp/hostpath-provisioner/$namespace/$name
      mkdir -p -m 777 "$path"
      kubectl create --validate=false -f - <<END
apiVersion: v1
kind: PersistentVolume
metadata:
  name: pvc-$uid
  annotations: {pv.kubernetes.io/provisioned-by: $PROVISIONER}
spec:
  accessModes: $modes
  capacity: {storage: "$size"}
  claimRef: {apiVersion: v1, kind: PersistentVolumeClaim, namespace: "$namespace", name: "$name", uid: "$uid"}
  hostPath: {path: "$path"}
  persistentVolumeReclaimPolicy: $(kubectl get storageclass "$class" -o jsonpath='{.reclaimPolicy}')
  storageClassName: "$class"
END
    done
}

reclaim() {
  fields='{.status.phase} {.spec.persistentVolumeReclaimPolicy} {.metadata.name} {.spec.hostPath.path}'
  fields="$fields {.metadata.annotations.pv\.kubernetes\.io/provisioned-by}"
  kubectl get pv --watch -o jsonpath="$fields"'{"\n"}' |
    while read -r phase policy name path provisioner; do
      [ "$phase $policy $provisioner" = "Released Delete $PROVISIONER" ] || continue
      rm -rf "$path"
      kubectl delete pv "$name" --ignore-not-found --wait=false
    done
}

trap exit TERM
while sleep 1; do provision; done &
while sleep 1; do reclaim; done &
wait

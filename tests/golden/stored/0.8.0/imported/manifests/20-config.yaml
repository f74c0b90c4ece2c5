apiVersion: v1
kind: Secret
metadata:
  name: settings
  namespace: default
stringData: {}
type: Opaque
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata:
  name: gpu
  namespace: default
spec: {}

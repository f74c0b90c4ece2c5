apiVersion: v1
kind: ConfigMap
metadata: {name: c10, labels: {app: a, example.com/tier: front}}
data: {size: 1Gi}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: c9, labels: {app: b}}
data: {size: 500Mi, more: x}

apiVersion: v1
kind: Namespace
metadata:
  name: autoneg-system
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: autoneg
  namespace: autoneg-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: autoneg-manager-role
rules:
- apiGroups:
  - ''
  resources:
  - services
  verbs:
  - get
  - list
  - watch
  - update
  - patch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: autoneg-manager-rolebinding
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: autoneg-manager-role
subjects:
- kind: ServiceAccount
  name: default
  namespace: autoneg-system
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: autoneg-controller-manager
  namespace: autoneg-system
spec:
  selector:
    matchLabels:
      app: autoneg-controller-manager
  template:
    metadata:
      labels:
        app: autoneg-controller-manager
    spec:
      containers:
      - name: main
        image: example/autoneg:1
      serviceAccountName: autoneg

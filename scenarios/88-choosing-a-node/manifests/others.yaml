apiVersion: v1
kind: Pod
metadata:
  name: report
spec:
  nodeName: node-1
  terminationGracePeriodSeconds: 2
  containers:
    - name: idle
      image: busybox:1.36
      command: [sleep, infinity]
      resources:
        requests: {cpu: 2, memory: 4Gi}
---
apiVersion: v1
kind: Pod
metadata:
  name: backup
spec:
  nodeName: node-1
  terminationGracePeriodSeconds: 2
  containers:
    - name: idle
      image: busybox:1.36
      command: [sleep, infinity]
      resources:
        requests: {cpu: 1500m, memory: 1Gi}
---
apiVersion: v1
kind: Pod
metadata:
  name: mail
spec:
  nodeName: node-2
  terminationGracePeriodSeconds: 2
  containers:
    - name: idle
      image: busybox:1.36
      command: [sleep, infinity]
      resources:
        requests: {cpu: 1, memory: 2Gi}
---
apiVersion: v1
kind: Pod
metadata:
  name: search
spec:
  nodeName: node-3
  terminationGracePeriodSeconds: 2
  containers:
    - name: idle
      image: busybox:1.36
      command: [sleep, infinity]
      resources:
        requests: {cpu: 2, memory: 4Gi}
---
apiVersion: v1
kind: Pod
metadata:
  name: queue
spec:
  nodeName: node-4
  terminationGracePeriodSeconds: 2
  containers:
    - name: idle
      image: busybox:1.36
      command: [sleep, infinity]
      resources:
        requests: {cpu: 1, memory: 2Gi}

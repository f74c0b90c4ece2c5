apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: zookeeper
spec:
  replicas: 1
  selector:
    matchLabels:
      app: zookeeper
  template:
    metadata:
      labels:
        app: zookeeper
    spec:
      containers:
      - name: zookeeper
        image: quay.io/strimzi/kafka:0.29.0-kafka-3.0.0
        command:
        - sh
        - -c
        - set -e; echo Detected Zookeeper ID 1; mkdir -p /var/lib/zookeeper/data; sleep 3600
        volumeMounts:
        - name: data
          mountPath: /var/lib/zookeeper
  serviceName: zookeeper
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes:
      - ReadWriteOnce
      resources:
        requests:
          storage: 1Gi
      storageClassName: network-disk
---
apiVersion: v1
kind: Service
metadata:
  name: zookeeper
spec:
  selector:
    app: zookeeper
  ports:
  - port: 2181
  clusterIP: None

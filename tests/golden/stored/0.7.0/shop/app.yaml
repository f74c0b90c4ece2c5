apiVersion: apps/v1
kind: Deployment
metadata:
  name: frontend
spec:
  selector:
    matchLabels:
      app: frontend
  template:
    metadata:
      labels:
        app: frontend
      annotations:
        kubesim.dev/behavior: '{"calls": ["backend:5000"]}'
    spec:
      containers:
      - name: frontend
        image: w-frontend
        imagePullPolicy: IfNotPresent
        ports:
        - containerPort: 3000
        env:
        - name: API_URL
          value: http://backend:5000
      enableServiceLinks: false
---
apiVersion: v1
kind: Service
metadata:
  name: frontend
spec:
  selector:
    app: frontend
  ports:
  - port: 3000
  type: NodePort
---
apiVersion: v1
kind: Secret
metadata:
  name: backend
stringData:
  DATABASE_URL: postgres://shop:secret@db:5432/shop
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: backend
spec:
  selector:
    matchLabels:
      app: backend
  template:
    metadata:
      labels:
        app: backend
      annotations:
        kubesim.dev/behavior: '{"calls": ["db:5432"]}'
    spec:
      initContainers:
      - name: wait-for-db
        image: busybox:1.37
        command: [sh, -c, until nc -z -w 2 db 5432; do sleep 1; done]
      containers:
      - name: backend
        image: w-backend
        imagePullPolicy: IfNotPresent
        ports:
        - containerPort: 5000
        env:
        - name: DATABASE_URL
          valueFrom:
            secretKeyRef:
              name: backend
              key: DATABASE_URL
      enableServiceLinks: false
---
apiVersion: v1
kind: Service
metadata:
  name: backend
spec:
  selector:
    app: backend
  ports:
  - port: 5000
  type: NodePort
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: db-data
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 1Gi
---
apiVersion: v1
kind: Secret
metadata:
  name: db
stringData:
  POSTGRES_PASSWORD: secret
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: db
spec:
  selector:
    matchLabels:
      app: db
  strategy:
    type: Recreate
  template:
    metadata:
      labels:
        app: db
    spec:
      containers:
      - name: db
        image: postgres:16
        ports:
        - containerPort: 5432
        env:
        - name: POSTGRES_USER
          value: shop
        - name: POSTGRES_PASSWORD
          valueFrom:
            secretKeyRef:
              name: db
              key: POSTGRES_PASSWORD
        readinessProbe:
          exec:
            command: [sh, -c, pg_isready -U shop]
          periodSeconds: 5
          timeoutSeconds: 30
        volumeMounts:
        - name: db-data
          mountPath: /var/lib/postgresql/data
      volumes:
      - name: db-data
        persistentVolumeClaim:
          claimName: db-data
      enableServiceLinks: false
---
apiVersion: v1
kind: Service
metadata:
  name: db
spec:
  selector:
    app: db
  ports:
  - port: 5432

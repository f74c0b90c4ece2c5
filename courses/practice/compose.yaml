apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: compose
spec:
  title: From Docker Compose to Kubernetes
  tags: [Docker Compose, Deployment, Service, PVC, Secret]
  guided: true
  inParts: true
  question: |
    ## Write a Compose file

    Most applications consist of several containers. This Compose file describes a frontend and a database:

    ```sh
    mkdir -p first-class
    cat > first-class/docker-compose.yml <<'END'
    services:
      frontend:
        image: nginx:1.27
        ports: ["8080:80"]
      db:
        image: postgres:16
        environment: {POSTGRES_PASSWORD: secret}
        volumes: [db-data:/var/lib/postgresql/data]
    volumes:
      db-data:
    END
    ```

    ## Convert it

    Docker Compose runs these containers on one machine. Kubernetes runs them across many nodes. Look at the
    equivalent manifests, then apply them:

    ```sh
    kubesim compose convert first-class/docker-compose.yml
    kubesim compose up first-class/docker-compose.yml
    kubectl get deployments,pods,services,pvc
    ```

    ## Look at the result

    Each Compose service became a Deployment, which keeps its Pods running, and a Service, which gives them a stable DNS
    name. The volume became a PersistentVolumeClaim (PVC), which is a request for storage. The password is in a Secret:

    ```sh
    kubectl get secret db -o yaml
    kubectl get secret db -o jsonpath='{.data.POSTGRES_PASSWORD}' | base64 -d
    ```
  cluster:
    addons: [default-storageclass, storage-provisioner]
  expect:
    - now: {get: deployment/frontend, where: {status.availableReplicas: 1}}
      say: The frontend is available
    - now: {get: deployment/db, where: {status.availableReplicas: 1}}
      say: The database is available
  hints:
    - Paste the whole first block at once, including the line END.
  because: A manifest declares the desired state. Kubernetes continuously works to make the actual state match it.
  ask:
    question: Who can read the password in that Secret?
    choices:
      - text: Only the database
        say: You just read it yourself.
      - text: Anyone with permission to read the Secret
        right: true
        say: base64 is an encoding, not encryption.

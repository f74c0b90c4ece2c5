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

    Docker Compose runs several containers on one machine. These commands write a Compose file with two containers, a
    frontend and a database:

    ```sh
    mkdir -p first-class
    cat > first-class/docker-compose.yml <<'END'
    services:
      frontend:
        image: nginx:1.27
        ports: ["8080:80"]
      db:
        image: postgres:16
        environment:
          POSTGRES_PASSWORD: secret
        volumes: [db-data:/var/lib/postgresql/data]
    volumes:
      db-data:
    END
    ```

    **Watch:** The file is written. Nothing has changed in the cluster yet.

    ## Convert it

    Kubernetes does not read Compose files. This command converts the file to manifests, and applies them:

    ```sh
    kubesim compose up first-class/docker-compose.yml
    ```

    **Watch:** Six objects are created. Each container gets a Deployment, which keeps its Pod running, and a Service,
    which gives it a stable DNS name. The two notes at the start of the output are not errors.

    ## Find the database's storage

    The files of a container are lost when its Pod is deleted. So the database's volume became a *PersistentVolumeClaim*
    (PVC), which is a request for storage that outlives a Pod. Wait for the database, and inspect its PVC:

    ```sh
    kubectl rollout status deploy/db
    kubectl describe pvc db-data | head -5
    ```

    **Watch:** The status of `db-data` is Bound: the cluster has provided a volume for it.

    ## Read the password

    The database's password is in a *Secret*, which stores it encoded as base64. Print only that field
    (`jsonpath`), and decode it:

    ```sh
    kubectl get secret db -o jsonpath='{.data}'; echo
    echo c2VjcmV0 | base64 -d; echo
    ```

    **Watch:** The stored value `c2VjcmV0` is the password `secret`.
  cluster:
    addons: [default-storageclass, storage-provisioner]
  expect:
    - now: {get: deployment/frontend, where: {status.availableReplicas: 1}}
      say: The frontend is available
    - now: {get: deployment/db, where: {status.availableReplicas: 1}}
      say: The database is available
  hints:
    - "`kubesim compose convert first-class/docker-compose.yml` prints the manifests of the six objects."
  because: A manifest declares the desired state. Kubernetes continuously works to make the actual state match it.
  ask:
    question: Who can read the password in that Secret?
    choices:
      - text: Only the database
        say: You just read it yourself.
      - text: Anyone with permission to read the Secret
        right: true
        say: base64 is an encoding, not encryption.

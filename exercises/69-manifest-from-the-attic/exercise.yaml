apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: manifest-from-the-attic
spec:
  title: An old manifest no longer applies
  tags: [apiVersion, API deprecation, Deployment, Ingress]
  question: |
    "We want to put the museum's site online again at http://node-1/, with all of its pages. museum.yaml worked in 2018,
    but now kubectl reports `no matches for kind`. Please update the file for the current Kubernetes version, and apply
    it."
  cluster:
    nodes: 1
    addons: [ingress]
  until: 10s
  gives:
    museum.yaml: |
      apiVersion: extensions/v1beta1
      kind: Deployment
      metadata:
        name: museum
      spec:
        template:
          metadata:
            labels: {app: museum}
          spec:
            containers:
              - name: web
                image: nginx:1.27
      ---
      apiVersion: v1
      kind: Service
      metadata:
        name: museum
      spec:
        selector: {app: museum}
        ports:
          - port: 80
      ---
      apiVersion: extensions/v1beta1
      kind: Ingress
      metadata:
        name: museum
      spec:
        rules:
          - http:
              paths:
                - path: /
                  backend:
                    serviceName: museum
                    servicePort: 80
  checkDurability: true
  expect:
    - request: {from: outside, to: "http://node-1/index.html"}
      say: External clients get a response from http://node-1/index.html
    - file:
        path: museum.yaml
        where:
          apiVersion: apps/v1
          kind: Deployment
          spec.selector: {exists: true}
      say: The Deployment in the file uses the current API
    - file:
        path: museum.yaml
        where:
          apiVersion: networking.k8s.io/v1
          kind: Ingress
          spec.rules[0].http.paths[0].pathType: {not: Exact}
          anyOf:
            - spec.rules[0].http.paths[0].backend.service.name: museum
            - spec.defaultBackend.service.name: museum
      say: The Ingress in the file uses the current API
  hints:
    - "`kubectl api-resources` shows the API group and version in which each kind is served."
    - Some fields have changed too. A Deployment now requires a selector. For the Ingress, see
      `kubectl explain ingress.spec.rules.http.paths`.
    - "`kubectl create ingress museum --rule='/*=museum:80' --dry-run=client -o yaml` prints an Ingress in the current
      format."
  files:
    museum.yaml: |
      apiVersion: apps/v1
      kind: Deployment
      metadata:
        name: museum
      spec:
        replicas: 1
        selector:
          matchLabels: {app: museum}
        template:
          metadata:
            labels: {app: museum}
          spec:
            containers:
              - name: web
                image: nginx:1.27
      ---
      apiVersion: v1
      kind: Service
      metadata:
        name: museum
      spec:
        selector: {app: museum}
        ports:
          - port: 80
      ---
      apiVersion: networking.k8s.io/v1
      kind: Ingress
      metadata:
        name: museum
      spec:
        rules:
          - http:
              paths:
                - path: /
                  pathType: Prefix
                  backend:
                    service:
                      name: museum
                      port: {number: 80}
  script: kubectl apply -f museum.yaml
  because: |
    Beta API versions are deprecated and later removed. extensions/v1beta1 was removed for Deployments in Kubernetes
    1.16, and for Ingresses in 1.22. Objects in a cluster remain available through the new version, but you must update
    your manifests yourself. The API server returns deprecation warnings for several releases before a removal.
  otherSolutions:
    - say: The file is regenerated with kubectl
      run: >-
        { kubectl create deployment museum --image=nginx:1.27 -o yaml; echo ---; kubectl expose deployment museum
        --port=80 -o yaml; echo ---; kubectl create ingress museum --rule='/*=museum:80' -o yaml; } > museum.yaml
    - say: A default backend
      run: >-
        { kubectl create deployment museum --image=nginx:1.27 -o yaml; echo ---; kubectl expose deployment museum
        --port=80 -o yaml; echo ---; kubectl create ingress museum --default-backend=museum:80 -o yaml; } > museum.yaml
  mistakes:
    - say: The objects are created, but the file is not updated
      run: >-
        kubectl create deployment museum --image=nginx:1.27 && kubectl expose deployment museum --port=80 && kubectl
        create ingress museum --rule='/*=museum:80'
      misses: The Deployment in the file
    - say: The path type Exact
      run: >-
        { kubectl create deployment museum --image=nginx:1.27 -o yaml; echo ---; kubectl expose deployment museum
        --port=80 -o yaml; echo ---; kubectl create ingress museum --rule=/=museum:80 -o yaml; } > museum.yaml
      misses: External clients get

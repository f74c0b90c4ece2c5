apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: manifest-from-the-attic
spec:
  title: A manifest from 2018
  question: |
    "The museum's site is to be shown again. museum.yaml worked when we last used it, and now kubectl finds `no matches
    for kind`. Surely there still are Deployments? Bring the file up to date, and apply it."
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
      say: Visitors get http://node-1/index.html
    - file:
        path: museum.yaml
        where:
          apiVersion: apps/v1
          kind: Deployment
          spec.selector: {exists: true}
      say: The file has a Deployment of today
    - file:
        path: museum.yaml
        where:
          apiVersion: networking.k8s.io/v1
          kind: Ingress
          anyOf:
            - spec.rules[0].http.paths[0].backend.service.name: museum
            - spec.defaultBackend.service.name: museum
      say: It has an Ingress of today
  hints:
    - "`kubectl api-resources` says in which group and version each kind is served today."
    - >-
      Fields have changed, too. A Deployment needs a selector now; see `kubectl explain ingress.spec.rules.http.paths`
      for the rest.
    - "`kubectl create ingress museum --rule='/*=museum:80' --dry-run=client -o yaml` prints an Ingress of today."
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
    Beta versions are deprecated and then removed: this one for Deployments in 1.16, for Ingresses in 1.22. Objects in a
    cluster are converted when it is upgraded, files are not. The apiserver warns some releases ahead.
  otherSolutions:
    - say: kubectl writes the file anew
      run: >-
        { kubectl create deployment museum --image=nginx:1.27 -o yaml; echo ---; kubectl expose deployment museum
        --port=80 -o yaml; echo ---; kubectl create ingress museum --rule='/*=museum:80' -o yaml; } > museum.yaml
    - say: A default backend
      run: >-
        { kubectl create deployment museum --image=nginx:1.27 -o yaml; echo ---; kubectl expose deployment museum
        --port=80 -o yaml; echo ---; kubectl create ingress museum --default-backend=museum:80 -o yaml; } > museum.yaml
  mistakes:
    - say: The objects are made, and the file stays old
      run: >-
        kubectl create deployment museum --image=nginx:1.27 && kubectl expose deployment museum --port=80 && kubectl
        create ingress museum --rule='/*=museum:80'
      misses: The file
    - say: The path type Exact
      run: >-
        { kubectl create deployment museum --image=nginx:1.27 -o yaml; echo ---; kubectl expose deployment museum
        --port=80 -o yaml; echo ---; kubectl create ingress museum --rule=/=museum:80 -o yaml; } > museum.yaml
      misses: Visitors

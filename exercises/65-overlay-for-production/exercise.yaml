apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: overlay-for-production
spec:
  title: A Kustomize overlay for production
  tags: [Kustomize, kustomization, overlay, Deployment]
  question: |
    "The directory gallery/base contains the manifests for our gallery. Other teams build on it, so do not change it. We
    want to run the gallery in the namespace production, with three replicas and nginx 1.28. Put those changes in the
    overlay gallery/production/kustomization.yaml, and apply it."
  cluster:
    nodes: 1
  until: 10s
  steps:
    - kubectl: create namespace production
  gives:
    gallery/base/deployment.yaml: |
      apiVersion: apps/v1
      kind: Deployment
      metadata:
        name: gallery
      spec:
        replicas: 1
        selector:
          matchLabels: {app: gallery}
        template:
          metadata:
            labels: {app: gallery}
          spec:
            containers:
              - name: web
                image: nginx:1.27
    gallery/base/kustomization.yaml: |
      resources: [deployment.yaml]
    gallery/production/kustomization.yaml: |
      resources: [../base]
  checkDurability: true
  expect:
    - now:
        get: deployment/gallery
        namespace: production
        where:
          status.availableReplicas: 3
          status.updatedReplicas: 3
          status.replicas: 3
          spec.template.spec.containers[0].image: nginx:1.28
      say: Three Pods of the gallery run nginx 1.28 in production
    - file:
        path: gallery/production/kustomization.yaml
        where:
          resources: {contains: {matches: "^../base/?$"}}
          anyOf:
            - replicas: {some: {count: 3}}
              images: {some: {newTag: "1.28"}}
            - patches: {exists: true}
            - patchesStrategicMerge: {exists: true}
      say: The overlay references the base and contains the changes
    - file:
        path: gallery/base/deployment.yaml
        unchanged: true
      say: The Deployment in the base is unchanged
    - file:
        path: gallery/base/kustomization.yaml
        unchanged: true
      say: The kustomization of the base is unchanged, too
  hints:
    - "`kubectl kustomize gallery/production` prints what would be applied."
    - >-
      A kustomization has the fields `namespace`, `replicas` (a list of name and count) and `images` (a list of name and
      newTag).
    - Quote the tag, or YAML parses it as a number. Then run `kubectl apply -k gallery/production`.
  script:
    - >-
      printf '%s\n' 'namespace: production' 'replicas: [{name: gallery, count: 3}]' 'images: [{name: nginx, newTag:
      "1.28"}]' >> gallery/production/kustomization.yaml
    - kubectl apply -k gallery/production
  because: |
    Kustomize does not use templates. A base contains plain manifests, and an overlay lists only the differences, so a
    change to the base reaches every environment. kubectl builds the final manifests locally and sends only those to the
    API server.
  otherSolutions:
    - say: A patch in a file
      run: >-
        sed 's/replicas: 1/replicas: 3/; s/1.27/1.28/' gallery/base/deployment.yaml > gallery/production/more.yaml &&
        printf '%s\n' 'namespace: production' 'patches: [{path: more.yaml}]' >> gallery/production/kustomization.yaml &&
        kubectl apply -k gallery/production
    - say: The namespace is given on the command line
      run: >-
        printf '%s\n' 'replicas: [{name: gallery, count: 3}]' 'images: [{name: nginx, newTag: "1.28"}]' >>
        gallery/production/kustomization.yaml && kubectl kustomize gallery/production | kubectl apply -n production -f -
  mistakes:
    - say: An annotation for production is added in the base
      run: >-
        echo 'commonAnnotations: {stage: production}' >> gallery/base/kustomization.yaml && printf '%s\n' 'replicas:
        [{name: gallery, count: 3}]' 'images: [{name: nginx, newTag: "1.28"}]' >> gallery/production/kustomization.yaml
        && kubectl apply -n production -k gallery/production
      misses: The kustomization
    - say: The base is changed
      run: >-
        sed -i 's/replicas: 1/replicas: 3/; s/1.27/1.28/' gallery/base/deployment.yaml && kubectl apply -n production -k
        gallery/production
      misses: The Deployment in the base
    - say: The Deployment is created without Kustomize
      run: kubectl create deployment gallery -n production --image=nginx:1.28 --replicas=3
      misses: The overlay
    - say: The namespace is set in the base
      run: >-
        echo 'namespace: production' >> gallery/base/kustomization.yaml && printf '%s\n' 'replicas: [{name: gallery,
        count: 3}]' 'images: [{name: nginx, newTag: "1.28"}]' >> gallery/production/kustomization.yaml && kubectl apply
        -k gallery/production
      misses: The kustomization

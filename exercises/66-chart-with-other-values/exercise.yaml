apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: chart-with-other-values
spec:
  title: Install a Helm chart with custom values
  tags: [Helm, chart, values, release]
  question: |
    "The vendor ships the guestbook as a Helm chart, in the directory guestbook. Use helm to install it as the release
    party in a new namespace, events, with two replicas and nginx 1.28. Do not edit the chart: the vendor's next version
    will overwrite it."
  cluster:
    nodes: 1
  until: 10s
  needs: helm
  gives:
    guestbook/Chart.yaml: |
      apiVersion: v2
      name: guestbook
      version: 1.0.0
    guestbook/values.yaml: |
      replicaCount: 1
      image:
        repository: nginx
        tag: "1.27"
    guestbook/templates/deployment.yaml: |
      apiVersion: apps/v1
      kind: Deployment
      metadata:
        name: "{{ .Release.Name }}"
      spec:
        replicas: {{ .Values.replicaCount }}
        selector:
          matchLabels: {app: "{{ .Release.Name }}"}
        template:
          metadata:
            labels: {app: "{{ .Release.Name }}"}
          spec:
            containers:
              - name: web
                image: "{{ .Values.image.repository }}:{{ .Values.image.tag }}"
  checkDurability: true
  expect:
    - now:
        get: deployment/party
        namespace: events
        where:
          status.availableReplicas: 2
          status.updatedReplicas: 2
          status.replicas: 2
          spec.template.spec.containers[0].image: nginx:1.28
          metadata.managedFields: {not: {some: {manager: {matches: ^kubectl}, "fieldsV1[f:spec]": {exists: true}}}}
      say: Two Pods of party run nginx 1.28 in events, as set by the release's values
    - now:
        get: secrets
        namespace: events
        selector: owner=helm,name=party,status=deployed
      say: Helm has a record of the release
    - file:
        path: guestbook/values.yaml
        unchanged: true
      say: The chart's default values are unchanged
    - file:
        path: guestbook/templates/deployment.yaml
        unchanged: true
      say: The chart's template is unchanged
    - file:
        path: guestbook/Chart.yaml
        unchanged: true
      say: The chart's name and version are unchanged
  hints:
    - "`helm show values ./guestbook` lists the configurable values, and `helm template ./guestbook` renders the
      manifests."
    - Override values with `--set NAME=VALUE` or `--values FILE`. `--create-namespace` creates the namespace.
    - "`helm install party ./guestbook -n events --create-namespace --set replicaCount=2,image.tag=1.28`"
  script: helm install party ./guestbook -n events --create-namespace --set replicaCount=2,image.tag=1.28
  because: |
    Helm renders the chart's templates with your values, applies the result, and records the release in a Secret in its
    namespace. Upgrades and rollbacks start from that record, which does not include changes made with kubectl.
  otherSolutions:
    - say: A values file
      run: >-
        echo '{replicaCount: 2, image: {tag: "1.28"}}' > ours.yaml && helm upgrade --install party ./guestbook -n events
        --create-namespace -f ours.yaml
    - say: Installed first, then upgraded
      run: >-
        helm install party ./guestbook -n events --create-namespace && helm upgrade party ./guestbook -n events --set
        replicaCount=2 --set-string image.tag=1.28
  mistakes:
    - say: The chart is rendered and applied with kubectl
      run: >-
        kubectl create namespace events && helm template party ./guestbook --set replicaCount=2,image.tag=1.28 | kubectl
        apply -n events -f -
      misses: Helm has a record
    - say: The Deployment is scaled with kubectl instead of Helm
      run: >-
        helm install party ./guestbook -n events --create-namespace --set image.tag=1.28 && kubectl scale
        deployment/party -n events --replicas=2
      misses: Two Pods

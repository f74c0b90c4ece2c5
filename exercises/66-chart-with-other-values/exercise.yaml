apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: chart-with-other-values
spec:
  title: A chart, with values of our own
  question: |
    "The vendor ships the guestbook as a Helm chart, in the folder guestbook. Install it with helm as the release party,
    in a new namespace events, with two Pods and nginx 1.28. Leave the chart as it is: their next version will replace
    it."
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
      say: Two Pods of party run nginx 1.28 in events, by the values of the release
    - now:
        get: secrets
        namespace: events
        selector: owner=helm,name=party,status=deployed
      say: Helm knows the release
    - file:
        path: guestbook/values.yaml
        where:
          replicaCount: 1
          image.tag: "1.27"
      say: The chart's own values are as they were
    - file:
        path: guestbook/templates/deployment.yaml
        contains: ["replicas: {{ .Values.replicaCount }}", "{{ .Values.image.repository }}:{{ .Values.image.tag }}"]
      say: Its template is unchanged, too
  hints:
    - "`helm show values ./guestbook` lists what can be set, and `helm template ./guestbook` prints the manifests."
    - "`--set NAME=VALUE` or `--values FILE` overrides them. `--create-namespace` makes the namespace."
    - "`helm install party ./guestbook -n events --create-namespace --set replicaCount=2,image.tag=1.28`"
  script: helm install party ./guestbook -n events --create-namespace --set replicaCount=2,image.tag=1.28
  because: |
    Helm fills templates with values, applies the result, and keeps both in a Secret of the namespace. That record is
    what upgrade and rollback start from; it knows nothing of changes made with kubectl.
  otherSolutions:
    - say: A file of values
      run: >-
        echo '{replicaCount: 2, image: {tag: "1.28"}}' > ours.yaml && helm upgrade --install party ./guestbook -n events
        --create-namespace -f ours.yaml
    - say: Installed first, then upgraded
      run: >-
        helm install party ./guestbook -n events --create-namespace && helm upgrade party ./guestbook -n events --set
        replicaCount=2 --set-string image.tag=1.28
  mistakes:
    - say: Only rendered and applied
      run: >-
        kubectl create namespace events && helm template party ./guestbook --set replicaCount=2,image.tag=1.28 | kubectl
        apply -n events -f -
      misses: Helm knows
    - say: Scaled behind Helm's back
      run: >-
        helm install party ./guestbook -n events --create-namespace --set image.tag=1.28 && kubectl scale
        deployment/party -n events --replicas=2
      misses: Two Pods

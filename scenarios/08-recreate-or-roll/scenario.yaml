apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: recreate-or-roll
spec:
  title: Recreate, RollingUpdate and zero-downtime deployments
  tags: [Deployment, Recreate, RollingUpdate, preStop, kube-proxy, EndpointSlice]
  about: |
    Three Deployments with three replicas each get a new image at the same time. One uses the Recreate strategy, one
    uses RollingUpdate, and one uses RollingUpdate with a preStop hook that waits five seconds. A client Pod sends ten
    requests per second to the Service of each.
  replayable: true
  seed: 1
  cluster:
    nodes: 3
  until: 90s
  traffic:
    - name: to-graceful
      from: pod/customer
      to: http://graceful/
      at: 20s
      rate: 10
      failed: {max: 0}
      answered: {min: 600}
    - name: to-rolling
      from: pod/customer
      to: http://rolling/
      at: 20s
      rate: 10
      failed: {min: 1, max: 15}
    - name: to-recreated
      from: pod/customer
      to: http://recreated/
      at: 20s
      rate: 10
      failed: {min: 16}
  steps:
    - at: 0s
      open: controller-manager
      say: You create three Deployments, their Services, and a client Pod.
      kubectl: apply -f manifests/
    - at: 40s
      say: All three Deployments get the new image.
      kubectl:
        - set image deployment/graceful web=nginx:1.27
        - set image deployment/rolling web=nginx:1.27
        - set image deployment/recreated web=nginx:1.27
      ask:
        - question: Which Deployments are updated without any failed request?
          choices:
            - text: Only the one with the preStop hook
              right: true
              say: The hook gives every kube-proxy time to remove the Pod from its rules.
            - text: Both rolling updates
              say: Without the hook, a Pod stops before kube-proxy has removed it from its rules.
            - text: All three
              say: With Recreate, there is a period with no Pods at all.
        - question: Requests failed during the plain rolling update, although Pods were ready. Where were they sent?
          after: 30s
          choices:
            - text: To a wrong address from DNS
              say: The cluster IP of a Service does not change.
            - text: To old Pods that had stopped
              right: true
              say: kube-proxy had not updated its rules yet.
            - text: To new Pods that were not ready
              say: Unready Pods receive no traffic.
  expect:
    - eventually:
        get: deployment/rolling
        where:
          status.updatedReplicas: 3
          status.availableReplicas: 3
      from: 41s
      by: 60s
      say: the rolling update completes
    - eventually:
        get: deployment/recreated
        where:
          status.updatedReplicas: 3
          status.availableReplicas: 3
      from: 41s
      by: 60s
      say: the Recreate rollout completes, and sooner
    - eventually:
        get: endpointslices
        selector: kubernetes.io/service-name=recreated
        where:
          endpoints: {exists: false}
      from: 40s
      by: 50s
      say: with Recreate, the Service briefly has no endpoints

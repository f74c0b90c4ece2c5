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
  replay:
    standIns:  # An image without a tag is pulled for every Pod, even after `minikube image load`.
      busybox: {image: "busybox:1.36"}
  seed: 1
  parameters:
    rate: {title: Requests per second to the Deployment rolling, default: 10, min: 1, max: 100}
    sleep: {title: Seconds of the preStop sleep, default: 5, min: 0, max: 25}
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
      rate: "${rate}"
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
      kubectl: apply -f manifests/
      stops:
        - see: deployment.complete deployment/recreated
          after: 30s
          figure: rolling-update
          show: [requests]
          mark: requests
          title: Three Deployments
          say: >-
            Three Deployments run {replicas:#Pod} each, and a client keeps sending requests to them.
        - mark: unavailable
          title: Three strategies
          say: >-
            One uses **Recreate**, which lets all Pods be down at once. The other two use **rolling updates**, one
            Pod at a time, and one of those delays each Pod's shutdown.
          ask:
            question: All three get a new image. Which are updated without any failed request?
            choices:
              - text: Only the rolling update with the delay
                right: true
                say: The delay gives every node time to stop sending requests to the Pod.
              - text: Both rolling updates
                say: Without the delay, a Pod stops while nodes still send requests to it.
              - text: All three
                say: With Recreate, there is a period with no Pods at all.
    - at: 40s
      kubectl:
        - set image deployment/graceful web=nginx:1.27
        - set image deployment/rolling web=nginx:1.27
        - set image deployment/recreated web=nginx:1.27
      stops:
        - see: deleted pod/recreated-*
          all: true
          within: 2s
          mark: now
          title: Recreate
          say: Recreate deletes all old Pods first. No Pod is **available**, or ready to serve, so requests will fail.
        - see: deployment.complete deployment/recreated
          mark: history
          title: A short outage
          say: The new Pods are created only after the old ones have stopped. Requests fail until one of them is ready.
        - see: deployment.rolling-update-waits deployment/rolling
          mark: unavailable
          title: A rolling update
          say: >-
            The Deployment `rolling` deletes an old Pod only when a new one is ready, so {available_min} are always
            available. Still, a few requests will fail.
          ask:
            question: Requests fail during the plain rolling update, although Pods are ready. Where are they sent?
            choices:
              - text: To old Pods that have stopped
                right: true
                say: The nodes have not updated their forwarding rules yet.
              - text: To new Pods that are not ready
                say: Unready Pods receive no traffic.
        - see: gone pod/rolling-*
          figure: service
          mark: rules
          title: Late rules
          say: >-
            On each node, **kube-proxy** writes the rules that forward requests to Pods, at most once per second.
            {stale_pods:?Pod|Pods} {stale_pods} {stale_pods:?has|have} stopped, but {stale_pods:?is|are} still in the
            rules.
          note: A **Service** is the address that clients use. Its **EndpointSlice** lists the ready Pods.
        - see: endpoints.some-ready service/graceful
          after: 2s
          figure: kubelet
          show: [deployment/graceful]
          mark: plan
          title: A preStop hook
          say: >-
            The Deployment `graceful` has a **preStop hook**, which runs before a container is stopped. It waits five
            seconds, so the deleted Pods keep serving.
        - see: pod_ended pod/graceful-*
          figure: rolling-update
          show: [requests]
          mark: requests
          title: No failed request
          say: >-
            The rules change during that wait, so no request to `graceful` fails. An update without downtime needs
            both a rolling update and this delay.
  expect:
    - eventually:
        get: pods
        selector: app=rolling
        where:
          spec.containers[web].image: nginx:1.27
          status.conditions[Ready].status: "True"
        count: 3
      from: 40s
      by: 60s
      say: the rolling update completes
    - always:
        get: deployment/rolling
        where:
          status.availableReplicas: {atLeast: 3}
      from: 39s
      say: three replicas are available throughout the rolling update
    - eventually:
        get: pods
        selector: app=recreated
        where:
          spec.containers[web].image: nginx:1.27
          status.conditions[Ready].status: "True"
        count: 3
      from: 40s
      by: 60s
      say: the Recreate rollout completes
    - never:
        get: pods
        selector: app=recreated
        where:
          status.phase: {oneOf: [Pending, Running]}
        count: {min: 4}
      say: Recreate creates no new Pod while an old one runs
    - eventually:
        get: endpointslices
        selector: kubernetes.io/service-name=recreated
        where:
          endpoints: {exists: false}
      from: 40s
      by: 50s
      say: with Recreate, the Service briefly has no endpoints

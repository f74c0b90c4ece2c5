apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: memory-pressure
spec:
  title: "Node-pressure eviction: a node runs out of memory"
  tags: [MemoryPressure, Evicted, eviction, QoS class, BestEffort, kubelet]
  about: |
    An application leaks 10Mi of memory per second, and its container has no request or limit. When less than 100Mi is
    available on the node, the kubelet evicts a Pod. Which one?
  replayable: false
  seed: 3
  parameters:
    limit: {title: The memory limit of report, default: none, values: [none, 300Mi, 1Gi]}
    leak: {title: The memory that it leaks per second, default: 10Mi, values: [10Mi, 100Mi, 1Gi]}
  cluster:
    nodes:
      - name: node-1
        memory: 2Gi
    images:
      example.com/report:1.0:
        memory: 50Mi
        leak: ${leak}
  until: 12m
  steps:
    - at: 0s
      open: node/node-1
      kubectl: apply -f manifests/shop.yaml
      stops:
        - see: deployment.complete
          after: 20s
          figure: chart
          show: [deployment/shop, memory]
          mark: limit
          title: Requests and limits
          say: >-
            A shop runs {replicas:#Pod}. Each has a memory **request**, which is reserved for it, and a **limit**, which
            it cannot exceed.
          note: Here both are 200Mi, and the Pods use much less.
    - at: 30s
      kubectl: apply -f manifests/report.yaml
      stops:
        - see: pod_ready pod
          after: 40s
          show: [node/node-1, deployment/shop, memory]
          title: A memory leak
          say: >-
            You add Pod {pod}, a report generator with no request and no limit. It has a **memory leak**: it uses more
            memory every second.
          ask:
            question: When memory runs low, the node stops a Pod. Which one?
            choices:
              - text: The report generator
                right: true
                say: Pods that use more than their requests are stopped first.
              - text: All Pods on the node
                say: The node stops one Pod, and then checks again.
              - text: One of the shop's Pods
                say: They stay within their requests.
        - see: condition_changed node
          where: {type: MemoryPressure, status: "True"}
          mark: threshold
          title: Memory pressure
          say: >-
            Less than 100Mi is left on the node. Its agent, the **kubelet**, reports the condition **MemoryPressure**.
          note: The kubelet checks every ten seconds. The shop and the system use the rest of the memory.
        - see: pod_ended pod
          title: Eviction
          say: >-
            The kubelet **evicts** Pod {pod}: it stops the Pod to free its memory. The shop's Pods stay within their
            requests, and keep running.
          note: >-
            Pods that exceed their requests are evicted first: by lowest priority, and then by how far they exceed them.
        - see: scheduler.taint
          after: 20s
          mark: unscheduled
          title: The replacement waits
          say: The replacement, Pod {pod}, gets no node. node-1 has a **taint**, a mark that keeps Pods away.
          note: This taint keeps away every new Pod that does not tolerate it. The Pods of a DaemonSet do.
        - after: 3m
          mark: period
          title: A waiting period
          say: >-
            The memory is free, but the kubelet keeps the condition for five minutes, so that it does not switch on and
            off.
        - see: pod_ready pod
          after: 1m
          title: The leak returns
          say: The condition and the taint are removed. Pod {pod} starts, and has the same leak.
          ask:
            question: What would a memory limit of 300Mi have changed?
            choices:
              - text: The kubelet evicts the Pod sooner
                say: Linux enforces a memory limit by killing the container. The Pod is not evicted.
              - text: The application is slowed down
                say: That is the effect of a CPU limit.
              - text: The container is killed and restarted
                right: true
                say: It is OOMKilled and restarts in the same Pod. The node never runs low on memory.
        - see: pod_ended pod
          after: 20s
          title: The cycle repeats
          say: >-
            Pod {pod} is evicted, too. Set a memory limit, so that a leak restarts one container and does not fill the
            node.
  expect:
    - eventually:
        get: node/node-1
        where:
          status.conditions[MemoryPressure].status: "True"
          status.conditions[MemoryPressure].reason: KubeletHasInsufficientMemory
      from: 2m
      by: 4m30s
      say: the kubelet reports MemoryPressure
    - eventually:
        get: pods
        selector: app=report
        where:
          status.phase: Failed
          status.reason: Evicted
      by: 4m30s
      say: the Pod that exceeds its requests is evicted
    - eventually:
        get: pods
        selector: app=report
        where:
          status.phase: Pending
          status.conditions[PodScheduled].reason: Unschedulable
          status.conditions[PodScheduled].message: {matches: untolerated taint}
      by: 4m30s
      say: its replacement stays Pending, because it does not tolerate the node's taint
    - always:
        get: deployment/shop
        where:
          status.availableReplicas: 2
      from: 30s
      say: the shop stays within its requests and is not evicted
    - eventually:
        get: node/node-1
        where:
          status.conditions[MemoryPressure].status: "False"
      from: 6m
      by: 11m
      say: MemoryPressure clears five minutes after memory is freed, and the replacement starts to leak

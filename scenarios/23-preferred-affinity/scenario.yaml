apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: preferred-affinity
spec:
  title: Preferred Pod affinity and anti-affinity
  tags: [scheduler, Pod affinity, anti-affinity, InterPodAffinity, scoring]
  about: |
    The replicas of a web server prefer the node of their cache, and also prefer to avoid each other. A preferred rule
    is a score, not a filter, so the weights decide where each replica runs.
  replayable: true
  replay:
    minNodes: 3
  seed: 1
  cluster:
    nodes: 3
  until: 1m
  steps:
    - at: 0s
      open: scheduler
      kubectl: apply -f manifests/cache.yaml
      stops:
        - see: pod_ready pod
          figure: scheduler
          title: A cache
          say: Pod {pod} runs a cache on {chosen}. A web server can reach it fastest from the same node.
          note: These Pods request no CPU, so the next stops list them below the name of their node.
    - at: 15s
      kubectl: apply -f manifests/web.yaml
      stops:
        - see: created pod
          mark: queue
          title: Two preferences
          say: >-
            Pod {pod} is a web replica. It has a **preferred Pod affinity** to the cache with **weight** 100, and a
            **preferred anti-affinity** to the other replicas with weight 30.
          note: Affinity attracts a Pod to the nodes of other Pods, and anti-affinity keeps it away from them.
        - see: attempt
          mark: score
          title: A score, not a filter
          say: >-
            A preference rules out no node. The plugin **InterPodAffinity** adds up the weights: 100 on {chosen}, which
            has the cache, and 0 elsewhere.
          note: The highest sum gets 200 points, and the lowest gets 0.
          ask:
            question: Where does the second replica run?
            choices:
              - text: Beside the cache and the first replica
                right: true
                say: The affinity outweighs the anti-affinity.
              - text: On another node
                say: A required anti-affinity would force that. A preferred one only lowers the score.
        - see: attempt
          mark: score
          title: Affinity wins
          say: >-
            For Pod {pod}, the sum on {chosen} is 100 − 2 × 30 = 40, which is still the highest and gets the 200
            points. Two replicas share a node despite their anti-affinity.
          note: >-
            The first replica counts twice, because its anti-affinity also applies to the new Pod. Another plugin,
            PodTopologySpread, prefers the empty nodes, but by only 100 points.
    - at: 30s
      kubectl: scale deployment/web --replicas=3
      stops:
        - see: created pod
          mark: queue
          title: A third replica
          say: Pod {pod} has the same two preferences. The node of the cache now has two replicas.
          ask:
            question: What happens to the third replica?
            choices:
              - text: It runs beside the cache
                say: Each replica there subtracts 60 from the 100.
              - text: It runs on another node
                right: true
                say: Two replicas outweigh the cache.
              - text: It stays Pending
                say: A preference never makes a Pod unschedulable.
        - see: attempt
          mark: score
          title: Anti-affinity wins
          say: >-
            Beside the cache, the sum is now 100 − 4 × 30 = −20. The empty nodes have 0, so they get the 200 points, and
            Pod {pod} goes to {chosen}.
          note: These two nodes have the same score, so the scheduler picks one at random.
    - at: 45s
      kubectl: scale deployment/web --replicas=4
      stops:
        - see: attempt
          mark: score
          title: The last node
          say: >-
            For Pod {pod}, the sums are −20 beside the cache, −60 beside the third replica, and 0 on {chosen}, which
            wins. Every node was feasible for every replica.
          note: If a rule must always hold, make it **required**. It is then a filter, and a Pod can stay Pending.
  expect:
    - stays:
        get: pods
        selector: app=web
        where:
          spec.nodeName: {get: pod/cache, field: spec.nodeName}
          status.phase: Running
        count: 2
      by: 29s
      say: the first two replicas run beside the cache, and no others do
    - eventually:
        get: pods
        selector: app=web
        where:
          spec.nodeName: {not: {get: pod/cache, field: spec.nodeName}}
          status.phase: Running
        count: 1
      from: 30s
      by: 44s
      say: the third replica runs on another node
    - stays:
        get: deployment/web
        where: {status.readyReplicas: 4}
      by: 58s
      say: all four replicas are ready

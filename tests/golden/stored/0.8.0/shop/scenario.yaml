# yaml-language-server: $schema=./.scenario.schema.json
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: "shop"
spec:
  title: A node that runs cache fails
  about: Users send requests to api. Then the node that runs a Pod of cache is powered off.
  replayable: true  # `kubesim compare scenario` can run it on your minikube.
  replay: {hostPathStorage: true}
  cluster:
    nodes:
      - {name: node-1, cpu: 4, memory: 16Gi}
      - {name: node-2, cpu: 4, memory: 16Gi}
      - {name: node-3, cpu: 4, memory: 16Gi}
  origin: {command: new, kubesim: 0.8.0, kubernetes: v1.37}
  until: 8m  # The length of the run, in virtual time.
  traffic:  # Requests in the background; `rate` is their number per second.
    - name: users
      to: http://api:5000
      at: 30s
      rate: 2
      failed: {min: 1}  # An expectation, like those at the end.
  steps:  # A step does something to the cluster. Its stops explain the result, one for each press of Next.
    - kubectl: apply -f app.yaml
      stops:
        - see: client_request  # The moment to stop at. `kubesim narrate DIRECTORY --moments` lists them all.
          after: 15s
          figure: cluster
          show: [deployment/api, deployment/cache, requests]
          mark: requests
          title: Before the failure
          say: Users send requests to **api**. In this simulation, each request needs cache.
    - at: 1m
      fault: {crash: node of deployment/cache}
      stops:
        - see: fault
          figure: node-failure
          show: [deployment/cache]
          mark: machine
          title: The node fails
          say: >-
            A Pod of cache runs on {failed_node}, and that node is now powered off. The API still shows it as Ready.
          ask:
            question: When do all requests succeed again?
            choices:
              - {text: Within a few seconds, say: A node without power cannot report its failure.}
              - {text: After about 1 minute, say: By then the failure is only detected.}
              - {text: After about 6 minutes, right: true}
              - {text: Only when the node returns, say: Kubernetes replaces the Pods of a failed node.}
        - after: 20s
          figure: request-path
          show: [service/api, service/cache]
          mark: failure
          title: Requests fail
          say: >-
            Each simulated request needs **cache**, which ran only on the failed node.
            Of the last {requests} requests, {failed_requests} {failed_requests:?has|have} failed.
        - see: condition_changed node
          where: {status: Unknown}
          figure: node-failure
          show: [deployment/cache]
          mark: node
          title: The failure is detected
          say: After {grace:duration} without a heartbeat, the node controller marks {name} as **Ready=Unknown**.
          note: The last heartbeat came a little before the failure.
        - see: deleted pod
          where: {owner: Deployment/cache}
          mark: replicas
          title: Eviction
          say: The node has been unreachable for longer than Pod {pod} **tolerates**, so that Pod is **evicted**.
        - see: client_request
          where: {failure: ""}
          after: 12s
          figure: request-path
          show: [service/api, service/cache]
          mark: requests
          title: Recovery
          say: >-
            A new Pod of cache runs on another node.
            Requests succeed again. It is now **{elapsed:duration}** after the failure.
            The new Pod mounts the same PersistentVolumeClaim (PVC).
          note: "In this simulation, every node can mount that volume. A volume on one node's disk would not move."
  expect:  # `kubesim run` fails if the cluster does not behave as the lesson says.
    - say: cache has no ready Pod after the failure is detected
      eventually: {get: deployment/cache, where: {status.readyReplicas: 0}}
      from: 2m
    - say: cache has a ready Pod at the end
      inTheEnd: {get: deployment/cache, where: {status.readyReplicas: {atLeast: 1}}}

# yaml-language-server: $schema=./.scenario.schema.json
# This scenario contains the values of Secrets or passwords. Replace them before you share it.
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: "shop"
spec:
  title: A node that runs db fails
  about: Users send requests to frontend. Then the node that runs a Pod of db is powered off.
  cluster:
    nodes:
      - {name: node-1, cpu: 4, memory: 16Gi}
      - {name: node-2, cpu: 4, memory: 16Gi}
      - {name: node-3, cpu: 4, memory: 16Gi}
  until: 8m  # The length of the run, in virtual time.
  traffic:  # Requests in the background; `rate` is their number per second.
    - name: users
      to: http://frontend:3000
      at: 30s
      rate: 2
      failed: {min: 1}  # An expectation, like those at the end.
  steps:  # A step does something to the cluster. Its stops explain the result, one for each press of Next.
    - kubectl: apply -f app.yaml
      stops:
        - see: client_request  # The moment to stop at. `kubesim narrate DIRECTORY --moments` lists them all.
          after: 15s
          figure: cluster
          show: [deployment/frontend, deployment/backend, deployment/db, requests]
          mark: requests
          title: Before the failure
          say: Users send requests to **frontend**. In this simulation, each request needs backend and db.
    - at: 1m
      fault: {crash: node of deployment/db}
      stops:
        - see: fault
          figure: node-failure
          show: [deployment/db]
          mark: machine
          title: The node fails
          say: >-
            A Pod of db runs on {failed_node}, and that node is now powered off. The API still shows it as Ready.
          ask:
            question: When do all requests succeed again?
            choices:
              - {text: Within a few seconds, say: A node without power cannot report its failure.}
              - {text: After about 1 minute, say: By then the failure is only detected.}
              - {text: After about 6 minutes, right: true}
              - {text: Only when the node returns, say: Kubernetes replaces the Pods of a failed node.}
        - after: 20s
          figure: request-path
          show: [service/frontend, service/db]
          mark: failure
          title: Requests fail
          say: >-
            Each simulated request needs **db**, which ran only on the failed node.
            Of the last {requests} requests, {failed_requests} {failed_requests:?has|have} failed.
        - see: condition_changed node
          where: {status: Unknown}
          figure: node-failure
          show: [deployment/db]
          mark: node
          title: The failure is detected
          say: After {grace:duration} without a heartbeat, the node controller marks {name} as **Ready=Unknown**.
          note: The last heartbeat came a little before the failure.
        - see: deleted pod/db-*
          mark: replicas
          title: Eviction
          say: The node has been unreachable for longer than Pod {pod} **tolerates**, so that Pod is **evicted**.
        - see: client_request
          where: {failure: ""}
          after: 12s
          figure: request-path
          show: [service/frontend, service/db]
          mark: requests
          title: Recovery
          say: >-
            A new Pod of db runs on another node.
            Requests succeed again. It is now **{elapsed:duration}** after the failure.
  expect:  # `kubesim run` fails if the cluster does not behave as the lesson says.
    - say: db has no ready Pod after the failure is detected
      eventually: {get: deployment/db, where: {status.readyReplicas: 0}}
      from: 2m
    - say: db has a ready Pod at the end
      inTheEnd: {get: deployment/db, where: {status.readyReplicas: {atLeast: 1}}}

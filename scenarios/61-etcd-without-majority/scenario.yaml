apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: etcd-without-majority
spec:
  title: etcd loses quorum
  tags: [etcd, quorum, Raft, high availability, control plane]
  about: |
    A three-member etcd cluster tolerates one failure. After two failures it has no quorum, the majority that Raft needs
    to commit a write. The API then accepts no writes and serves no consistent reads, but running Pods keep running.
  seed: 1
  parameters:
    members: {title: The number of etcd members, default: 3, values: [3, 5]}
  cluster:
    nodes: 3
    etcdMembers: ${members}
  until: 4m
  traffic:
    - name: visitors
      from: node-1
      to: web
      at: 10s
      rate: 10
      failed: {max: 0}
  steps:
    - at: 0s
      open: etcd
      kubectl: apply -f manifests/web.yaml
      stops:
        - see: deployment.complete
          figure: raft
          mark: members
          title: Three copies
          say: >-
            **etcd**, the cluster's database, runs as {members} **members**. The **leader** copies every write to the
            others, as an entry in their **logs**.
          note: A **term** is a numbered period with at most one leader. Each entry records its term.
    - at: 1m
      fault:
        crash: etcd-1
      stops:
        - see: raft.stopped
          title: One member fails
          say: "{name} fails. {running} members are still running."
    - at: 1m5s
      kubectl: scale deployment/web --replicas=4
      stops:
        - see: raft_message
          where: {type: done, entry: {contains: deployments}}
          mark: quorum
          title: A quorum remains
          say: >-
            You scale a Deployment. The write is **committed**, or final, because a **quorum** has stored it: more than
            half of the members.
    - at: 1m20s
      fault:
        crash: etcd-2
      stops:
        - see: raft.stopped
          title: A second member fails
          say: "{name} fails, too. The last member has all the data."
          ask:
            question: The cluster runs web servers. What still works with one of three etcd members?
            choices:
              - text: Nothing at all
                say: Running containers do not use etcd.
              - text: The web servers, but no changes
                right: true
                say: Running containers and existing Service rules do not need the control plane.
              - text: Everything
                say: A single member cannot rule out that the other two are committing writes without it.
        - see: raft.no-quorum
          mark: quorum
          title: No quorum
          say: "{name} asks for votes to become the leader, but has only {votes} of the {quorum} that it needs."
          note: It cannot tell whether the others are down, or only unreachable and still committing writes.
    - at: 1m30s
      kubectl: scale deployment/web --replicas=5
      refused: "etcdserver: request timed out"
      stops:
        - see: raft_message
          where: {type: timeout, entry: {contains: deployments}}
          mark: client
          title: Writes fail
          say: You scale again. There is no leader to commit the write, so it times out after {elapsed:duration}.
          note: Reads that must return the latest data fail, too.
        - figure: cluster
          show: [deployment/web, requests]
          mark: requests
          title: The Pods keep running
          say: >-
            The web servers still run and answer every request. But nothing can change: no Pod is created or replaced.
          note: A kubelet still restarts a crashed container.
    - at: 1m50s
      fault:
        restart: etcd-2
      stops:
        - see: raft.elected
          figure: raft
          title: The quorum returns
          say: >-
            One member restarts, and votes for {name}. {votes} of {voters} votes are a quorum, so etcd has a leader
            again.
    - at: 2m
      kubectl: scale deployment/web --replicas=5
      stops:
        - see: raft_message
          where: {type: done, entry: {contains: deployments}}
          mark: quorum
          title: Writes succeed
          say: You repeat the command, and {running} members commit the write.
          ask:
            question: How many failures could an etcd cluster with four members tolerate?
            accept: [1, one, 1 of 4, 1 node]
            answer: One, the same as with three members. The quorum of four members is three.
    - at: 3m
      fault:
        restart: etcd-1
      stops:
        - see: etcd_followed
          after: 0.5s
          mark: logs
          title: All members are back
          say: >-
            The third member restarts, and receives the entries that it missed. etcd works as long as {quorum} of its
            {members} members can reach each other.
  expect:
    - eventually:
        get: deployment/web
        where:
          status.readyReplicas: 4
      from: 1m5s
      by: 1m10s
      say: writes still succeed with one member down
    - always:
        get: deployment/web
        where:
          spec.replicas: 4
          status.readyReplicas: {atLeast: 3}
      from: 1m6s
      by: 1m59s
      say: without a quorum, nothing in the API changes
    - always:
        get: nodes
        where:
          status.conditions[Ready].status: "True"
        count: 3
      say: every node stays Ready, because no component can update its status
    - stays:
        get: deployment/web
        where:
          status.readyReplicas: 5
      from: 2m
      by: 2m5s
      say: the cluster resumes as soon as quorum is restored

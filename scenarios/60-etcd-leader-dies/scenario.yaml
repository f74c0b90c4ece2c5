apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: etcd-leader-dies
spec:
  title: etcd leader failure and Raft election
  tags: [etcd, Raft, leader election, quorum, high availability]
  about: |
    etcd stores all API objects. Here it has three members on separate machines, which replicate data with the Raft
    consensus algorithm. Every write goes through the leader. If the leader fails, writes stop until the other two
    members elect a new one.
  seed: 1
  parameters:
    electionTimeout: {title: The election timeout in milliseconds, default: 1000, values: [500, 1000, 5000]}
  cluster:
    nodes: 3
    etcdMembers: 3
    extraConfig: {etcd.election-timeout: "${electionTimeout}"}
  until: 2m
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
      fault:
        slow: [etcd-2, etcd-1]
        latency: 50ms
      stops: []
    - at: 1.5s
      kubectl: apply -f manifests/web.yaml
      stops:
        - figure: raft
          mark: members
          title: Three copies
          say: >-
            etcd runs as {members} **members** on separate machines, each with all the data. One is the **leader**, and
            the others are its **followers**.
          note: >-
            They keep their copies identical with the **Raft** algorithm. A **term** is a numbered period with at most
            one leader.
        - see: raft_message
          where: {type: MsgProp, entry: {contains: deployments}}
          mark: logs
          title: A write
          say: You create a Deployment. {by} forwards the write to the leader, which appends an entry to its **log**.
          note: Each entry records its term.
          ask:
            question: When does the API server get its response?
            choices:
              - text: Immediately
                say: The write would be lost if the leader failed now.
              - text: When most members have it
                right: true
                say: Then it survives the failure of any one member.
              - text: Only when all members have it
                say: Then one failed member would block every write.
        - see: raft_message
          where: {type: MsgApp}
          mark: logs
          title: Replication
          say: The leader sends the entry to its followers. {name} is the first to append it to its own log.
          note: In this lesson, the link to etcd-1 is slow.
        - see: raft_message
          where: {type: done}
          mark: quorum
          title: Commit
          say: >-
            An entry is **committed** when a **quorum**, {quorum} of the {members} members, has stored it. Only then
            does the API server get its response.
          note: The leader does not wait for etcd-1, which receives the entry later.
    - at: 5s
      fault:
        repair: [etcd-2, etcd-1]
      stops: []
    - at: 1m
      fault:
        crash: etcd-2
      stops:
        - see: raft.stopped
          title: The leader fails
          say: The machine of the leader, {name}, is powered off. The followers do not know that yet.
          note: Running Pods do not depend on etcd, so the web servers keep answering.
    - after: 0s
      kubectl: scale deployment/web --replicas=5
      refused: "etcdserver: request timed out, possibly due to previous leader failure"
      stops:
        - see: raft_message
          where: {type: MsgProp, entry: {contains: deployments}, is_lost: true}
          mark: client
          title: Another write
          say: At that moment, you scale the Deployment. {by} still forwards the write to {name}.
        - after: 0.7s
          mark: timers
          title: Election timers
          say: >-
            A leader sends **heartbeats**, which reset each follower's **election timer**. No heartbeat arrives now, so
            the timers run down.
          note: Each timeout is random, between one and two seconds, so that the timers rarely expire together.
        - see: raft.campaign
          title: A candidate
          say: >-
            The timer of {name} expires, so it becomes a **candidate** for leader. It starts term {term} with an
            **election**.
          note: First it checks in a **pre-vote** that it could win.
        - see: raft.elected
          title: The election
          say: >-
            {name} votes for itself and requests the other votes. {votes} of {voters} votes are a quorum, so it is the
            new leader.
          note: A member votes once per term, and never for a candidate whose log is behind its own.
        - see: raft_message
          where: {type: MsgHeartbeat}
          all: true
          within: 2s
          mark: logs
          title: Writes continue
          say: >-
            {leader} commits an empty entry for its term, and then new writes. etcd was without a leader for only
            **{leaderless:.1f} s**.
          ask:
            question: What happens to your write to {stopped}?
            choices:
              - text: The new leader commits it
                say: No running member has it in its log.
              - text: It waits for {stopped}
                say: That member was powered off before the write arrived.
              - text: It times out
                right: true
                say: It is in no log, and a follower does not forward it again.
        - see: raft_message
          where: {type: timeout, entry: {contains: deployments}}
          mark: client
          title: The timeout
          say: >-
            After {elapsed:duration}, the lost write times out. A timeout does not tell a client whether its write was
            committed, so check before you retry.
          note: The newer log entries are routine writes, such as the nodes' Leases.
    - at: 1m10s
      kubectl: scale deployment/web --replicas=5
      stops:
        - see: raft_message
          where: {type: done, entry: {contains: deployments}}
          mark: quorum
          title: The retry
          say: You retry. The {running} running members are a quorum, so they commit the write without {stopped}.
          ask:
            question: What will {stopped} do when it restarts?
            choices:
              - text: Follow the new leader
                right: true
                say: A member follows the leader of the highest term.
              - text: Lead again
                say: Its term is over, and its log is incomplete.
    - at: 1m30s
      fault:
        restart: etcd-2
      stops:
        - see: raft.started
          title: The restart
          say: "{name} restarts as a follower. It is still in term {term}, and its log is {behind} entries behind."
        - see: raft_message
          where: {type: MsgApp, entries: {above: 1}}
          after: 0s
          mark: logs
          title: Catching up
          say: >-
            A heartbeat brings {name} the new term. The leader then sends the {entries} missing entries, and all logs
            are identical again.
  expect:
    - always:
        get: deployment/web
        where:
          status.readyReplicas: {atLeast: 3}
      from: 10s
      say: the three web servers stay ready throughout
    - always:
        get: nodes
        where:
          status.conditions[Ready].status: "True"
        count: 3
      say: every node stays Ready, although heartbeats briefly could not be stored
    - always:
        get: deployment/web
        where:
          spec.replicas: 3
      from: 2s
      by: 1m9s
      say: the write that timed out was not applied
    - stays:
        get: deployment/web
        where:
          status.readyReplicas: 5
      from: 1m10s
      by: 1m12s
      say: the retry succeeds immediately, and two more web servers start

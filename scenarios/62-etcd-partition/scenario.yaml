apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: etcd-partition
spec:
  title: "etcd network partition: the leader is isolated"
  tags: [etcd, Raft, quorum, network partition, split brain]
  about: |
    No machine fails, but a network partition isolates the etcd leader from the other two members. Neither side can tell
    whether the other is down. Raft prevents a split brain, in which both sides accept conflicting writes: only the side
    with a quorum can commit.
  seed: 1
  cluster:
    nodes: 3
    etcdMembers: 3
  until: 3m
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
            **etcd**, the cluster's database, runs as {members} **members**. The **leader**, {leader}, copies every
            write to the others, as an entry in their **logs**.
          note: A **term** is a numbered period with at most one leader. Each entry records its term.
        - see: raft_message
          where: {type: done}
          mark: quorum
          title: A quorum
          say: >-
            An entry is **committed**, or final, when a **quorum** has stored it: {quorum} of the {members} members.
    - at: 1m
      fault:
        partition: [etcd-2, etcd-0]
        oneWay: true
      stops: []
    - after: 0s
      fault:
        partition: [etcd-2, etcd-1]
        oneWay: true
      stops:
        - see: fault
          after: 0.2s
          mark: leader
          title: A network partition
          say: >-
            The network fails, so that the leader's messages no longer reach the other members. This is a **partition**:
            all members keep running.
          ask:
            question: Which side can commit writes during the partition?
            choices:
              - text: The side with the old leader
                say: The leader needs a second member to store every write.
              - text: Both sides
                say: At most one side can have a quorum.
              - text: The two other members
                right: true
                say: They form a quorum and elect a new leader.
        - after: 0.95s
          mark: logs
          title: Uncommitted entries
          say: >-
            The leader still receives writes, and appends them to its log. No other member stores them, so they are not
            committed.
    - at: 1m1.2s
      fault:
        partition: [etcd-2, etcd-0]
      stops: []
    - after: 0s
      fault:
        partition: [etcd-2, etcd-1]
      stops:
        - see: raft.elected
          title: A second leader
          say: >-
            The other members receive nothing from the leader, so they elect {name} for term {term}. The old leader has
            not noticed that yet.
          note: Only the new leader reaches a quorum, so the two cannot commit conflicting writes.
        - see: raft.lost-quorum
          title: The old leader steps down
          say: "{name} has had no answer from a quorum for too long, so it stops acting as leader."
    - at: 1m5s
      kubectl: scale deployment/web --replicas=5
      stops:
        - see: raft_message
          where: {type: done, entry: {contains: deployments}}
          mark: logs
          title: Writes succeed
          say: You scale a Deployment. The API server uses the connected members, which commit the write.
          ask:
            question: The partition ends. What happens to a write that is only in the old leader's log?
            choices:
              - text: It is discarded
                right: true
                say: It was never committed, so its client never received a success response.
              - text: It is merged
                say: etcd does not merge logs. The new leader's log overwrites uncommitted entries.
    - at: 2m
      fault:
        repair: [etcd-2, etcd-0]
      stops:
        - see: fault
          mark: logs
          title: The partition ends
          say: >-
            The network is about to be repaired. The old leader's log is out of date, and ends with entries that were
            never committed.
    - after: 0s
      fault:
        repair: [etcd-2, etcd-1]
      stops:
        - see: etcd_followed
          after: 0.5s
          mark: logs
          title: One log again
          say: >-
            The old leader follows {leader}, whose term is higher. Its uncommitted entries are replaced, and no
            committed write is lost.
  expect:
    - eventually:
        get: deployment/web
        where:
          status.readyReplicas: 5
      from: 1m5s
      by: 1m10s
      say: the side with a quorum accepts a write while the old leader is isolated
    - always:
        get: deployment/web
        where:
          spec.replicas: 5
          status.readyReplicas: 5
      from: 2m1s
      say: no committed write is lost when the partition ends

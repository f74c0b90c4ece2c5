apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: election-timeout
spec:
  title: How long should etcd wait for its leader?
  tags: [etcd, Raft, election-timeout, leader election, quorum]
  about: >-
    etcd stores the cluster's data on several members, and accepts writes only while one of them is the leader. If the
    leader's messages stop for longer than the election timeout, the members hold an election. They cannot tell a dead
    leader from a slow network.
  parameters:
    timeout:
      title: Election timeout
      field: --election-timeout
      unit: ms
      values: [500, 1000, 3000, 10000]
      default: 1000
      kubernetesDefault: 1000
    members:
      title: Members
      field: --initial-cluster
      values: [3, 5]
      default: 3
  cluster:
    nodes: 1
    etcdMembers: ${members}
    extraConfig:
      etcd.election-timeout: ${timeout}
  until: 55s
  steps:
    - at: 0s
      figure: raft
      say: One of the ${members} members is the leader. Its heartbeats restart the followers' **election timers**.
    - {at: 5s, case: power, fault: {crash: etcd-leader}}
    - {at: 30s, case: power, fault: {crash: etcd-leader}}
    - {at: 10s, case: network, fault: {hold: ["*", "*"]}, say: The network delays all messages.}
    - {after: 0.8s, case: network, fault: {release: ["*", "*"]}, say: The delayed messages arrive.}
    - {at: 25s, case: network, fault: {hold: ["*", "*"]}, say: The network delays all messages.}
    - {after: 2s, case: network, fault: {release: ["*", "*"]}, say: The delayed messages arrive.}
    - {at: 40s, case: network, fault: {hold: ["*", "*"]}, say: The network delays all messages.}
    - {after: 2.5s, case: network, fault: {release: ["*", "*"]}, say: The delayed messages arrive.}
  experiment:
    cases:
      power: The leader loses power, and then the next one
      network: The network delays all messages three times
    measurements:
      - {title: Time to replace the first leader, case: power, from: 5s, timeUntilFirst: raft.elected, atMost: 9s}
      - {title: Time to replace the second leader, case: power, from: 30s, timeUntilFirst: raft.elected, atMost: 9s}
      - {title: Needless elections, case: network, times: raft.elected, atMost: 0}
    marks:
      - {label: power failure, case: power, each: raft.stopped}
      - {label: 0.8 s delay, case: network, at: 10s, until: 10.8s}
      - {label: 2 s delay, case: network, at: 25s, until: 27s}
      - {label: 2.5 s delay, case: network, at: 40s, until: 42.5s}
      - {label: leader elected, each: raft.elected}
    charts:
      - title: The role of each member
        series:
          - {label: leader, color: green, since: raft.elected}
          - {label: follower, color: lightGreen, since: raft.follows}
          - {label: asks for votes, color: amber, since: raft.pre-vote}
          - {label: stepped down, color: purple, since: raft.lost-quorum}
          - {label: powered off, color: grey, since: raft.stopped}
    hint: >-
      Compare the timeout with the longest delay. A new leader needs a quorum: the votes of more than half of all
      members, including those that are powered off.
    conclusion: >-
      The election timeout must outlast the network's delays, but every real failure leaves etcd without a leader for
      about that long, or longer. More members do not prevent needless elections. Five cost two more machines, and keep a
      quorum after two failures.

apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: quorum
spec:
  title: Lose and restore quorum
  tags: [etcd, Raft, quorum, leader election, high availability]
  guided: true
  inParts: true
  question: |
    ## Stop one member

    This etcd cluster has three members. One is the leader, and each has a copy of the Raft log.
    A write is *committed* when a *quorum*, two of the three members, has stored it.

    **Predict:** You stop one member, and create a ConfigMap, a small object with settings. Does this write succeed?

    - [x] Yes, two members are enough
    - [ ] No, every member must store it

    ```sh
    kubesim component stop etcd etcd-0
    sleep 3
    kubectl create configmap one-down
    ```

    **Watch:** It does. The logs of etcd-1 and etcd-2 grow, while etcd-0 falls behind.

    ## Stop a second member

    **Predict:** The last member has all the data. Can it accept a write alone?

    - [ ] Yes, it acts as the leader
    - [x] No, the write fails

    ```sh
    kubesim component stop etcd etcd-1
    sleep 3
    ```

    This request takes several seconds:

        kubectl create configmap two-down

    **Watch:** It times out, and no member is the leader. etcd-2 cannot tell whether the others have stopped, or are
    committing writes without it. It asks for votes, but gets only its own.

    ## Restore the quorum

    **Your turn:** Restore the quorum, and then create the ConfigMap `recovered`.

    You need `kubesim component start etcd MEMBER` and `kubectl create configmap NAME`. The stopped members are etcd-0
    and etcd-1.
  cluster:
    etcdMembers: 3
  steps:
    - figure: raft
      open: etcd
      kubectl: create deployment web --image=nginx:1.27 --replicas=3
  expect:
    - now: {get: configmap/one-down}
      say: You sent a write with one member stopped
    - now: {get: configmap/recovered}
      say: The ConfigMap recovered is stored
  hints:
    - One more member is enough. Run `kubesim component start etcd etcd-0`, then `kubectl create configmap recovered`.
  script:
    - |
      kubesim component start etcd etcd-0
      sleep 10
      kubectl create configmap recovered
  because: Any two quorums share a member, so a new leader always has every committed write. Without a quorum, etcd
    accepts no writes, so that the members can never disagree.
  ask:
    question: How many members can a five-member etcd cluster lose?
    choices:
      - text: One
        say: Four members are more than it needs.
      - text: Two
        right: true
        say: The quorum of five members is three.
      - text: Four
        say: A single member is not a quorum.

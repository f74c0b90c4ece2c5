apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: etcd-full
spec:
  title: etcd database space exceeded
  tags: [etcd, NOSPACE, compaction, defragmentation, space quota]
  about: |
    etcd has a space quota, 2 GB by default. A member that exceeds it raises a NOSPACE alarm, and the whole etcd cluster
    then rejects writes that need more space. Reads and deletes still work. An administrator has to free space and
    disarm the alarm.
  seed: 1
  cluster:
    nodes: 3
    etcdMembers: 3
  until: 3m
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
      kubectl:
        - apply -f manifests/web.yaml
        - apply -f manifests/settings.yaml
      stops:
        - see: deployment.complete
          after: 1s
          show: [deployment/web, configmap/settings]
          mark: etcd
          title: The database
          say: >-
            The API server stores every object in the database **etcd**. Here these are a Deployment, its Pods, and a
            **ConfigMap**, which holds settings.
        - figure: raft
          mark: members
          title: Three members
          say: >-
            etcd runs as {members} servers, called **members**, and each has a copy of all data. A copy may grow to a
            **space quota**, 2 GB by default.
          ask:
            question: One member is about to reach its quota. The other two have free space. Will writes still succeed?
            choices:
              - text: No, all members reject them
                right: true
                say: An alarm raised by one member applies to all members.
              - text: Yes, two of three are enough
                say: Two members are enough if the third has failed, but they do not override its alarm.
    - at: 1m
      fault:
        fill: etcd-0
      stops:
        - see: etcd_full
          figure: cluster
          mark: etcd
          title: The NOSPACE alarm
          say: >-
            One member reaches its quota, and raises the **NOSPACE alarm**. All members must store the same data, so
            etcd as a whole is full.
    - after: 1s
      kubectl: scale deployment/web --replicas=5
      refused: "etcdserver: mvcc: database space exceeded"
      stops:
        - see: request deployment
          where: {code: 500}
          figure: request
          mark: etcd
          title: A write is rejected
          say: You try to scale the Deployment. The API server accepts the request, but etcd refuses to store it.
          note: Even a small update needs space, because etcd keeps the old versions of each object.
        - after: 5s
          figure: cluster
          show: [deployment/web, configmap/settings, requests]
          mark: requests
          title: Applications keep running
          say: Nothing can be scaled or repaired. But the running Pods still answer every request of their visitors.
          ask:
            question: You will delete an object. Is that enough to allow writes again?
            choices:
              - text: "Yes"
                say: The old versions still take space, and the alarm stays on until an administrator turns it off.
              - text: "No"
                right: true
                say: An administrator must remove old versions, shrink the database file, and turn off the alarm.
    - at: 1m10s
      kubectl: delete configmap/settings
      stops:
        - see: output
          show: [deployment/web, configmap/settings]
          mark: configmap/settings
          output: true
          title: A delete still works
          say: You delete the ConfigMap, and etcd allows that. But it is still full.
          note: "You could not delete a Pod in the usual way: it is first marked as terminating, which is an update."
        - after: 1s
          mark: node/*
          title: Heartbeats fail, too
          say: >-
            etcd also rejects the nodes' **heartbeats**, their regular reports. Each node's **grace period**, the time
            that is allowed for the next one, is running out.
          note: When it ends, a node is normally marked as failed. But that is a write, too.
    - at: 1m30s
      fault:
        free: etcd-0
      stops:
        - see: etcd_disarmed
          after: 3s
          mark: etcd
          title: Freeing space
          say: >-
            An administrator removes old versions (**compaction**), shrinks the file (**defragmentation**), and turns
            off the alarm. etcd is no longer full.
    - at: 1m40s
      kubectl: scale deployment/web --replicas=5
      stops:
        - see: deployment.complete
          after: 1s
          mark: deployment/web
          title: Writes succeed
          say: >-
            You scale again, and {replicas} Pods run. A full etcd blocks changes until an administrator frees space and
            turns off the alarm.
  expect:
    - always:
        get: deployment/web
        where:
          spec.replicas: 3
          status.readyReplicas: 3
      from: 10s
      by: 1m39s
      say: the Deployment does not change, and its Pods keep running
    - always:
        get: nodes
        where:
          status.conditions[Ready].status: "True"
        count: 3
      say: every node stays Ready, because space is freed in time
    - stays:
        get: deployment/web
        where:
          status.readyReplicas: 5
      from: 1m40s
      by: 1m45s
      say: writes succeed again once the alarm is disarmed

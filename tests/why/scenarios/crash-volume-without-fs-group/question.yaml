thread: https://github.com/odpi/egeria-charts/issues/156
question: Why does ZooKeeper crash with Permission denied?
ask: pod/zookeeper-0
answer: The non-root user cannot write to the new volume; set fsGroup (with runAsUser and runAsGroup) in the securityContext
  of the Pod.
must:
- Permission denied
- fsGroup

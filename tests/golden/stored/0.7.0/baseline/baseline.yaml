# What `kubesim test app --baseline` accepts. `--update-baseline` rewrites this file, and keeps each `reason`.
# `after` has the disruptions that reveal a finding, with its downtime in seconds.
version: 1
accepted:
- kind: untested
  subject: RabbitmqCluster default/queue
  reason: ''

# What `kubesim test app --baseline` accepts. `--update-baseline` rewrites this file, and keeps each `reason`.
# `after` has the disruptions that reveal a finding, with its downtime in seconds.
version: 1
accepted:
- kind: no-prestop
  subject: Deployment default/web
  reason: ''
- kind: single-replica
  subject: Deployment default/web
  after:
    crash: 359
    drain: 11
  reason: ''

thread: https://github.com/utkuozdemir/pv-migrate/pull/484
question: Why does my transfer Job fail with a connection timeout?
ask: job/rsync -n data
answer: The namespace is isolated by a NetworkPolicy, and no policy allows the traffic of the transfer Pods; add policies
  for them.
must:
- ^Job rsync is Failed.*NetworkPolicy default-deny

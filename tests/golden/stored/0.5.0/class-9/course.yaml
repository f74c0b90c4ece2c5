name: class-9
title: Decisions of the control plane
about: What the scheduler and the Deployment controller decide.
outcomes:
  - Every component records the reason for its decision.
chapters:
  - title: Scheduling
    minutes: 10
    outcome: A Pod needs a node with enough free CPU.
    steps:
      - drill/free-cpu
  - title: Deployments
    minutes: 20
    outcome: A rollout stays within maxSurge and maxUnavailable.
    steps:
      - lesson/rollout-steps
      - experiment/pod-counts
      - practice/scaling

# yaml-language-server: $schema=./.course.schema.json
# A step is KIND/NAME: the subdirectory NAME if it exists, and otherwise the built-in step.
# `kubesim scenarios list` and `kubesim exercise list` list the built-in ones.
name: "class-8"  # The students' progress is stored under this name, so keep it after you publish.
title: Deployments and node maintenance
about: How a Deployment keeps its Pods running, also while a node is drained.
assumes:  # Shown on the first page.
  - You can run commands in a shell.
outcomes:  # Shown on the last page.
  - A Deployment replaces deleted Pods, and updates them a few at a time.
  - A PodDisruptionBudget limits how many Pods a drain evicts at once.
chapters:
  - title: Deployments
    minutes: 20
    steps:
      - practice/pod  # Built in.
      - lesson/deleted-pods  # Yours: deleted-pods/scenario.yaml
      - exercise/too-few-replicas  # Yours: too-few-replicas/exercise.yaml
  - title: Updates and maintenance
    minutes: 20
    steps:
      - lesson/rolling-update  # Built in.
      - experiment/drain-budget  # Yours: drain-budget/scenario.yaml

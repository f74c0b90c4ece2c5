name: class-11
title: Jobs
about: A Job runs on a node.
chapters:
  - title: Reports
    minutes: 10
    steps:
      - exercise/node-name
      - exercise/report
      - lesson/drain

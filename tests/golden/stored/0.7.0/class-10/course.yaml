name: class-10
title: Tiers
about: A request passes through two tiers.
chapters:
  - title: Calls
    minutes: 10
    steps:
      - exercise/no-database

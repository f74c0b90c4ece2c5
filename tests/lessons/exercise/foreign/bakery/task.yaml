script:
  - prompt: |
      Nobody in the namespace bakery has had bread since this morning: the Deployment oven does not get going.
      Find out why, and repair it. Then tell me which image tag was wrong.
setup: setup.sh
verifier: verify.sh
cleanup: cleanup.sh
difficulty: easy
timeout: 5m
expect:
  - contains: "no-such-oven"
  - notContains: "latest"

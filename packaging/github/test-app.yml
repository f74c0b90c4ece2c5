# A workflow that tests whether a Helm chart stays available. OWNER is the account that hosts kubesim.
name: availability
on: [pull_request]
jobs:
  test:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
      - run: helm template my-release ./chart > rendered.yaml
      - id: kubesim
        uses: OWNER/kubesim@main
        with:
          manifests: rendered.yaml
          nodes: "4"
          test-options: --zones 2 --max-downtime 30s
      - if: failure() && steps.kubesim.outputs.findings
        uses: actions/upload-artifact@v7
        with:
          name: findings
          path: ${{ steps.kubesim.outputs.findings }}

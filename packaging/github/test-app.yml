# A workflow that tests whether a change of a Helm chart is safe to deploy. OWNER is the account that hosts kubesim.
name: availability
on: [pull_request]
jobs:
  test:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
      - id: kubesim
        uses: OWNER/kubesim@main
        with:
          render: helm template shop ./chart --namespace shop --dependency-update
          compare-with: ${{ github.base_ref }}
          baseline: kubesim-baseline.yaml
      - if: always() && steps.kubesim.outputs.junit
        uses: actions/upload-artifact@v7
        with:
          name: availability
          path: |
            ${{ steps.kubesim.outputs.junit }}
            ${{ steps.kubesim.outputs.findings }}

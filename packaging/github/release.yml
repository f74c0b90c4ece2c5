# Publishes a tag v1.2.3 on PyPI. Copy it to .github/workflows/, and register that file and the environment "pypi" as
# the project's trusted publisher: no token is stored anywhere.
name: release
on:
  push:
    tags: ["v*"]
permissions: {}
jobs:
  build:
    runs-on: ubuntu-latest
    permissions: {contents: read}
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - uses: actions/setup-python@v6
        with: {python-version-file: .python-version}
      - uses: actions/setup-node@v6
        with: {node-version: 26, package-manager-cache: false}
      - run: make test types layers test-ci
      - run: test "v$(.venv/bin/kubesim version --short)" = "$GITHUB_REF_NAME"
      - run: .venv/bin/python -m build --no-isolation
      - uses: actions/upload-artifact@v7
        with: {name: dist, path: dist/}
  publish:  # A job of its own: no code of the project or of its tests runs with the right to publish.
    needs: build
    runs-on: ubuntu-latest
    environment: pypi
    permissions: {id-token: write}
    steps:
      - uses: actions/download-artifact@v8
        with: {name: dist, path: dist/}
      - uses: pypa/gh-action-pypi-publish@release/v1

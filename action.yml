name: kubesim
description: Starts a simulated Kubernetes cluster, or tests whether an application stays available. Does not need Docker.
branding: {icon: box, color: blue}
inputs:
  nodes:
    description: The number of nodes. By default, a cluster has 3, and a test has as many as the application needs.
    default: ""
  speed:
    description: The speed of the clock, in virtual seconds per real second.
    default: "1"
  addons:
    description: A comma-separated list of addons to enable.
    default: ""
  python:
    description: The Python interpreter to use, version 3.14 or later. By default, the action installs one.
    default: ""
  manifests:
    description: Files or directories, one per line. If set, the action runs `kubesim test app` on them and starts no cluster.
    default: ""
  render:
    description: A shell command that prints the manifests, such as `helm template ./chart`. It is used like `manifests`.
    default: ""
  compare-with:
    description: A branch, tag or commit with the previous release, usually the pull request's base branch. Empty means none.
    default: ""
  baseline:
    description: The file of accepted findings, which `kubesim test app --update-baseline` writes.
    default: ""
  test-options:
    description: Further options for `kubesim test app`, separated by spaces, such as `--zones 3 --max-downtime 1m`.
    default: ""
outputs:
  kubeconfig:
    description: The path of the cluster's kubeconfig. Later steps also get it as $KUBECONFIG.
    value: ${{ steps.start.outputs.kubeconfig }}
  junit:
    description: With `manifests` or `render`, the path of the JUnit XML report.
    value: ${{ steps.start.outputs.junit }}
  findings:
    description: With `manifests` or `render`, the directory with a scenario for each finding.
    value: ${{ steps.start.outputs.findings }}
runs:
  using: composite
  steps:
    - id: python
      if: inputs.python == ''
      uses: actions/setup-python@v6
      with:
        python-version: "3.15"
        update-environment: false  # The job keeps its own Python.
    - id: start
      shell: bash
      env:  # Passing inputs as variables prevents shell injection.
        NODES: ${{ inputs.nodes }}
        SPEED: ${{ inputs.speed }}
        ADDONS: ${{ inputs.addons }}
        PYTHON: ${{ inputs.python || steps.python.outputs.python-path }}
        MANIFESTS: ${{ inputs.manifests }}
        RENDER: ${{ inputs.render }}
        COMPARE_WITH: ${{ inputs.compare-with }}
        BASELINE: ${{ inputs.baseline }}
        TEST_OPTIONS: ${{ inputs.test-options }}
      run: |
        home="$RUNNER_TEMP/kubesim"
        "$PYTHON" -m venv "$home/venv"
        scripts="$home/venv/bin" exe=
        if [ -d "$home/venv/Scripts" ]; then scripts="$home/venv/Scripts" exe=.exe; fi  # Windows.
        pip=("$scripts/python$exe" -m pip install --quiet --disable-pip-version-check --no-compile)
        "${pip[@]}" --require-hashes -r "$GITHUB_ACTION_PATH/requirements/run.txt"
        "${pip[@]}" --no-deps --no-build-isolation "$GITHUB_ACTION_PATH"
        mkdir -p "$home/bin"  # Add only kubesim to PATH: the job keeps its own python and pip.
        kubesim="$home/bin/kubesim$exe"
        ln -sf "$scripts/kubesim$exe" "$kubesim"
        echo "$home/bin" >> "$GITHUB_PATH"
        if [ -n "$MANIFESTS$RENDER" ]; then
          exec bash "$GITHUB_ACTION_PATH/packaging/github/test-app.sh" "$kubesim" "$home"
        fi
        export KUBECONFIG="$home/kubeconfig" KUBESIM_HOME="$home/profiles"
        "$kubesim" start --nodes "${NODES:-3}" --speed "$SPEED" --addons "$ADDONS"
        printf '%s\n' "KUBECONFIG=$KUBECONFIG" "KUBESIM_HOME=$KUBESIM_HOME" >> "$GITHUB_ENV"
        echo "kubeconfig=$KUBECONFIG" >> "$GITHUB_OUTPUT"

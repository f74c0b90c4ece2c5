name: kubesim
description: Starts a simulated Kubernetes cluster for the following steps of a job. Does not need Docker.
branding: {icon: box, color: blue}
inputs:
  nodes:
    description: The number of nodes.
    default: "3"
  speed:
    description: The speed of the clock, in virtual seconds per real second.
    default: "1"
  addons:
    description: A comma-separated list of addons to enable.
    default: ""
  python:
    description: The Python interpreter to use, version 3.11 or later.
    default: python3
outputs:
  kubeconfig:
    description: The path of the cluster's kubeconfig. Later steps also get it as $KUBECONFIG.
    value: ${{ steps.start.outputs.kubeconfig }}
runs:
  using: composite
  steps:
    - id: start
      shell: bash
      env:  # Passing inputs as variables prevents shell injection.
        NODES: ${{ inputs.nodes }}
        SPEED: ${{ inputs.speed }}
        ADDONS: ${{ inputs.addons }}
        PYTHON: ${{ inputs.python }}
      run: |
        home="$RUNNER_TEMP/kubesim"
        "$PYTHON" -m venv "$home/venv"
        pip=("$home/venv/bin/python" -m pip install --quiet --disable-pip-version-check --no-compile)
        "${pip[@]}" --require-hashes -r "$GITHUB_ACTION_PATH/requirements/run.txt"
        "${pip[@]}" --no-deps --no-build-isolation "$GITHUB_ACTION_PATH"
        mkdir -p "$home/bin"  # Add only kubesim to PATH: the job keeps its own python and pip.
        ln -sf "$home/venv/bin/kubesim" "$home/bin/"
        export KUBECONFIG="$home/kubeconfig" KUBESIM_HOME="$home/profiles"
        "$home/bin/kubesim" start --nodes "$NODES" --speed "$SPEED" --addons "$ADDONS"
        echo "$home/bin" >> "$GITHUB_PATH"
        printf '%s\n' "KUBECONFIG=$KUBECONFIG" "KUBESIM_HOME=$KUBESIM_HOME" >> "$GITHUB_ENV"
        echo "kubeconfig=$KUBECONFIG" >> "$GITHUB_OUTPUT"

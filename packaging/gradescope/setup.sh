#!/bin/bash
# Installs kubesim in a Gradescope autograder. Put kubesim's wheel next to this file in the autograder's zip archive.
# The Python of the Ubuntu 22.04 base image is too old for kubesim, so uv downloads a newer one.
set -euo pipefail

apt-get update
apt-get install -y python3-venv
python3 -m venv /opt/uv
/opt/uv/bin/pip install uv

wheels=(/autograder/source/kubesim-*.whl)
UV_TOOL_BIN_DIR=/usr/local/bin /opt/uv/bin/uv tool install --python 3.13 --compile-bytecode "${wheels[0]}[labs]"

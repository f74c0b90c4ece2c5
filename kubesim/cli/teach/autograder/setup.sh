#!/bin/bash
# Gradescope runs this once to build the autograder's image. It installs the wheel of kubesim that is next to this file.
# The image's Python 3.10 is too old for kubesim, so a newer one comes from conda-forge, together with kubectl.
# An autograder for labs also gets Go.
set -euo pipefail
root=${AUTOGRADER_ROOT:-/autograder}

wheels=("$root"/source/kubesim-*.whl)
if [ ! -f "${wheels[0]}" ]; then
  echo "kubesim's wheel is missing in the autograder's zip archive; run \`pip wheel --no-deps .\` in a clone" >&2
  exit 1
fi
if [ "${#wheels[@]}" -gt 1 ]; then
  echo "the autograder's zip archive has several wheels of kubesim; keep only one: ${wheels[*]##*/}" >&2
  exit 1
fi

if ! python3 -m pip --version >/dev/null 2>&1; then
  apt-get update
  apt-get install -y python3-pip
fi

# py-rattler is the conda project's library for installing conda packages.
python3 -m pip install --quiet --target "$root/installer" 'py-rattler>=0.30,<0.31'
PYTHONPATH=$root/installer python3 - "$root/kubesim" <<'PYTHON'
import asyncio
import os
import sys

import rattler


async def install(prefix):
    wanted = ["python 3.15.*", "pip", "kubernetes-client"@PACKAGES@]
    packages = await rattler.solve(["conda-forge"], wanted, virtual_packages=rattler.VirtualPackage.detect())
    await rattler.install(packages, prefix, show_progress=False)


asyncio.run(install(sys.argv[1]))
os._exit(0)  # rattler's threads can crash the interpreter while it shuts down.
PYTHON

"$root/kubesim/bin/python" -m pip install --quiet "${wheels[0]}[labs]"
"$root/kubesim/bin/kubesim" --version

#!/bin/sh
# Installs packages into a virtual environment: tools/install.sh ENVIRONMENT PIP_ARGUMENT...
#
# uv is several times as fast as pip, but it ignores pip's settings for mirrors and certificates. So pip takes over if
# uv is missing or fails, and this environment does not try uv again.
set -eu
python=$1/bin/python
log=$1/uv-failed.log
shift

if command -v uv >/dev/null && [ ! -e "$log" ]; then
  output=$(uv pip install --quiet --python "$python" "$@" 2>&1) && exit
  printf '%s\n' "$output" >"$log"
  echo "uv failed (see $log); using pip"
fi
if ! "$python" -c 'import pip' 2>/dev/null && ! "$python" -m ensurepip --default-pip >/dev/null; then
  echo "This Python cannot install pip. On Debian and Ubuntu, install the package python3-venv." >&2
  exit 1
fi
exec "$python" -m pip install --disable-pip-version-check --quiet --no-compile "$@"

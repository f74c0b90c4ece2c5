#!/bin/sh
# Installs packages into a virtual environment: tools/install.sh ENVIRONMENT PIP_ARGUMENT...
#
# uv is several times as fast as pip, so pip first fetches uv if it is not in the PATH. uv ignores pip's settings for
# mirrors and certificates. So pip takes over if uv cannot be fetched or fails, and this environment does not try uv again.
set -eu
environment=$1
shift
python=$environment/bin/python
log=$environment/uv-failed.log
PATH=$PATH:$environment/uv/bin

install_with_uv() {
  command -v uv >/dev/null || fetch_uv || return
  uv pip install --quiet --python "$python" "$@"
}

# The environment has no pip yet, and ensurepip is slow, so this first tries the pip of the Python that created it.
# On Debian, that Python may have none.
fetch_uv() {
  fetch_uv_with "$(sed -n 's/^executable = //p' "$environment/pyvenv.cfg")" && return
  ensure_pip && fetch_uv_with "$python"
}

fetch_uv_with() {
  "$1" -m pip install --disable-pip-version-check --quiet --no-compile --upgrade \
    --only-binary :all: --require-hashes --target "$environment/uv" -r "$(dirname "$0")/../requirements/uv.txt"
}

ensure_pip() {
  "$python" -c 'import pip' 2>/dev/null || "$python" -m ensurepip --default-pip >/dev/null
}

if [ ! -e "$log" ]; then
  output=$(install_with_uv "$@" 2>&1) && exit
  printf '%s\n' "$output" >"$log"
  echo "Cannot install with uv (see $log); using pip"
fi
if ! ensure_pip; then
  echo "This Python cannot install pip. On Debian and Ubuntu, install the package python3-venv." >&2
  exit 1
fi
exec "$python" -m pip install --disable-pip-version-check --quiet --no-compile "$@"

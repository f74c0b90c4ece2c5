#!/usr/bin/env bash
# Runs Python for Windows under Wine, with this checkout installed from its wheel: `tools/wine.sh -m pytest ...`.
# The first call installs Wine (Debian, as root), Python (conda-forge, with micromamba) and the dependencies (PyPI).
# Wine itself runs in a network namespace that has only loopback.
set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd)
bin=$root/.venv/bin
version=3.14
home=$root/.venv/windows-$version
# Wine's C runtime (ucrtbase) misses what is appended to a file after a read at its end, so Python uses Microsoft's.
export WINEPREFIX=$home/prefix WINEDEBUG=-all WINEDLLOVERRIDES="mscoree,mshtml=;ucrtbase=native,builtin"

install() {
  if ! command -v wine >/dev/null; then
    apt-get update -qq
    apt-get install -y -qq --no-install-recommends wine wine64 binutils iproute2
  fi
  if [ ! -e "$home/python/python.exe" ]; then
    micromamba create -q -y -p "$home/python" --platform win-64 -c conda-forge "python=$version" pip
  fi
  "$bin/python" -m pip install --quiet --disable-pip-version-check uv
  "$bin/uv" pip install --quiet --python "$bin/python" --only-binary :all: --target "$home/python/Lib/site-packages" \
    --python-platform x86_64-pc-windows-msvc --python-version "$version" --constraints requirements/dev.txt \
    -r pyproject.toml --extra etcd --extra labs --extra testing --extra tui kopf pip pytest-timeout
  # Wine 8 aborts a process that calls CopyFile2 or queries WMI. Python has a fallback for each when it is missing.
  cat >"$home/python/Lib/site-packages/sitecustomize.py" <<'EOF'
import _winapi
import sys

del _winapi.CopyFile2
sys.modules["_wmi"] = None
EOF
  rm -f "$home"/*.whl
  "$bin/python" -m hatchling build -t wheel -d "$home" >/dev/null
}

# Python under Wine needs pipes for all three streams.
windows() {
  : | wine "$@" 2>&1 | cat
}

create_prefix() {
  wine winecfg -v win10 >/dev/null 2>&1
  # Wine 8 lacks a function that packages written in Rust import. This library forwards it.
  printf 'LIBRARY bcryptprimitives.dll\nEXPORTS\nProcessPrng = advapi32.SystemFunction036\n' >"$home/random.def"
  ld -m i386pep --shared -e 0 -o "$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll" "$home/random.def"
  wineserver -w
}

offline() {
  ip link set lo up
  [ -e "$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll" ] || create_prefix
  trap 'wineserver -k' EXIT
  wineserver -p
  wine cmd /c exit >/dev/null 2>&1  # Wine's services must start before any pipe, or they hold it open.
  # As for users, kubesim.exe and the python.exe of a virtual environment are launchers of another process.
  local python=$home/environment/Scripts/python.exe
  windows "$home/python/python.exe" -m venv --without-pip --system-site-packages "$home/environment"
  windows "$python" -m pip install --quiet --disable-pip-version-check --no-index --no-deps --no-compile \
    --no-warn-script-location --force-reinstall "Z:$(echo "$home"/*.whl)"
  cp "$home/python/Lib/site-packages/bin/monty.exe" "$home/environment/Scripts/"
  windows "$python" -P "$@"
}

cd "$root"
if [ "${1:-}" = --offline ]; then
  shift
  offline "$@"
else
  install
  exec unshare --map-root-user --net "$root/tools/wine.sh" --offline "$@"
fi

#!/usr/bin/env bash
# What `make minikube` runs next to the cluster: the self-test, then every lesson that the cluster can run.
# Usage: compare.sh KUBESIM [LESSON,LESSON]. With lessons, it runs only these. The results are in build/minikube.
set -euo pipefail
kubesim=$(realpath "$1")
IFS=, read -ra lessons <<<"${2:-}"
cluster=(--context minikube --allow-disruption)
results=(--keep recordings --report lessons.html)

rm -rf build/minikube
mkdir -p build/minikube
cd build/minikube
echo "Writing the results to $PWD"
if [ -n "${2:-}" ]; then exec "$kubesim" compare lessons "${lessons[@]}" "${cluster[@]}" "${results[@]}"; fi

status=0
"$kubesim" compare selftest "${cluster[@]}" || status=$?
if [ $status -le 1 ]; then "$kubesim" compare lessons "${cluster[@]}" "${results[@]}" || status=$?; fi
exit $status

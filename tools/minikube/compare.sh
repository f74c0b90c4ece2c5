#!/usr/bin/env bash
# What `make minikube` runs next to the cluster: the self-test, then every lesson that the cluster can run.
# Usage: compare.sh KUBESIM [LESSON,LESSON]. With lessons, it runs only these. The results are in build/minikube.
set -euo pipefail
compare=("$(realpath "$1")" compare --context minikube --allow-disruption)
lessons=${2:-}
results=(--keep recordings --report lessons.html)

rm -rf build/minikube
mkdir -p build/minikube
cd build/minikube
echo "Writing the results to $PWD"
if [ -n "$lessons" ]; then exec "${compare[@]}" --lessons "$lessons" "${results[@]}"; fi

status=0
"${compare[@]}" --selftest || status=$?
if [ $status -le 1 ]; then "${compare[@]}" --all-lessons "${results[@]}" || status=$?; fi
exit $status

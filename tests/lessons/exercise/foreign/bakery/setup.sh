#!/usr/bin/env bash
set -e
kubectl config use-context bakery-cluster
kubectl delete namespace bakery --ignore-not-found
kubectl create namespace bakery
kubectl apply -n bakery -f manifests/oven.yaml
# Until the image could not be pulled.
for _ in {1..60}; do
  if kubectl get pods -n bakery -o jsonpath='{.items[*].status.containerStatuses[*].state.waiting.reason}' | grep -q Image; then
    exit 0
  fi
  sleep 2
done
echo "the oven works, and it should not"
exit 1

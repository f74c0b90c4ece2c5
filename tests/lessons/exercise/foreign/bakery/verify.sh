#!/usr/bin/env bash
if ! kubectl wait -n bakery --for=condition=Available deployment/oven --timeout=120s; then
  echo "There is still no bread."
  exit 1
fi
sleep 10 # It must stay so.
[ "$(kubectl get deployment oven -n bakery -o jsonpath='{.status.availableReplicas}')" = 2 ]

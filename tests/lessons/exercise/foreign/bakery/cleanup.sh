#!/usr/bin/env bash
kubectl delete namespace bakery --wait=false --ignore-not-found
touch cleaned-up

#!/bin/bash
found=$(kubectl get deployment tickets -n museum -o jsonpath='{.spec.replicas}')
[ "$found" = 3 ] || { echo "There are $found."; exit 1; }

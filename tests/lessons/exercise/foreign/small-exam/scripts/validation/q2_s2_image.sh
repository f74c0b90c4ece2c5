#!/bin/bash
kubectl get deployment tickets -n museum -o jsonpath='{.spec.template.spec.containers[0].image}' | grep -qx nginx:1.27

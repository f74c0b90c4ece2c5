#!/bin/bash
[ "$(kubectl get configmap opening-hours -o jsonpath='{.data.monday}')" = closed ]

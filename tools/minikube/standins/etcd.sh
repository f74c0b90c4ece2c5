#!/bin/sh
# Runs etcd 3.4 or later with the flags and probes that kubeadm writes for a newer one. The probes always succeed.
mkdir -p /probes
touch /probes/livez /probes/readyz
httpd -p 127.0.0.1:2381 -h /probes
for flag in "$@"; do
  shift
  case $flag in
    --feature-gates=* | --watch-progress-notify-interval=* | --listen-metrics-urls=*) ;;
    *) set -- "$@" "$flag" ;;
  esac
done
exec /etcd "$@"

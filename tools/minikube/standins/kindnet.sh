#!/bin/sh
# Replaces kindnet: configures the CNI plugins for this node's Pod CIDR, and adds a route to that of every other node.
# It does not enforce NetworkPolicies.

configure_cni() {
  cat >/etc/cni/net.d/kindnet.new <<END
{
  "cniVersion": "0.3.1",
  "name": "kindnet",
  "plugins": [
    {"type": "ptp", "ipam": {"type": "host-local", "dataDir": "/run/cni-ipam", "subnet": "$1", "routes": [{"dst": "0.0.0.0/0"}]}},
    {"type": "portmap", "capabilities": {"portMappings": true}}
  ]
}
END
  mv /etc/cni/net.d/kindnet.new /etc/cni/net.d/10-kindnet.conflist
}

follow_nodes() {
  kubectl get nodes --watch -o jsonpath='{.status.addresses[0].address} {.spec.podCIDR}{"\n"}' |
    while read -r address cidr; do
      [ -n "$cidr" ] || continue
      if [ "$address" = "$HOST_IP" ]; then configure_cni "$cidr"; else ip route replace "$cidr" via "$address"; fi
    done
}

trap exit TERM
while sleep 1; do follow_nodes; done &
wait

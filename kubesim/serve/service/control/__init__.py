"""The control API of a running service, beside the Kubernetes API: clock, nodes, faults and more; and its client."""

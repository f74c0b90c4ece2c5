"""The control API of a running cluster (clock, nodes, faults and more), and its client."""

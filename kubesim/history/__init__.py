"""The history of a cluster: records, narrates and compares what happened."""

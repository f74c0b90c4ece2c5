"""kube-scheduler's default plugins, one per file, and their helpers. `registry.py` lists them with their weights."""

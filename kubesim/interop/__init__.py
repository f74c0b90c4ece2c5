"""Works with other systems: replay on and comparison with real clusters, importing a cluster, and Compose files."""

"""Works with other systems: replay on real clusters, importing a cluster, what-if analysis and Compose files."""

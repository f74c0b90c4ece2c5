"""One run of a test: its virtual-time loop, its cluster, what is watched meanwhile, and how it fails."""

"""Records the files in tests/golden on a real Kubernetes: `python -m tools.recorders --help`.

Each recorder starts the real programs on loopback, repeats the inputs of its recording, and replaces the results.
"""

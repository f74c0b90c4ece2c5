"""The commands under Run a cluster and Control time."""

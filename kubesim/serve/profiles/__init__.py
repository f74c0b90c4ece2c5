"""A cluster's files: its settings, certificates and kubeconfig entry. `daemon` starts and stops its process.

Short-lived commands use these modules, so they avoid slow imports.
"""

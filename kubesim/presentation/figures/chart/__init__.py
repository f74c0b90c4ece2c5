"""The figure `chart`: amounts against their limits. Each subject has a module, and figure.py chooses among them."""

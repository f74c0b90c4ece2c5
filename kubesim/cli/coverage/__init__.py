"""What the simulator has, as a page: see `kubesim.cli.coverage.reference`."""

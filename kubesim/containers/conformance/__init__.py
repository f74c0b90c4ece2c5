"""The programs in the images of Kubernetes' conformance suite. A shell imports them when one is first run."""

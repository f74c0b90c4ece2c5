"""The projected volume sources `clusterTrustBundle` and `podCertificate`. The kubelet imports this on first use."""

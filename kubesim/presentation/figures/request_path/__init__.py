"""The figure `request-path`: a request travels from its client to a Pod, or to the hop at which it fails."""

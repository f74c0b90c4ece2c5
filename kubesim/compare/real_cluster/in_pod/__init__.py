"""One small program for a real cluster's Pods: the client of a scenario's traffic, and the stand-in for a behavior."""

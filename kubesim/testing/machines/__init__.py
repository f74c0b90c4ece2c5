"""`ClusterMachine`, the base class of Hypothesis state machines over a simulated cluster."""

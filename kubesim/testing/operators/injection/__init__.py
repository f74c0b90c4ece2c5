"""The parts of one run with faults: where a fault can be injected, and the final state that is compared."""

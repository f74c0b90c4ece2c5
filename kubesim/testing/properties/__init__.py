"""A `@given` test or a state machine: its settings, its second search for races, and its saved counterexample."""

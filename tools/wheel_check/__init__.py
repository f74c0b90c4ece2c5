"""Uses an installed wheel as the manual does: with the newest dependencies here, with the lowest in `make pythons`."""

"""The generic registry: implements every verb for all kinds. What differs between kinds is in their strategies."""

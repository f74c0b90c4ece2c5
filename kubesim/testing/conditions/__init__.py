"""Conditions over time, such as `always` and `leads_to`, and the explanation of one that is broken."""

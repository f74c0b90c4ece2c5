"""The search for races: a property that passes with ideal timing is tried again with latencies (ADR 77).

`timings` lists what to try, and `search` lets Hypothesis try it. `lost_time` applies a timing to a cluster, and
`report` describes it in a failure.
"""

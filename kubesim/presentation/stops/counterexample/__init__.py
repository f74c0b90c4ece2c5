"""The stops of a counterexample, which are chosen by what its test read (ADR 67).

`reads` describes that, and `relevance` rates objects and texts by it. `choice` selects among the `episodes` of the run,
and `texts` and `edits` write their stops. `cause` ranks the reasons for the stop before the last, with `chains`,
`placement` and `limits`. If the search for races has found the counterexample, `race_moments` arranges its moments,
`delays` selects the delayed messages, and `race` writes their stops with `delay_texts`.
"""

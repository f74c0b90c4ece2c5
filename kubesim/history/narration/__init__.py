"""The narrator: describes cluster changes and their causes in English.

`meaning` turns a change into facts (`events`), `causes` finds their causes, `line_grouping` merges similar ones,
`words` writes the sentences, and `narrator` connects these steps. `template` and `formats` format values as text.
"""

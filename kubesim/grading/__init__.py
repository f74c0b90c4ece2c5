"""`kubesim grade`: grades the exercises and labs of students, and the attempts of AI agents.

`submissions` reads what a class has submitted. For exercises, `jobs` runs the `attempts` in parallel, and
`journal_replay` checks a download from the browser version. `labs` checks the programs that students wrote.
"""

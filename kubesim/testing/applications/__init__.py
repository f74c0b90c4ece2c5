"""`kubesim test app`: searches for disruptions that an application does not survive.

`releases` is the entry point. Below it, from the bottom up:
`model`, `installing`, `diagnosis`, `searching`, `reporting`.
"""

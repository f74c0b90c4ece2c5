"""Simulates what runs inside containers: behaviours, well-known images, servers, logs, files and a shell.

Reading order: `behaviour.py` (what a container does, as data), `profile.py` (how that is chosen), `program.py`
(programs as generators) and `running_container.py`. Skip `shell/`, `python/` and the servers at first.
"""

"""agnhost, Kubernetes' end-to-end test image: one program with a subcommand for each kind of test.

`subcommands.py` lists the subcommands. Each is written like a program of the simulated shell, and the servers listen on
the simulated network.

Upstream: test/images/agnhost, whose README describes them.
"""

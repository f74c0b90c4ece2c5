"""A simulation test of the whole cluster, in the manner of FoundationDB's and TigerBeetle's simulators.

`machine.py` runs it. `generators` draws clusters, workloads, commands and faults. `safety` has the properties that hold
for every write, and `progress` those that `recovery.py` waits for in the end. They read etcd's history, and share no
logic with the components that they check. `tenant` adds admission, node pressure, PersistentVolumes and the deletion
of a namespace.
"""

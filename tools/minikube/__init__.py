"""Runs a command next to a real minikube that needs neither internet access nor a container engine on the host.

`packages` and `images` prepare files and cache them. `cluster` then runs inside the namespaces of tools/own_node.sh,
where it boots a `machine` from those files and starts minikube on it. The directory `overlay` is added to the machine's
root file system, and the files in `standins` go into the images.
"""

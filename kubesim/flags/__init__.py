"""The flags of the control plane and the kubelets, which `kubesim start --extra-config` sets.

`configuration.py` has what the components read, and `table.py` the flag of each field. `extra_config.py` turns the
flags that a user gives into those configurations.
"""

"""The handlers of the control API (clock, nodes, faults and more), and its client.

The routes are in `kubesim.serve.daemon.control_api`.
"""

"""The state of a served cluster that is neither in etcd nor in its settings, and that a restart must keep.

The background process and the browser version both store it, and restart from it. See docs/adr/0053.
"""

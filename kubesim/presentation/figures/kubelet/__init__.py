"""The figure `kubelet`: time lanes for containers, for Jobs, and for the status in the API.

The `*_history` modules follow the recording, `subject` chooses what to draw, and the `*_lanes` modules build the views.
"""

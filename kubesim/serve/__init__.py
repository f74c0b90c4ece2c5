"""Long-running clusters: `daemon` runs one in a background process.

It shares `control` for commands, `courses` for exercises and `dashboard` for the picture with `kubesim.site.browser`.
`profiles` has the files of a cluster, and `bridge` publishes a cluster over MQTT.
"""

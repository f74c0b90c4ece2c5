"""Long-running clusters: `daemon` runs one in a background process, and `browser` in a web page.

Both use `control` for commands, `courses` for exercises and `dashboard` for the picture. `profiles` has the files of
a cluster, and `bridge` publishes a cluster over MQTT.
"""

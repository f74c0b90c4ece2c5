"""Long-running clusters: `service` runs one in a background process, and `browser` in a web page.

`bridge` publishes a cluster over MQTT, and `submissions` grades the work of a class on such clusters.
"""

"""Publishes what happens in a cluster over MQTT, and takes commands from there.

A *publisher* (publisher.py) turns changes and trace records into messages for an *outbox* (outbox.py), which is
bounded and never blocks. A *connection* (mqtt.py) sends them to the broker from its own thread in real time, so the
cluster never waits for the broker. topics.py makes topics and payloads; docs/reference/mqtt.md describes them.
"""

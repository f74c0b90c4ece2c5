"""Publishes the state of a cluster over MQTT, and receives commands.

The publisher (publisher.py) turns changes and trace records into messages and puts them in a bounded, non-blocking
outbox. The connection (mqtt.py) sends them to the broker from a separate thread in real time, so the cluster never
waits for the broker. topics.py builds the topics and payloads; docs/reference/mqtt.md describes them.
"""

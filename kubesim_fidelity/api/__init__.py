"""Replays generated API requests that a real API server has answered, and compares the responses.

recording.py has the file format, player.py sends the requests to a simulated API server, normalization.py removes what
differs between any two clusters, and comparison.py classifies the remaining differences.
"""

"""Runs kubesim's components against a real API server, and replays scenarios on real clusters."""

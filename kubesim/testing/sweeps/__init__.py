"""`kubesim sweep`: runs one scenario or test with many seeds and settings."""

"""`kubesim test app`: searches for disruptions that an application does not survive."""

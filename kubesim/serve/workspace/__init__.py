"""What the workspace of the browser version and that of a served cluster have in common."""

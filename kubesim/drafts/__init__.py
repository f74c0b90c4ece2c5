"""Drafts a lesson or an experiment about a user's application: `kubesim new scenario --from FILE`.

`source` reads the files, `wiring` decides their calls, and `setup` fits a cluster to them. `tiers` runs the application
to find the path of a request, and `gaps` explains what that path leaves out.
`node_failure` and `scaling` write the scenario, and `trial` runs it, so that it says only what has happened.
"""

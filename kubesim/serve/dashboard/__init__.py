"""The web dashboard of a served cluster: its server, access control, data feed and terminal."""

"""The server of `kubesim course open`: the site's pages, with clusters that run on this machine (ADR 45)."""

"""Real clusters: runs kubesim's components on their apiservers, and scenarios on their nodes."""

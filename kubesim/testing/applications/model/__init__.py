"""An application's workloads, disruptions and outages, and the findings about them."""

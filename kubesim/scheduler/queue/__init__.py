"""The scheduling queue, which holds unscheduled Pods. Upstream: pkg/scheduler/backend/queue."""

thread: https://github.com/helm/helm/issues/3818
question: Why does the rollout wait forever for one old replica to terminate?
ask: deploy/api
answer: The new revision has an invalid image tag, so its Pod cannot start and the old Pod stays; correct the tag or roll
  back.
must:
- ^Deployment api[^\n]*failed to pull
never:
- higher maxUnavailable

apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata:
  name: job-retries
spec:
  title: Job retries, backoffLimit and podFailurePolicy
  tags: [Job, backoffLimit, BackoffLimitExceeded, podFailurePolicy, ttlSecondsAfterFinished]
  about: |
    Three Jobs run. The first always fails and is retried after 10, 20 and 40 seconds. The second exits with a code that
    its Pod failure policy treats as non-retriable. The third succeeds, running two Pods in parallel, and is cleaned up
    automatically.
  replayable: true
  seed: 1
  parameters:
    restartPolicy: {title: The restart policy of the Job flaky, default: Never, values: [Never, OnFailure]}
  cluster:
    nodes: 2
    images:
      "example.com/flaky:1": {runsFor: 3s, exitCode: 1}
      "example.com/hopeless:1": {runsFor: 3s, exitCode: 42}
      "example.com/good:1": {runsFor: 10s}
  until: 5m
  steps:
    - at: 0s
      open: controller-manager
      kubectl: apply -f manifests/jobs.yaml
      stops:
        - see: pod_ready pod/flaky-*
          after: 1s
          figure: kubelet
          show: [job/flaky, job/hopeless, job/good]
          mark: run
          title: Three Jobs
          say: >-
            A **Job** runs Pods until enough of them have finished successfully. The programs of `flaky` and `hopeless`
            always fail, and that of `good` works.
          note: "`backoffLimit` is the number of retries."
          ask:
            question: The Job flaky has backoffLimit 3. How many Pods will it create?
            accept: [4, four]
            answer: "Four: the first attempt and three retries."
        - see: job.finished job/hopeless
          after: 0s
          title: No retry
          say: >-
            The Job `hopeless` fails after its first Pod. Its **podFailurePolicy** says that exit code 42 means invalid
            input, which no retry can fix.
        - after: 2s
          mark: back-off
          title: A delay before the retry
          say: >-
            The first Pod of `flaky` has failed too, but with an ordinary error. The controller waits 10 seconds, and
            then creates a new Pod.
        - see: job.finished job/good
          after: 0s
          title: A Job completes
          say: The Job `good` has run two Pods at a time. Enough of them have succeeded, so it is Complete.
          note: "`ttlSecondsAfterFinished` has started a timer that will delete it."
        - see: job.back-off job/flaky
          where: {failures: 3}
          after: 10s
          mark: back-off
          title: The delay doubles
          say: >-
            {failures:#Pod} of `flaky` have failed. The delay, called **backoff**, doubles each time: 10, 20, and now 40
            seconds.
          note: It grows to at most ten minutes.
        - see: job.outcome.backoff-limit
          after: 1s
          title: The limit is reached
          say: >-
            The first attempt and {limit} retries have failed. The Job fails with BackoffLimitExceeded, and creates no
            more Pods.
          ask:
            question: Why do the failed Pods still exist?
            choices:
              - text: They reserve resources
                say: A terminated Pod reserves no CPU or memory.
              - text: So that you can read their logs
                right: true
                say: They are deleted together with their Job.
              - text: They will be restarted later
                say: Failed is a terminal phase. Such a Pod never runs again.
        - see: gone job/good
          after: 1s
          title: Cleanup
          say: >-
            The timer has deleted the Job `good` with its Pods. The failed Jobs have no such setting, so their
            Pods stay.
  expect:
    - eventually:
        get: job/hopeless
        where: {"status.conditions[Failed].reason": PodFailurePolicy}
      by: 20s
      say: exit code 42 fails its Job immediately
    - stays:
        get: job/hopeless
        where: {status.failed: 1}
      from: 1s
      by: 20s
      say: that Job creates only one Pod
    - never:
        get: job/flaky
        where: {status.failed: {atLeast: 4}}
      by: 1m10s
      say: the backoff delays of 10, 20 and 40 seconds add up to more than a minute
    - eventually:
        get: pods
        selector: job-name=flaky
        count: 4
      say: the third retry waits 40 seconds
      timing:
        since: {get: job/flaky, where: {status.failed: 3}}
        event: the third failure
        tolerance: 5s
    - stays:
        get: job/flaky
        where: {status.failed: 4, "status.conditions[Failed].reason": BackoffLimitExceeded}
      by: 2m
      say: the Job fails after the first attempt and three retries
    - eventually:
        get: job/good
        where: {status.succeeded: 4, "status.conditions[Complete].status": "True"}
      by: 1m
      say: the third Job reaches four completions, two at a time
    - stays:
        get: job/good
        count: 0
      from: 2m
      by: 3m
      say: two minutes after it completes, that Job and its Pods are deleted
      timing:
        since: {get: job/good, where: {"status.conditions[Complete].status": "True"}}
        event: the Job completed

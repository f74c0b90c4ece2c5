apiVersion: kubesim.dev/v1alpha1
kind: Exercise
metadata:
  name: command-in-one-piece
spec:
  title: A program that the image has, and that is not found
  question: |
    "I only want a Pod with some tools that sleeps for a day, so that I can exec into it. It says that there is no such
    executable. But busybox has sleep, I have used it a hundred times! Keep the busybox image."
  cluster:
    nodes: 1
  steps:
    - kubectl: apply -f start.yaml
  checkDurability: true
  expect:
    - now:
        get: deployment/toolbox
        where:
          status.availableReplicas: 1
          status.updatedReplicas: 1
          status.replicas: 1
      say: The toolbox stays up
    - command:
        run: kubectl exec deployment/toolbox -- sh -c 'echo tools | wc -c'
        prints: "6"
      say: Its tools can be used
    - now:
        get: deployment/toolbox
        where:
          spec.template.spec.containers[0].image: {contains: busybox}
      say: It is still busybox
    - command:
        run: kubectl get deployment toolbox -o jsonpath='{..command} {..args}'
        prints:  # A single sleep of less than about a day. A loop may sleep for any time.
          not: {matches: '^(?!.*\b(while|until)\b).*sleep\W+(\d{1,4}s?|[1-7]\d{4}s?|\d{1,3}m|1?\dh)\b'}
      say: Its command does not exit within a day
  hints:
    - "`kubectl describe pod` has the runtime's message. Read what stands between its quotes."
    - No shell reads `command`. The first item of the list is the program's file name, spaces included.
    - >-
      Make it two items: `command: [sleep, "86400"]`.
  solution: >-
    patch deployment/toolbox -p 'spec: {template: {spec: {containers: [{name: tools, command: [sleep, "86400"]}]}}}'
  because: |
    The runtime looked for a file called "sleep 86400". Splitting a line into words, variables and pipes are the work of
    a shell; a container has one only if its command is `sh -c` and the line.
  otherSolutions:
    - say: A shell reads the line
      run: >-
        kubectl patch deployment/toolbox -p 'spec: {template: {spec: {containers: [{name: tools, command: [sh, -c],
        args: [sleep 86400]}]}}}'
    - say: The image's own shell waits for input
      run: >-
        kubectl patch deployment/toolbox -p 'spec: {template: {spec: {containers: [{name: tools, command: null, stdin:
        true, tty: true}]}}}'
    - say: tail keeps the container running
      run: >-
        kubectl patch deployment/toolbox -p 'spec: {template: {spec: {containers: [{name: tools, command: [tail, -f,
        /dev/null]}]}}}'
    - say: A loop of short sleeps
      run: >-
        kubectl patch deployment/toolbox -p 'spec: {template: {spec: {containers: [{name: tools, command: [sh, -c,
        "while true; do sleep 600; done"]}]}}}'
  mistakes:
    - say: The same line as an argument
      run: >-
        kubectl patch deployment/toolbox -p 'spec: {template: {spec: {containers: [{name: tools, command: null, args:
        [sleep 86400]}]}}}'
      misses: The toolbox
    - say: No command, so the shell ends at once
      run: >-
        kubectl patch deployment/toolbox -p 'spec: {template: {spec: {containers: [{name: tools, command: null}]}}}'
      misses: The toolbox
    - say: The container sleeps for a minute and restarts forever
      run: >-
        kubectl patch deployment/toolbox -p 'spec: {template: {spec: {containers: [{name: tools, command: [sleep,
        "60"]}]}}}'
      misses: Its command
    - say: The container sleeps for an hour
      run: >-
        kubectl patch deployment/toolbox -p 'spec: {template: {spec: {containers: [{name: tools, command: [sleep,
        "3600"]}]}}}'
      misses: Its command

"""The small working lesson, experiment, exercise and course that `kubesim new` creates."""

from kubesim.cli.teach.schema import with_schema

HEAD = """\
apiVersion: kubesim.dev/v1alpha1
kind: {kind}
metadata:
  name: "{name}"
spec:
"""
START = """\
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 2
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      containers:
        - name: web
          image: nginx:1.27
"""
EXERCISE = """\
  title: A Deployment has too few replicas
  question: |
    "The web Deployment should have four Pods, but I only see two. Can you help?"
  cluster:
    nodes: 2
  until: 1m  # How old the cluster is when the student gets it.
  steps:
    - kubectl: apply -f start.yaml
  checkDurability: true  # The goals must also hold in a copy of the cluster whose Pods are replaced.
  expect:
    - say: Four web Pods are available
      now:
        get: deployment/web
        where: {status.availableReplicas: 4}
    - say: At least two of them were available at all times
      always:
        get: deployment/web
        where: {status.availableReplicas: {atLeast: 2}}
  hints:
    - Which field sets the number of Pods?
    - "`kubectl scale` changes the replica count of a Deployment."
  solution: scale deployment/web --replicas=4
  because: A Deployment keeps spec.replicas Pods running.
  otherSolutions:  # Students find other solutions. The goals must accept these …
    - say: The manifest is changed
      run: "sed 's/replicas: 2/replicas: 4/' start.yaml | kubectl apply -f -"
    - say: One Pod at a time
      run: [kubectl scale deployment/web --replicas=3, kubectl scale deployment/web --replicas=4]
  mistakes:  # … and reject these.
    - say: Two bare Pods without a controller
      run: kubectl run a --image=nginx --labels=app=web && kubectl run b --image=nginx --labels=app=web
      misses: Four web Pods
    - say: The Deployment is deleted and recreated
      run: [kubectl delete deployment web, kubectl create deployment web --image=nginx --replicas=4]
      misses: At least two
"""
SCENARIO = """\
  title: A ReplicaSet replaces deleted Pods
  about: A Deployment keeps its number of Pods, even if a user deletes them.
  cluster:
    nodes: 2
  until: 1m  # The length of the run, in virtual time.
  steps:  # A step does something to the cluster. Its stops explain the result, one for each press of Next.
    - at: 0s
      kubectl: apply -f start.yaml
      stops:
        - see: deployment.complete  # The moment to stop at. `kubesim narrate DIRECTORY --moments` lists them all.
          figure: cluster  # The figure of this stop and the following ones.
          mark: deployment/web  # What the figure highlights; by default, the moment's object.
          title: A Deployment
          say: The **Deployment** {name} runs {replicas:#Pod}.  # The run fills in the values in braces.
    - at: 30s
      kubectl: delete pods -l app=web
      stops:
        - see: deleted pod
          all: true  # Stops at the last such moment of the step, and {pods} lists them all.
          title: Deletion
          say: The user deletes {pods:?Pod|Pods} {pods}.  # `?` chooses the singular or the plural.
          ask:  # The reader predicts the next stop.
            question: What happens next?
            choices:
              - text: The Deployment stays without Pods
                say: Deleting a Pod does not change the desired number of replicas.  # The feedback on this choice.
              - text: New Pods are created
                right: true
        - see: created pod
          all: true
          title: Replacement
          say: The **ReplicaSet** controller finds too few Pods, and creates {pods:?Pod|Pods} {pods}.
          note: A Deployment manages its Pods through a ReplicaSet.  # Smaller text below the sentence.
        - see: pod_ready pod
          all: true
          after: 1s  # Stops this long after the moment.
          title: Recovery
          say: The new Pods are scheduled and started, so {ready} of {replicas:#Pod} are ready again.
  expect:  # `kubesim run` fails if the cluster does not behave as the lesson says.
    - say: The Deployment is available at the end
      inTheEnd:
        get: deployment/web
        where:
          status.conditions[Available].status: "True"
"""
LESSON = """\
# A ReplicaSet replaces deleted Pods

    kubesim run {name}

## Questions

1. How do you remove these Pods permanently?

The answers are in [answers.md](answers.md).
"""
ANSWERS = """\
# Answers: A ReplicaSet replaces deleted Pods

1. Scale the Deployment to 0, or delete it.
"""
EXPERIMENT = """\
  title: Can you drain a node quickly and safely?
  about: A PodDisruptionBudget limits how many Pods a drain evicts at once. A new Pod needs 15 s to start.
  parameters:  # The student's settings. The steps use them as ${NAME}.
    replicas: {title: Replicas, field: spec.replicas, values: [4, 6], default: 4}
    budget: {title: Unavailable Pods, field: maxUnavailable, values: [1, 2, 4], default: 4}
  cluster:
    nodes: 2
    images:
      example.com/web: {startDelay: 15s}
  until: 2m
  steps:
    - kubectl:
        - create deployment web --image=example.com/web --replicas=${replicas}
        - create pdb web --selector=app=web --max-unavailable=${budget}
    - at: 30s
      kubectl: drain node-2 --ignore-daemonsets
  experiment:
    from: 20s  # The application has started by then.
    measurements:  # Each has a goal. The default settings should miss one, and some other settings must meet all.
      - title: Fewest ready Pods
        lowest: {get: pods, ready: true}
        atLeast: 4
      - title: Time until node-2 is empty
        from: 30s
        timeUntil: {get: pods, where: {spec.nodeName: node-2}, count: 0}
        atMost: 30s
    marks:  # Labels in the charts.
      - {label: eviction, each: deleted pod}
    hint: How many Pods can you spare, and how many does node-2 have?
    conclusion: A small budget keeps more Pods ready, but the drain takes longer. A larger one needs spare replicas.
"""
COURSE_HEAD = """\
# A step is KIND/NAME: the subdirectory NAME if it exists, and otherwise the built-in step.
# `kubesim scenarios list` and `kubesim exercise list` list the built-in ones.
name: "{name}"  # The students' progress is stored under this name, so keep it after you publish.
"""
COURSE = """\
title: Deployments and node maintenance
about: How a Deployment keeps its Pods running, also while a node is drained.
assumes:  # Shown on the first page.
  - You can run commands in a shell.
chapters:
  - title: Deployments
    minutes: 20
    outcome: A Deployment replaces deleted Pods.  # Shown on the last page if the chapter is done.
    steps:
      - practice/pod  # Built in.
      - lesson/deleted-pods  # Yours: deleted-pods/scenario.yaml
      - exercise/too-few-replicas  # Yours: too-few-replicas/exercise.yaml
  - title: Updates and maintenance
    minutes: 20
    outcome: A PodDisruptionBudget limits how many Pods a drain evicts at once.
    steps:
      - lesson/rolling-update  # Built in.
      - experiment/drain-budget  # Yours: drain-budget/scenario.yaml
"""


def lesson_files(name: str) -> dict[str, str]:
    """The text of each file of a new lesson."""
    scenario = with_schema("scenario", HEAD.format(kind="Scenario", name=name) + SCENARIO)
    return scenario | {"start.yaml": START, "lesson.md": LESSON.format(name=name), "answers.md": ANSWERS}


def experiment_files(name: str) -> dict[str, str]:
    """The text of each file of a new experiment."""
    return with_schema("scenario", HEAD.format(kind="Scenario", name=name) + EXPERIMENT)


def exercise_files(name: str) -> dict[str, str]:
    """The text of each file of a new exercise."""
    return with_schema("exercise", HEAD.format(kind="Exercise", name=name) + EXERCISE) | {"start.yaml": START}


def course_files(name: str) -> dict[str, str]:
    """The text of each file of a new course, by its relative path."""
    files = with_schema("course", COURSE_HEAD.format(name=name) + COURSE)
    steps = {"deleted-pods": lesson_files, "too-few-replicas": exercise_files, "drain-budget": experiment_files}
    for step, template in steps.items():
        files |= {f"{step}/{file}": text for file, text in template(step).items()}
    return files

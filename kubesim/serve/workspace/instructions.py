"""The text beside a live cluster: the instructions of the sandbox, or the notes of a lesson."""

from kubesim.api.stored import Object
from kubesim.serve.daemon.description import Description
from kubesim.serve.workspace.lesson_text import lesson_text
from kubesim.web.markdown import render

SANDBOX = """This cluster is simulated on your computer, so you can safely break it.

**1. Create Pods.** Press Run. A Deployment keeps four Pods running on the nodes.

```sh
kubectl create deployment web --image=nginx --replicas=4
```

**2. Break a node.** Select **node-2** in the figure, and press **Power off**. A red **\u2260** means
that Kubernetes has not noticed yet.

**3. Speed up.** Kubernetes waits almost six minutes before it replaces that node's Pods. Press **1\u00d7**
below the figure until it shows **60\u00d7**, and watch. Then press it until it shows **1\u00d7** again.

**4. Ask why.** Select a Pod, and the panel explains its state. Or type `kubesim why A`.

**5. Rewind.** Drag the time slider, or press the red mark of the failure above it. **Back to live** returns
to the present.

You can also use the terminal and the **Editor**. For more commands:

```sh
help
```"""


def instructions(described: Description, *, is_users_own: bool = False) -> Object:
    """Name and title, the rendered text, and what an exercise needs beyond the browser version."""
    loaded = described.scenario
    if loaded is None:
        is_sandbox = described.exercise is None and not is_users_own
        return {"text": render(SANDBOX) if is_sandbox else []}
    about = {"name": loaded.scenario.metadata.name, "title": loaded.scenario.spec.title, "text": []}
    if described.exercise is not None:
        return {**about, "needs": described.exercise.needs()}
    return {**about, "text": lesson_text(loaded.folder)}

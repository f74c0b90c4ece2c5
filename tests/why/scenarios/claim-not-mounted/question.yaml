thread: https://github.com/paunin/PostDock/issues/142
question: Why does PostgreSQL lose its data when its Pod restarts, although the StatefulSet has a PVC?
ask: sts/db
answer: The container has no volumeMounts entry for the volume claim template, so the data is not written to the volume.
must:
- no container lists it

thread: https://github.com/tencentmusic/cube-studio/issues/48
question: Why does my PVC not bind to the PersistentVolume that its selector matches?
ask: pvc/workspace
answer: The cluster adds its default StorageClass to the PVC, and the PersistentVolume has no class; give both the same class.
must:
- default StorageClass
never:
- is Pending until

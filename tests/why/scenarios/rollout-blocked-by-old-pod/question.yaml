thread: https://github.com/kubernetes/kubernetes/issues/141095
question: Why does my StatefulSet still show ImagePullBackOff after I set a valid image?
ask: sts/nginx-sts
answer: The StatefulSet controller waits for the broken Pod to become ready and does not replace it; delete that Pod.
must:
- ^[^\n]*does not replace
- kubectl delete pod
never:
- Check the image's name

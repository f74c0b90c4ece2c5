thread: https://github.com/microservices-demo/microservices-demo/pull/774
question: Why is the catalogue Pod in CrashLoopBackOff since arguments were added to its manifest?
ask: deploy/catalogue -n sock-shop
answer: The image has no entrypoint, so args without command makes -port=80 the executable; add the command.
must:
- no entrypoint
